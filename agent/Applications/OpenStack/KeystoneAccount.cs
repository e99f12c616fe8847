using System.Buffers;
using System.Text;
using System.Text.Json;
using Cheops.Agent.Interception;
using Cheops.Agent.Settings;
using Cheops.Proto;
using Cheops.Proto.Http;

namespace Cheops.Agent.Applications.OpenStack;

/// <summary>A Keystone user, by whose name and password a site obtains tokens (Identity API v3).</summary>
/// <param name="authUrl">The value of <c>OS_AUTH_URL</c>.</param>
/// <param name="valueOf">Gives a variable of the openrc file; empty when it is absent.</param>
/// <param name="expirationBuffer">
/// How long Keystone remembers a token's revocation after the token has expired (its option <c>expiration_buffer</c>).
/// </param>
internal sealed class KeystoneAccount(Uri authUrl, Func<string, string> valueOf, TimeSpan expirationBuffer) : IServiceAccount
{
    private readonly UpstreamAddress _address = UpstreamAddress.Of(authUrl);
    private readonly string _target = TargetOf(authUrl);

    /// <inheritdoc/>
    public Uri Issuer { get; } = authUrl;

    /// <inheritdoc/>
    public async Task<IssuedCredential> ObtainAsync(IServiceClient issuer, string service, string project, CancellationToken cancellation)
    {
        var response = await issuer.CallAsync(new ServiceRequest(service, "POST", _target) { Json = TokenRequest(project) }, cancellation);
        if (response.Status == 401 && project.Length > 0)
        {
            throw new IOException(
                $"no token: the credential's user has no role in the project {project}, "
                + $"or the identity service at {_address} refuses the credential");
        }

        if (response.Status != 201)
            throw new IOException($"no token: the identity service at {_address} responded with {response.Status}");
        var token = HeaderLines.ValueOf(response.Headers.Span, KeystoneIdentity.SubjectHeader);
        var isUsable = token.Length is > 0 and <= Bounds.CredentialSizeMax && token.All(c => c is > ' ' and <= '~');
        if (!isUsable || ReadToken(response.Body, static one => (DateTimeOffset?)ExpiryOf(one)) is not { } expiresAt)
            throw new IOException($"no token: the response from {_address} has no usable token");
        return new IssuedCredential(Encoding.ASCII.GetBytes($"{KeystoneIdentity.AuthHeader}: {token}\r\n"), expiresAt);
    }

    /// <inheritdoc/>
    public async Task<UserToken?> FindUserAsync(
        IServiceClient issuer, string service, ReadOnlyMemory<byte> ownHeaders, string token, CancellationToken cancellation)
    {
        var headers = new FieldLines().AddEncoded(ownHeaders.Span).Add("X-Subject-Token"u8, token).Written.ToArray();
        var request = new ServiceRequest(service, "GET", _target + "?allow_expired=1&nocatalog") { Headers = headers };
        var response = await issuer.CallAsync(request, cancellation);
        return response.Status switch
        {
            200 => ReadToken(response.Body, UserOf) ?? throw new IOException($"the response from {_address} does not describe the token"),
            404 => null,
            401 => throw new UnauthorizedAccessException(),
            403 => throw new IOException($"the credential's user needs the role 'service' to validate tokens at {_address}"),
            var other => throw new IOException($"the identity service at {_address} responded with {other}"),
        };
    }

    /// <summary>
    /// The body that requests a token, with the password in it. <paramref name="project"/> is a project's id, or empty for the account's
    /// own.
    /// </summary>
    internal ReadOnlyMemory<byte> TokenRequest(string project)
    {
        var buffer = new ArrayBufferWriter<byte>(512);
        using var json = new Utf8JsonWriter(buffer);
        json.WriteStartObject();
        json.WriteStartObject("auth");
        json.WriteStartObject("identity");
        json.WriteStartArray("methods");
        json.WriteStringValue("password");
        json.WriteEndArray();
        json.WriteStartObject("password");
        WriteNamed(json, "user", valueOf("OS_USERNAME"), "OS_USER_DOMAIN", valueOf("OS_PASSWORD"));
        json.WriteEndObject();
        json.WriteEndObject();
        json.WriteStartObject("scope");
        if (project.Length == 0)
        {
            WriteNamed(json, "project", valueOf("OS_PROJECT_NAME"), "OS_PROJECT_DOMAIN", password: null);
        }
        else
        {
            json.WriteStartObject("project");
            json.WriteString("id", project);
            json.WriteEndObject();
        }

        json.WriteEndObject();
        json.WriteEndObject();
        json.WriteEndObject();
        json.Flush();
        return buffer.WrittenMemory;
    }

    private void WriteNamed(Utf8JsonWriter json, string member, string name, string domain, string? password)
    {
        json.WriteStartObject(member);
        json.WriteString("name", name);
        json.WriteStartObject("domain");
        if (valueOf(domain + "_ID") is { Length: > 0 } id) json.WriteString("id", id);
        else json.WriteString("name", valueOf(domain + "_NAME") is { Length: > 0 } named ? named : "Default");
        json.WriteEndObject();
        if (password is not null) json.WriteString("password", password);
        json.WriteEndObject();
    }

    private static string TargetOf(Uri url)
    {
        var path = url.AbsolutePath.TrimEnd('/');
        return $"{path}{(path.EndsWith("/v3", StringComparison.Ordinal) ? "" : "/v3")}/auth/tokens";
    }

    private UserToken UserOf(JsonElement token)
    {
        var expiresAt = ExpiryOf(token);
        var isRestricted = token.TryGetProperty("application_credential", out var credential)
            && credential.TryGetProperty("access_rules", out var rules) && rules.ValueKind != JsonValueKind.Null;
        return new UserToken(
            token.GetProperty("user").GetProperty("id").GetString() ?? "",
            token.TryGetProperty("project", out var project) ? project.GetProperty("id").GetString() ?? "" : "",
            expiresAt, expiresAt + expirationBuffer - TimeSpan.FromMilliseconds(Bounds.TokenRenewBeforeMs), isRestricted);
    }

    private static DateTimeOffset ExpiryOf(JsonElement token) => token.GetProperty("expires_at").GetDateTimeOffset();

    private static T? ReadToken<T>(ReadOnlyMemory<byte> body, Func<JsonElement, T> read)
    {
        try
        {
            using var document = JsonDocument.Parse(body);
            return read(document.RootElement.GetProperty("token"));
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            return default;
        }
    }
}

using System.Text.Json;
using Cheops.Agent.Interception;
using Cheops.Proto.Http;

namespace Cheops.Agent.Applications.OpenStack;

/// <summary>Keystone's tokens (Identity API v3), and the service tokens by which a service vouches for an expired one.</summary>
internal sealed class KeystoneIdentity : IIdentityProvider
{
    /// <summary>The header with the token of a request's sender.</summary>
    public const string AuthHeader = "X-Auth-Token";

    /// <summary>The header with the token that Keystone issues, or is asked about.</summary>
    public const string SubjectHeader = "X-Subject-Token";

    private const string ServiceTokenHeader = "X-Service-Token";

    // Cinder lets only services detach a volume that is in use. With a service token it would take the user for one.
    private static readonly byte[][] DetachActions = [[.. "os-detach"u8], [.. "os-force_detach"u8], [.. "os-terminate_connection"u8]];

    /// <inheritdoc/>
    public string Service => "keystone";

    /// <inheritdoc/>
    public string TokenHeader => AuthHeader;

    /// <inheritdoc/>
    public string ProjectVariable => "project";

    /// <inheritdoc/>
    public string DelegationAdvice =>
        "the service refuses the user's token together with this site's service token: "
        + "the credential's user needs the role 'service', and the token's key must still be known";

    /// <inheritdoc/>
    public async Task<bool> AcceptsAsync(IServiceClient client, string token, CancellationToken cancellation) =>
        (await ValidateAsync(client, token, cancellation)).Status == 200;

    /// <inheritdoc/>
    public Task<string[]> FindProjectAsync(IServiceClient client, string token, CancellationToken cancellation) =>
        ReadAsync(client, token, static known => [TextOf(known, "project", "id"), TextOf(known, "project", "name")], cancellation);

    /// <inheritdoc/>
    public Task<string[]> FindRightsAsync(IServiceClient client, string token, CancellationToken cancellation) =>
        ReadAsync(client, token, RightsOf, cancellation);

    public async Task<string> FindUserNameAsync(IServiceClient client, string token, CancellationToken cancellation) =>
        string.Concat(await ReadAsync(client, token, static known => [TextOf(known, "user", "name")], cancellation));

    private static string[] RightsOf(JsonElement token)
    {
        List<string> rights = [TextOf(token, "project", "id"), token.TryGetProperty("user", out _) ? TextOf(token, "user", "id") : ""];
        if (!token.TryGetProperty("roles", out var roles)) return [.. rights];
        foreach (var role in roles.EnumerateArray()) rights.Add(role.GetProperty("name").GetString() ?? "");
        return [.. rights];
    }

    private static string TextOf(JsonElement token, string part, string name) =>
        token.GetProperty(part).GetProperty(name).GetString() ?? "";

    private async Task<string[]> ReadAsync(
        IServiceClient client, string token, Func<JsonElement, string[]> read, CancellationToken cancellation)
    {
        var response = await ValidateAsync(client, token, cancellation);
        if (response.Status is 401 or 404) return [];
        if (response.Status != 200) throw new IOException($"the lookup of a token's project got status {response.Status}");
        try
        {
            using var document = JsonDocument.Parse(response.Body);
            var known = document.RootElement.GetProperty("token");
            return known.TryGetProperty("project", out _) ? read(known) : [];
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            throw new IOException("the response to a token lookup cannot be read", e);
        }
    }

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Delegate(ReadOnlyMemory<byte> userHeaders, ReadOnlyMemory<byte> ownHeaders) =>
        HeaderLines.With(userHeaders.Span, ServiceTokenHeader, HeaderLines.ValueOf(ownHeaders.Span, AuthHeader));

    /// <inheritdoc/>
    public string? WhyNotDelegated(string method, string target, ReadOnlyMemory<byte> body)
    {
        var isAttachment = target.Split('?')[0].Split('/').Any(segment => segment.EndsWith("attachments", StringComparison.Ordinal));
        var detaches = (isAttachment && method == "DELETE") || DetachActions.Any(action => body.Span.IndexOf(action) >= 0);
        return detaches ? "the user's token has expired, and a volume is not detached without a valid one" : null;
    }

    // Every user may validate their own token, so this needs no credential of the site.
    private Task<ServiceResponse> ValidateAsync(IServiceClient client, string token, CancellationToken cancellation)
    {
        var headers = new FieldLines().Add("X-Auth-Token"u8, token).Add("X-Subject-Token"u8, token).Written.ToArray();
        return client.CallAsync(new ServiceRequest(Service, "GET", "/v3/auth/tokens?nocatalog") { Headers = headers }, cancellation);
    }
}

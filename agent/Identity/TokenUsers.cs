using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Cheops.Agent.Applications;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Support;
using Cheops.Proto.Http;

namespace Cheops.Agent.Identity;

/// <summary>Asks this site's services about the tokens of requests, by the rules of each service's application.</summary>
public sealed class TokenUsers(IServiceClient client, TimeProvider time)
{
    /// <summary>How long the user of a bearer token is cached (the default of kube-apiserver's own webhook cache).</summary>
    internal const int TokenUserTtlMs = 10_000;

    /// <summary>Most bearer tokens whose users are cached.</summary>
    internal const int TokenUserCountMax = 4096;

    // The key has the token's SHA-256, so that no token stays in memory.
    private readonly ExpiringMap<(string Service, string TokenHash), UserIdentity?> _users =
        new(TokenUserCountMax, TimeSpan.FromMilliseconds(TokenUserTtlMs), time);

    /// <summary>
    /// The user of a bearer token at a service; null when the service does not know the token. The result is cached for
    /// <see cref="TokenUserTtlMs"/>.
    /// </summary>
    /// <exception cref="IOException">The service is unreachable, or its response is invalid.</exception>
    public async ValueTask<UserIdentity?> FindAsync(IFrontProxy proxy, string service, string token, CancellationToken cancellation)
    {
        var key = (service, Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(token))));
        if (_users.TryGet(key, out var user)) return user;
        user = await proxy.FindUserAsync(client, service, token, cancellation);
        _users.Set(key, user);
        return user;
    }

    /// <summary>The id and the name of the project of a request's token; empty when there is no such token or project.</summary>
    /// <exception cref="IOException">The identity service is unreachable, or its response is invalid.</exception>
    public async ValueTask<string[]> FindProjectAsync(IIdentityProvider? provider, RequestHead head, CancellationToken cancellation) =>
        TokenOf(provider, head) is { Length: > 0 } token ? await provider!.FindProjectAsync(client, token, cancellation) : [];

    /// <summary>What <see cref="IIdentityProvider.FindRightsAsync"/> says of a request's token; empty when there is none.</summary>
    /// <exception cref="IOException">The identity service is unreachable, or its response is invalid.</exception>
    public Task<string[]> FindRightsAsync(IIdentityProvider? provider, RequestHead head, CancellationToken cancellation) =>
        TokenOf(provider, head) is { Length: > 0 } token
            ? provider!.FindRightsAsync(client, token, cancellation)
            : Task.FromResult<string[]>([]);

    /// <summary>
    /// Whether this site's identity service accepts a request's token. False also when that service is absent or unreachable.
    /// </summary>
    public async Task<bool> IsAcceptedAsync(IIdentityProvider? provider, RequestHead head, CancellationToken cancellation)
    {
        try
        {
            return TokenOf(provider, head) is { Length: > 0 } token && await provider!.AcceptsAsync(client, token, cancellation);
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <summary>The name that a request's credential has, for people; empty when nothing tells it. It proves nothing.</summary>
    public async Task<string> FindNameAsync(IIdentityProvider? provider, RequestHead head, CancellationToken cancellation)
    {
        if (TokenOf(provider, head) is not { Length: > 0 } token) return BasicNameIn(head);

        var key = ("", Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(token))));
        if (_users.TryGet(key, out var user)) return user?.Name ?? "";

        try
        {
            user = new(await provider!.FindUserNameAsync(client, token, cancellation), []);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The identity service may be at a site that is away, and the request must not wait for it again.
        }

        _users.Set(key, user);
        return user?.Name ?? "";
    }

    // Some services take a key in the place of the name, with a password that says nothing.
    private static string BasicNameIn(RequestHead head)
    {
        var value = Encoding.ASCII.GetString(new HeadFields(head).Find("Authorization"));
        return value.StartsWith("Basic ", StringComparison.OrdinalIgnoreCase) && Base64.IsValid(value.AsSpan(6))
            && Encoding.UTF8.GetString(Convert.FromBase64String(value[6..])).Split(':', 2) is [{ Length: < 128 } name, { Length: > 1 }]
            && (name.Length < 20 || name.Contains('@', StringComparison.Ordinal))
                ? name
                : "";
    }

    private static string TokenOf(IIdentityProvider? provider, RequestHead head) =>
        provider is null ? "" : Encoding.ASCII.GetString(new HeadFields(head).Find(provider.TokenHeader));
}

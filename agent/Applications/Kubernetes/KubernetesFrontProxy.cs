using System.Globalization;
using System.Text;
using Cheops.Agent.Support;
using Cheops.Proto.Http;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>Asserts users to an API server by the headers of its <c>--requestheader-…</c> options.</summary>
internal sealed class KubernetesFrontProxy : IFrontProxy
{
    private const string Prefix = "X-Remote-";
    private const string Unreserved = "!#$&'*+-.^_`|~";

    // This group may do everything. Any other would need a binding of its own to create TokenReviews.
    private static readonly UserIdentity Reviewer = new("cheops", ["system:masters"]);

    /// <summary>Where anonymous requests are turned off, even the paths that every user may read need a user.</summary>
    public UserIdentity AnyUser { get; } = new("system:cheops", ["system:authenticated"]);

    /// <inheritdoc/>
    public void AddUser(FieldLines headers, UserIdentity user)
    {
        headers.AddName("X-Remote-User"u8, user.Name);
        foreach (var group in user.Groups) headers.AddName("X-Remote-Group"u8, group);
    }

    /// <inheritdoc/>
    public void AddAttributes(FieldLines headers, UserIdentity user)
    {
        if (user.Uid.Length > 0) headers.AddName("X-Remote-Uid"u8, user.Uid);
        foreach (var (key, value) in user.Extra)
            headers.Add(Encoding.ASCII.GetBytes("X-Remote-Extra-" + Escaped(key)), Encoding.UTF8.GetBytes(value));
    }

    /// <inheritdoc/>
    public bool IsUserHeader(string name) => name.StartsWith(Prefix, StringComparison.OrdinalIgnoreCase);

    /// <inheritdoc/>
    public bool IsAttributeHeader(string name) => name.Equals("X-Remote-Uid", StringComparison.OrdinalIgnoreCase)
        || name.StartsWith("X-Remote-Extra-", StringComparison.OrdinalIgnoreCase);

    /// <inheritdoc/>
    public UserIdentity WithPrefix(UserIdentity user, string prefix)
    {
        var isAnonymous = user.Name == "system:anonymous";
        return user with
        {
            Name = isAnonymous ? user.Name : prefix + user.Name,
            Groups = [.. user.Groups.Select(group => isAnonymous && group == "system:unauthenticated" ? group : prefix + group)],
        };
    }

    /// <inheritdoc/>
    public void RemoveUserHeaders(HeadEdits edits) => edits.Removed |= KnownField.XRemote.Bit();

    /// <inheritdoc/>
    public bool IsImpersonation(string name) => name.StartsWith("Impersonate-", StringComparison.OrdinalIgnoreCase);

    /// <inheritdoc/>
    public async Task<UserIdentity?> FindUserAsync(IServiceClient client, string service, string token, CancellationToken cancellation)
    {
        var request = new ServiceRequest(service, "POST", TokenReview.Target) { Json = TokenReview.Ask(token), User = Reviewer };
        var response = await client.CallAsync(request, cancellation);
        if (response.Status is not (200 or 201))
            throw new IOException($"the API server responded to a TokenReview with {response.Status}");
        try
        {
            return TokenReview.Read(response.Body);
        }
        catch (FormatException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    /// <inheritdoc/>
    public async Task<bool> MayCreateAsync(IServiceClient client, ServiceRequest create)
    {
        if (AccessReview.AskToCreate(create.Target) is not { } review) return true;
        var response = await client.CallAsync(create with { Target = AccessReview.Target, Json = review }, CancellationToken.None);
        return response.Status is 429 or >= 500
            ? throw new IOException($"the API server responded to an access review with {response.Status}")
            : response.Status == 404 || AccessReview.IsAllowed(response.Body);
    }

    // Like client-go, escape the percent sign and every byte that a header's name cannot have.
    private static string Escaped(string key)
    {
        var escaped = new StringBuilder(key.Length);
        foreach (var b in Encoding.UTF8.GetBytes(key))
        {
            if (char.IsAsciiLetterOrDigit((char)b) || Unreserved.Contains((char)b, StringComparison.Ordinal)) escaped.Append((char)b);
            else escaped.Append('%').Append(b.ToString("X2", CultureInfo.InvariantCulture));
        }

        return escaped.ToString();
    }
}

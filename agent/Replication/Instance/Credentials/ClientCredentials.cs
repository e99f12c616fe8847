using System.Text;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Http;

namespace Cheops.Agent.Replication.Instance.Credentials;

/// <summary>What in a client's request says who asks, and so stays behind when a site with <c>CHEOPS_USERS</c> gets it.</summary>
/// <param name="head">The request's head.</param>
/// <param name="target">The target that the site is to get.</param>
/// <param name="mayPage">Whether it may ask for a page of a list. An operation has all that sounds like a credential sealed.</param>
internal sealed class ClientCredentials(RequestHead head, ReadOnlySpan<byte> target, bool mayPage)
{
    private static readonly string[] OfPages =
        ["pagetoken", "nexttoken", "continuationtoken", "continuetoken", "cursortoken", "paginationtoken", "skiptoken", "startingtoken"];

    private static readonly string[] OfUsers =
    [
        "token", "accesstoken", "privatetoken", "authtoken", "apitoken", "oauthtoken", "sessiontoken", "apikey", "authkey", "auth", "jwt",
        "authorization",
    ];

    private readonly string _target = Encoding.ASCII.GetString(target);

    /// <summary>Whether the request has any credential. One without goes to every site as it is.</summary>
    public bool AreAny => Parameters.Any() || Headers(isActing: false).Count > 0;

    /// <summary>The names of the headers that hold a credential, or say who acts.</summary>
    public List<string> WithheldHeaders => Headers(isActing: true);

    /// <summary>The target without its credentials; null where it has none.</summary>
    public byte[]? OtherTarget => Parameters.Any() ? Encoding.ASCII.GetBytes(QueryCredentials.Remove(_target, IsNoPage)) : null;

    private IEnumerable<string> Parameters => QueryCredentials.NamesIn(_target).Where(IsNoPage);

    /// <summary>Why the request can go neither with its query nor without; null when it can.</summary>
    /// <remarks>Without <c>token_id=5</c>, or <c>token=5</c> beside a header, a deletion might take the whole collection.</remarks>
    public string? WhyNotWithheld()
    {
        var hasHeader = Headers(isActing: false).Exists(static name => Plain(name) != "cookie");
        return Parameters.FirstOrDefault(name => Plain(name) != "sudo" && (hasHeader || !OfUsers.Contains(Plain(name)))) is { } unclear
            ? $"the parameter '{unclear}' may be a credential, so a site with {StandIn.Variable} must not get it. "
                + "It may also be part of the request, so the agent cannot drop it. Send the credential in a header, and omit the parameter"
            : null;
    }

    private List<string> Headers(bool isActing)
    {
        var names = new List<string>();
        foreach (ref readonly var line in head.Fields)
        {
            var name = Encoding.ASCII.GetString(head.Name(line));
            var isCredential = line.Known == KnownField.Other
                ? SealedCredentials.IsCredential(name) && IsNoPage(name)
                : (line.Known.Bit() & KnownFields.Credentials) != 0;
            if (isCredential || (isActing && ActingHeaders.SaysWho(name))) names.Add(name);
        }

        return names;
    }

    private bool IsNoPage(string name) => !mayPage || !Array.Exists(OfPages, end => Plain(name).EndsWith(end, StringComparison.Ordinal));

    private static string Plain(string name) => string.Concat(name.Where(static c => c is not ('-' or '_'))).ToLowerInvariant();
}

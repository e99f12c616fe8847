using System.Security.Cryptography;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Support;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Spread.Mirrors;

/// <summary>
/// Remembers whom other sites have admitted to their known resources and whom they have refused, so that a refusal still holds while the
/// site is away. It is for services whose users the agent asserts: there each site has its own rules for the same user.
/// </summary>
/// <remarks>
/// The verdicts are only in memory. The local roles judge a user for whom there is none. A refused user gets 503, which still reveals that
/// the resource exists.
/// </remarks>
internal sealed class AccessVerdicts(TimeProvider time)
{
    /// <summary>Most remembered admissions and refusals of users by the sites of mirrored resources.</summary>
    private const int MirrorVerdictsMax = 16_384;

    private const string Admitted = "admitted";

    private readonly ExpiringMap<string, string> _verdicts = new(MirrorVerdictsMax, TimeSpan.MaxValue, time);

    /// <summary>Names the user of a request, with whom that impersonates.</summary>
    public static string UserOf(in PlannedRequest request)
    {
        var head = request.Exchange.Request;
        var user = new EntryWriter().Text(request.User?.Name ?? "").Texts(request.User?.Groups ?? []);
        foreach (ref readonly var line in head.Fields)
        {
            if (request.Profile.FrontProxy?.IsImpersonation(Encoding.ASCII.GetString(head.Name(line))) == true)
                user.Bytes(head.Value(line));
        }

        return Convert.ToHexString(SHA256.HashData(user.Written.Span));
    }

    /// <summary>Notes a site's response to a user's read of a resource or list.</summary>
    public void Note(string user, string site, string address, bool isAdmitted) =>
        _verdicts.Set($"{user} {site} {address}", isAdmitted ? Admitted : "");

    /// <summary>Whether the site admitted the user the last time; null when it was not asked.</summary>
    public bool? Of(string user, string site, string address) =>
        _verdicts.TryGet($"{user} {site} {address}", out var verdict) ? verdict == Admitted : null;
}

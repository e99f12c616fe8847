using System.Collections.Concurrent;
using System.Text;
using Cheops.Proto;
using Cheops.Raft.Groups;
using Cheops.Raft.Protocol;

namespace Cheops.Raft;

/// <summary>Asks a group's voters whether they honour a removal, and answers that question for this site.</summary>
/// <remarks>
/// The member that is asked for a removal polls the voters. The leader polls them again, since the member may be of a release that asks
/// nobody. It knows only that member, not who began, so a voter remembers its consent for as long as a removal may take.
/// In a pair without a witness, the other site can refuse only while it is up. If it was down, the asking site continues alone, and the
/// other does not accept that. The two work together again when a scope or a command at the asking site names the other.
/// </remarks>
internal sealed class RemovalConsents(GroupSite site)
{
    private const long First = 1;
    private const long ByLeader = 2;
    private const long Yes = 1;
    private const long No = 2;
    private const int AttemptsMax = 3;

    private readonly ConcurrentDictionary<string, long> _given = new(StringComparer.Ordinal);

    /// <summary>This site consents to a site's removal.</summary>
    public void Give(string removed) => _given[removed] = site.Time.GetTimestamp();

    /// <summary>Whether it has consented a moment ago.</summary>
    public bool WasGiven(string removed) =>
        _given.TryGetValue(removed, out var at) && site.Time.GetElapsedTime(at).TotalMilliseconds < 2 * Bounds.SiteRemovalTimeMaxMs;

    /// <summary>Why a removal is not to take effect in a group; null when it is.</summary>
    /// <param name="members">The group's members.</param>
    /// <param name="removed">The site that is to be removed.</param>
    /// <param name="asker">Who asks. Empty for a site that was removed from the mesh; the site itself if it bars the others.</param>
    /// <param name="isLeader">Whether this site leads, and <paramref name="asker"/> may only have passed the request on.</param>
    /// <param name="cancellation">Ends the waiting.</param>
    public async Task<string?> WhyNotAsync(
        GroupMembers members, string removed, string asker, bool isLeader, CancellationToken cancellation)
    {
        var voters = members.Record.Voters;
        var question = new GroupFrame { Kind = GroupFrameKind.HasMet, Group = members.Id, A = isLeader ? ByLeader : First };
        var answers = await Task.WhenAll(voters.Select(voter => AskAsync(members, voter, question, removed, asker, cancellation)));
        var refusing = string.Join(", ", answers.Where(answer => answer is { Length: > 0 }));

        // Of two voters, the one that is left decides while the other is not heard.
        var counts = voters.Length == 2 ? refusing.Length == 0 : answers.Count(answer => answer is "") > voters.Length / 2;
        var dispute = refusing.Length > 0 && asker != removed ? Describe(refusing, removed, asker) : "";
        if (!isLeader && asker != removed) members.Dispute = counts && asker.Length == 0 ? "" : dispute;
        return counts ? null : dispute.Length > 0 ? dispute : $"group {members.Id} has no quorum without {removed}";
    }

    /// <summary>Answers another member's poll. <paramref name="members"/> is null when this site does not know the group.</summary>
    public ValueTask AnswerAsync(string from, GroupMessage question, GroupMembers? members)
    {
        if (Encoding.ASCII.GetString(question.Body.Span).Split(' ') is not [var removed, var asker]
            || Math.Max(removed.Length, asker.Length) > Bounds.SiteNameLengthMax
            || !(removed + asker).All(static c => c is > ' ' and <= '~'))
        {
            return site.Post.RefuseAsync(from, question.Frame, GroupRefusal.Unable);
        }

        // Only the group's own members may leave something behind here.
        var isOfGroup = members is not null && members.Record.Voters.Contains(from) && members.Record.Voters.Contains(removed);
        var consents = Consents(question.Frame, removed, asker, remembers: isOfGroup);
        if (isOfGroup && question.Frame.A == First && asker.Length > 0 && asker != removed)
            members!.Dispute = consents ? "" : Describe(site.Name, removed, asker);
        return site.Post.AnswerAsync(from, question.Frame, new GroupFrame { Kind = GroupFrameKind.Reply, C = consents ? Yes : No });
    }

    /// <summary>Says that some sites do not honour a removal.</summary>
    public static string Describe(string refusing, string removed, string asker) => asker.Length == 0
        ? $"the removal of {removed} is refused at {refusing}: check CHEOPS_ADMINS there"
        : $"{asker}'s removal of {removed} is refused at {refusing}: CHEOPS_ADMINS there does not list {asker}";

    private bool Consents(GroupFrame question, string removed, string asker, bool remembers)
    {
        if (question.A == ByLeader && WasGiven(removed)) return true;
        var consents = asker == removed ? site.Transport.Peer(removed) is { Bars: true } : site.Transport.Honours(asker, removed);
        if (consents && remembers) Give(removed);
        return consents;
    }

    // Empty for consent, the voter's name for a refusal, null without an answer.
    private async Task<string?> AskAsync(
        GroupMembers members, string voter, GroupFrame question, string removed, string asker, CancellationToken cancellation)
    {
        if (site.IsHere(voter)) return Consents(question, removed, asker, remembers: true) ? "" : voter;
        for (var attempt = 0; attempt < AttemptsMax && members.IsReachable(voter); attempt++)
        {
            try
            {
                var body = Encoding.ASCII.GetBytes($"{removed} {asker}");
                var answer = await site.Post.AskAsync(voter, question, body, site.Options.ElectionTimeMin, cancellation);

                // An agent of an earlier release says neither. It honours every site, and cannot tell who bars it.
                return answer.Frame.C == Yes || (answer.Frame.C != No && asker != removed) ? "" : voter;
            }
            catch (Exception e) when (e is IOException or TimeoutException)
            {
                // A message was lost.
            }
        }

        return null;
    }
}

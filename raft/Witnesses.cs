using System.Collections.Immutable;
using Cheops.Proto;
using Cheops.Raft.Groups;
using Cheops.Raft.Protocol;

namespace Cheops.Raft;

/// <summary>
/// Who can be the witness of two sites, when they are founded and later. At the founding one that is away can, when both have met it:
/// each votes, so that the two are a majority without it, and it learns of the group when it is back. Where only one has met it, the
/// other would not vote before that. So one that only the founder links with cannot. Later it has to be reached by both.
/// </summary>
/// <remarks>
/// A site of an earlier version never says whom it has met, so its pair gets no later witness until it is upgraded. A former witness learns
/// that another site has its place when it meets a member.
/// An agent before 0.2.0 may found a pair with a witness that only one site links with. The group then has no leader until both do.
/// </remarks>
/// <param name="site">What the groups share.</param>
internal sealed class Witnesses(GroupSite site)
{
    // ---- at the founding ------------------------------------------------------------------------------------------------

    /// <inheritdoc cref="IGroupHost.ChooseWitnessAsync"/>
    public async ValueTask<string?> ChooseAsync(
        ImmutableArray<string> sites, ImmutableArray<string> candidates, CancellationToken cancellation)
    {
        var other = OtherOf(sites);
        if (candidates.FirstOrDefault(one => IsFit(one) && site.Transport.Links(other, one)) is { } there) return there;

        // A link that has just come up is in no heartbeat yet.
        foreach (var some in candidates.Chunk(Bounds.WitnessesAtOnceMax))
        {
            var known = await Task.WhenAll(some.Select(IfKnownThereAsync));
            if (Array.Find(known, one => one is not null) is { } first) return first;
        }

        return null;

        async Task<string?> IfKnownThereAsync(string candidate) =>
            await site.AskOfAsync(other, candidate, cancellation) is { } told
            && (told.HasMet || (told.IsReached && site.Post.IsUp(candidate)))
                ? candidate
                : null;
    }

    /// <summary>Whether a site can be the witness of two that are being founded.</summary>
    public async Task<bool> CanAsync(ImmutableArray<string> sites, string candidate, CancellationToken cancellation) =>
        site.Post.IsUp(candidate) || await site.AskOfAsync(OtherOf(sites), candidate, cancellation) is { HasMet: true };

    private bool IsFit(string candidate) => site.Transport.Peer(candidate) is { IsUp: true, Disk: DiskState.Working };

    // ---- later ----------------------------------------------------------------------------------------------------------

    /// <inheritdoc cref="IGroupHost.AddWitnessAsync"/>
    public async ValueTask<string?> AddAsync(ReplicaGroup group, ImmutableArray<string> candidates, CancellationToken cancellation)
    {
        var sites = group.Founding.Sites;
        if (sites.Length != 2 || !group.BelongsHere || !sites.All(group.Record.Voters.Contains) || !IsForHere(group)) return null;
        foreach (var candidate in candidates.Where(one => IsFit(one) && !sites.Contains(one)))
        {
            if (!site.Transport.Links(OtherOf(sites), candidate)) continue;
            var incarnation = site.Met.GetValueOrDefault(candidate);
            if (await site.AskOfAsync(OtherOf(sites), candidate, cancellation) is not { HasMet: true, IsReached: true }) continue;
            if (((IReplicaGroup)group).Witness is { } former && !await IsLetGoAsync(group, former, cancellation)) return null;
            return await group.AddWitnessAsync(candidate, incarnation, cancellation) ? candidate : null;
        }

        return null;
    }

    // Whoever leads; where nobody does, as in a group that is asleep, the first of the two.
    private bool IsForHere(ReplicaGroup group) =>
        string.Equals(group.Status.Leader ?? group.Founding.Sites[0], site.Name, StringComparison.Ordinal);

    // One change after the other: until the next one votes, the two need each other, as they did while neither reached the former one.
    private async Task<bool> IsLetGoAsync(ReplicaGroup group, string former, CancellationToken cancellation)
    {
        if (site.Post.IsUp(former)) return false;
        if (await site.AskOfAsync(OtherOf(group.Founding.Sites), former, cancellation) is not { IsReached: false }) return false;
        await group.RemoveAsync(former, cancellation);
        return true;
    }

    // ---- what the other one knows ---------------------------------------------------------------------------------------

    private string OtherOf(ImmutableArray<string> sites) => sites.First(one => !string.Equals(one, site.Name, StringComparison.Ordinal));

    /// <summary>Answers whether this site has met another one too, and knows of no other data of it; and whether it reaches it.</summary>
    public async Task AnswerHasMetAsync(string from, GroupMessage question)
    {
        if (question.Frame.Incarnation != site.IncarnationOf(from)
            || MetSites.Read(question.Body.Span) is not [var (candidate, incarnation)])
        {
            await site.Post.RefuseAsync(from, question.Frame, GroupRefusal.Incarnation);
            return;
        }

        var hasMet = !incarnation.IsUnknown && site.Met.GetValueOrDefault(candidate) == incarnation
            && site.LastIncarnationOf(candidate) == incarnation;
        var answer = new GroupFrame { Kind = GroupFrameKind.Reply, A = hasMet ? 1 : 0, B = site.Post.IsUp(candidate) ? 1 : 0 };
        await site.Post.AnswerAsync(from, question.Frame, answer);
    }
}

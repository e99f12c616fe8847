using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft.Founding;
using Cheops.Raft.Groups;
using Cheops.Raft.Protocol;

namespace Cheops.Raft;

/// <summary>
/// A site that will not come back leaves the groups of this site, and those of another one whose host is asked. Who asks is a
/// site of the mesh, which its link proves, and decides nothing: each group's voters honour it or do not. Members that are shut out
/// are removed without a command.
/// </summary>
internal sealed class SiteRemovals(GroupSite site, SiteGroups groups, GroupFounder founder)
{
    /// <summary>Groups that a site is removed from at once.</summary>
    private const int GroupRemovalsMax = 16;

    private readonly GroupSite _site = site;
    private readonly SiteGroups _groups = groups;
    private readonly GroupFounder _founder = founder;
    private readonly ConcurrentDictionary<GroupId, ReplicaGroup> _excluding = new();

    /// <summary>Removes a site from this site's groups.</summary>
    /// <param name="site">The site.</param>
    /// <param name="asker">Who asks; empty when the site was removed from the mesh, and null when it leaves by its own wish.</param>
    /// <param name="cancellation">Ends the waiting.</param>
    public async ValueTask<ImmutableArray<SiteRemoval>> RemoveSiteAsync(string site, string? asker, CancellationToken cancellation)
    {
        if (_site.IsHere(site))
            throw new GroupException(GroupError.NotMember, "a site cannot remove itself. Run the command at another site");
        var removals = new ConcurrentQueue<SiteRemoval>();
        var groups = new ConcurrentQueue<ReplicaGroup>(_groups.Open.Where(g => g.Founding.Voters.Contains(site)));
        if (asker is null && !groups.IsEmpty) _site.Consents.Give(site);
        await Task.WhenAll(Enumerable.Range(0, GroupRemovalsMax).Select(_ => RemoveInTurnAsync()));
        return [.. removals.OrderBy(one => string.Join('&', one.Sites), StringComparer.Ordinal)];

        async Task RemoveInTurnAsync()
        {
            while (groups.TryDequeue(out var group)) removals.Enqueue(await RemoveFromAsync(group, site, asker, cancellation));
        }
    }

    /// <inheritdoc cref="IGroupHost.RemoveSiteAtAsync"/>
    public async ValueTask<ImmutableArray<SiteRemoval>> RemoveSiteAtAsync(
        string at, string site, bool evenIfUp, CancellationToken cancellation)
    {
        GroupMessage answer;
        try
        {
            var question = new GroupFrame { Kind = GroupFrameKind.RemoveSite, A = evenIfUp ? 1 : 0 };
            var bound = TimeSpan.FromMilliseconds(Bounds.SiteRemovalTimeMaxMs) + _site.Options.ElectionTimeMin;
            answer = await _site.Post.AskAsync(at, question, Encoding.ASCII.GetBytes(site), bound, cancellation);
        }
        catch (Exception e) when (e is TimeoutException or IOException)
        {
            throw new GroupException(GroupError.Unknown, $"{at} did not respond: {e.Message}", false, e);
        }

        if (answer.Refuses(GroupRefusal.IsUp)) throw new GroupException(GroupError.NotMember, $"{at} refuses: {site} is up there");
        if (answer.Frame.Kind == GroupFrameKind.Refused)
            throw new GroupException(GroupError.NotMember, $"{at} refuses ({(GroupRefusal)answer.Frame.A})");
        return RemovedGroups.Read(answer.Body.Span) ?? throw new GroupException(GroupError.Unknown, $"the response of {at} is not "
            + "understood", false);
    }

    /// <inheritdoc cref="IGroupHost.ReadmitAsync"/>
    public async ValueTask ReadmitAsync(GroupId id, string site, CancellationToken cancellation)
    {
        if (_groups.Find(id) is not { } group || !group.Founding.Sites.Contains(site))
            throw new GroupException(GroupError.NotMember, $"{site} is not a site of group {id}");
        if (group.Record.Voters.Contains(site)) return;

        // The site must know of its removal, so that it catches up before it executes anything. One that does not take this record has
        // gone on with a log of its own.
        var incarnation = _site.IncarnationOf(site);
        var reason = incarnation.IsUnknown ? $"{site} is down" : await _founder.WhyNotSharedAsync(site, id, cancellation);
        if (group.Record.Voters.Contains(site)) return;
        if (reason is not null) throw new GroupException(GroupError.NotMember, reason);
        await group.ReadmitAsync(site, incarnation, cancellation);
    }

    /// <summary>Another site asks for it.</summary>
    public async Task AnswerRemoveSiteAsync(string from, GroupMessage question)
    {
        var site = Encoding.ASCII.GetString(question.Body.Span);
        if (question.Frame.Incarnation != _site.IncarnationOf(from))
        {
            await _site.Post.RefuseAsync(from, question.Frame, GroupRefusal.Incarnation);
        }
        else if (_site.IsHere(site) || site.Length > Bounds.SiteNameLengthMax)
        {
            await _site.Post.RefuseAsync(from, question.Frame, GroupRefusal.NotMember);
        }
        else if (question.Frame.A != 1 && _site.Post.IsUp(site))
        {
            await _site.Post.RefuseAsync(from, question.Frame, GroupRefusal.IsUp);
        }
        else
        {
            using var late = new CancellationTokenSource(TimeSpan.FromMilliseconds(Bounds.SiteRemovalTimeMaxMs), _site.Time);
            using var bound = CancellationTokenSource.CreateLinkedTokenSource(_site.Closing, late.Token);
            // Should one message not take all, it takes what a person has to know.
            var removals = (await RemoveSiteAsync(site, from == site ? null : from, bound.Token)).OrderBy(one => one.IsDone);
            await _site.Post.AnswerAsync(
                from, question.Frame, new GroupFrame { Kind = GroupFrameKind.Reply }, RemovedGroups.ToBytes(removals));
        }
    }

    /// <summary>Begins to remove a witness that is unfit, and of three or more sites one that is barred or bars most others.</summary>
    /// <remarks>Neither site of a pair removes the other: both might, and their logs could never be joined again.</remarks>
    public void ExcludeShutOut()
    {
        if (!_site.Transport.IsNarrowed) return;
        foreach (var group in _groups.Open.Where(static group => group.BelongsHere && !group.Members.IsWitness))
        {
            var (members, sites) = (group.Members, group.Members.Remaining);
            if (_excluding.Count >= GroupRemovalsMax || (!members.ReachesMajority && members.Others.Length > 1)) continue;
            if (members.Others.FirstOrDefault(members.IsUnfitWitness) is { } witness) _ = ExcludeAsync(group, witness, null);
            else if (sites.Length < 3) continue;
            else if (sites.FirstOrDefault(site => _site.Transport.Peer(site) is { IsBarred: true }) is { } barred)
                _ = ExcludeAsync(group, barred, _site.Name);
            else if (sites.FirstOrDefault(site => _site.Transport.Peer(site) is { Bars: true }) is { } barring)
                _ = ExcludeAsync(group, barring, barring);
        }
    }

    private async Task ExcludeAsync(ReplicaGroup group, string site, string? asker)
    {
        if (!_excluding.TryAdd(group.Id, group)) return;
        try
        {
            await RemoveFromAsync(group, site, asker, _site.Closing);
        }
        finally
        {
            _excluding.TryRemove(group.Id, out _);
        }
    }

    private async Task<SiteRemoval> RemoveFromAsync(ReplicaGroup group, string site, string? asker, CancellationToken cancellation)
    {
        var sites = group.Founding.Sites;
        if (!group.BelongsHere) return new SiteRemoval(sites, group.Status.Problem);
        if (!group.Record.Voters.Contains(site)) return new SiteRemoval(sites, "");
        try
        {
            if (asker is not null && await _site.Consents.WhyNotAsync(group.Members, site, asker, false, cancellation) is { } reason)
                return new SiteRemoval(sites, reason);
            await group.RemoveAsync(site, cancellation);
            return new SiteRemoval(sites, "");
        }
        catch (OperationCanceledException)
        {
            return new SiteRemoval(sites, "the group's sites have not agreed in time, but still may");
        }
        catch (Exception e) when (e is IOException or TimeoutException or InvalidOperationException)
        {
            return new SiteRemoval(sites, e.Message);
        }
    }
}

using System.Collections.Immutable;
using Cheops.Agent.Calls;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Writes.Sites;

/// <summary>Refuses a write, before anything is done, whose sites do not allow each other to write, by what was heard last.</summary>
/// <remarks>
/// A site that allows none of a replicant's other sites goes on by itself: a write that names no sites changes its replica alone. The
/// replica is noted, so that the others are shown as behind when they are allowed again.
/// </remarks>
internal sealed class SiteAdmission(ReplicationContext context, GroupRegistry groups, ResourceIndex index, OperatorPolicies policies)
{
    private readonly string _site = context.Site;
    private readonly IMesh _mesh = context.Mesh;

    /// <summary>Whether there can be anything to judge. An idle site may have narrowed since it was heard.</summary>
    public bool MayApply(WriteContext write) =>
        _mesh.IsNarrowed() || (write.Replicant is null && _mesh.Sites.Any(site => site.IsIdle && write.Sites.Contains(site.Name)));

    /// <returns>The outcome that ends the write; null when it is admitted.</returns>
    public async ValueTask<WriteOutcome?> JudgeAsync(WriteContext write)
    {
        await write.Policy.WakeAsync(_mesh, write.Sites);
        for (var waitedMs = 0; ; waitedMs += Bounds.FollowPauseMinMs)
        {
            // The removal of a site, or the move away from it, takes a moment, which the client need not notice.
            if (write.Replicant is { } record && index.Find(write.Request.Service, write.Request.Exchange.ResourcePath) is { } now
                && now.Record?.Key == record.Key && now.Record.Group != record.Group && !write.NamesSites)
            {
                write.Follow(now, _site);
            }

            var outcome = write.Source == SiteSource.Collection ? AdmitMembers(write) : Admit(write);
            if (outcome is not WriteOutcome.Reject { Problem.Status: 503 } || waitedMs >= context.TimeoutMs(Bounds.NarrowingWaitMaxMs, 10))
                return outcome;
            await Task.Delay(TimeSpan.FromMilliseconds(Bounds.FollowPauseMinMs), context.Time, context.Closing);
        }
    }

    private WriteOutcome? Admit(WriteContext write)
    {
        var record = write.Replicant;
        var namesSites = write.NamesSites || write.Source == SiteSource.DefaultScope || (write.IsPlanned && record is null);
        var groupId = record?.Group ?? GroupId.Of(write.Sites.AsSpan(), (byte)write.Policy.Operator);
        if (namesSites || !write.Sites.Contains(_site) || groups.Find(groupId) is not { } group) return WhyNotAtAllSites(write);
        if (!group.Traits.NeedsMajority) return WhyNot(write, group, record);
        if (StandsApart(write.Request.Service, group) && write.Policy.MayChangeAlone) return ChangeAlone(write, group);
        if (WhyNot(write, group, record) is { } problem) return problem;

        // A create tries to take removed sites back, and warns of those that stay out.
        if (write.IsPlanned) WarnOfRemoved(write, group);
        return null;
    }

    // Sites that the client has named, or that have no group here, must all allow each other: none can be left out.
    private Problem? WhyNotAtAllSites(WriteContext write)
    {
        var (service, entry) = (write.Request.Service, write.Request.Exchange.Origin.Link?.FromSite ?? _site);
        var reason = _mesh.WhyNotWriter(service, entry, write.Sites) ?? _mesh.WhyNotTogether(service, write.Sites);
        var byDefault = write.Source == SiteSource.DefaultScope ? ". A default scope chose these sites: the scope 'here' avoids it" : "";
        return reason is null ? null : CallProblems.NotAllowed($"{reason}. Nothing was done{byDefault}");
    }

    private WriteOutcome? ChangeAlone(WriteContext write, ISiteGroup group)
    {
        var (record, reason) = (write.Replicant, _mesh.WhyNotTogether(write.Request.Service, SitesOf(group)));

        // The client has read the sum of all shares, and would write it into this site's.
        if (record is { Shares.Length: > 0 } && write.Request.Exchange.Request.Method != Proto.Http.HttpMethod.Delete)
        {
            return CallProblems.NotAllowed(
                $"{reason}. Nothing was done, since {record.Key.MetaId} is divided between these sites. "
                + $"Run {record.Key.Advice("remove-site", _site, "--keep-replica")} at {_site} to make its share that site's own");
        }

        write.Warn(_site, $"this change is executed at {_site} alone: {reason}");
        if (!write.IsPlanned) return new WriteOutcome.RunLocally();
        return new WriteOutcome.Forward(_site)
        {
            Then = () =>
            {
                if (write.Request.Exchange.Status is < 400 or >= 500) NoteChangedAlone(record!);
            },
        };
    }

    // The sites are read anew: the write may have been admitted by a removal of this very moment.
    private void WarnOfRemoved(WriteContext write, ISiteGroup group)
    {
        var (service, sites) = (write.Request.Service, SitesOf(group));
        foreach (var removed in group.Sites.RemoveRange(sites))
        {
            if (_mesh.Sites.Any(known => known.Name == removed) && _mesh.WhyNotAmong(service, removed, sites) is { } reason)
                write.Warn($"{removed} is left out: {reason}");
        }
    }

    private WriteOutcome? AdmitMembers(WriteContext write)
    {
        var apart = write.Members.RemoveAll(member => !policies.Of(member.Operator).MayChangeAlone
            || groups.Find(member.Record!.Group) is not { Traits.NeedsMajority: true } group
            || !StandsApart(write.Request.Service, group));
        var shared = write.Members.RemoveRange(apart);
        foreach (var member in shared)
        {
            if (groups.Find(member.Record!.Group) is { } group && WhyNot(write, group, member.Record) is { } problem) return problem;
        }

        if (apart.IsEmpty) return null;
        var reason = _mesh.WhyNotTogether(write.Request.Service, apart[0].Sites);
        write.Warn(_site, $"replicants such as {apart[0].Record!.Key.DisplayPath()} are deleted at {_site} alone: {reason}");
        foreach (var member in apart) NoteChangedAlone(member.Record!);
        write.Members = shared;
        return shared.IsEmpty ? new WriteOutcome.RunLocally() : null;
    }

    private Problem? WhyNot(WriteContext write, ISiteGroup group, ReplicantRecord? record)
    {
        var (service, sites) = (write.Request.Service, SitesOf(group));
        record ??= index.FindAbove(service, write.Request.Exchange.ResourcePath)?.Record;
        if (write.Request.Exchange.Origin.Link is { } link && _mesh.WhyNotWriter(service, link.FromSite, sites) is { } ofEntry)
            return CallProblems.NotAllowed($"{ofEntry}. Nothing was done");


        // Where no majority is needed, a site records its changes as in a cut, unless the others have shut it out.
        var goesOn = !group.Traits.NeedsMajority && (_mesh.WhyNotWriter(service, _site, sites) is null || StandsApart(service, group)
            || (_mesh.Together(service, sites) is { Length: > 1 } together && together.Contains(_site)));
        if (goesOn) return null;
        if (_mesh.WhyNotWriter(service, _site, sites) is { } ofThis)
            return CallProblems.NotAllowed(
                $"{ofThis}. Nothing was done. Run {Advice(_site)} at {_site} to make the replica that site's own");

        if (_mesh.WhyNotTogether(service, sites) is not { } reason) return null;
        if (2 * sites.Count(site => _mesh.WhyNotAmong(null, site, [_site]) is null) <= sites.Length)
        {
            return CallProblems.NotAllowed(
                $"{reason}. Nothing was done: the remaining sites are no quorum of {string.Join(" & ", sites)}. Allow the other sites "
                + $"again, then exclude them one at a time. Or run {Advice(_site)} at {_site} to make the replica that site's own");
        }

        var advice = $"run {Advice("SITE")} to remove a site";
        if (group.Dispute is { Length: > 0 } dispute)
            return CallProblems.NotAllowed($"{reason}, and {dispute}. Nothing was done: {advice}");
        return CallProblems.NotAllowed($"{reason}. Nothing was done: the replicant's sites are being changed. If that lasts, {advice}") with
        {
            Status = 503,
            RetryAfter = 1,
        };

        string Advice(string site) =>
            record?.Key.Advice("remove-site", site, "--keep-replica") ?? $"'cheops replicants remove-site PATH {site} --keep-replica'";
    }

    // A site that was removed for its own settings stays out until it allows all of the others.
    private bool StandsApart(string service, ISiteGroup group) => _mesh.StandsApart(service, _site, SitesOf(group))
        || (group.RemainingSites is var sites && !sites.Contains(_site) && sites.Any(site => _mesh.GrantTo(site).Most < Access.Write));

    // A removed site has no part in the group, and its replica is no more its own for that.
    private ImmutableArray<string> SitesOf(ISiteGroup group) =>
        group.RemainingSites is var sites && sites.Contains(_site) ? sites : sites.Add(_site);

    private void NoteChangedAlone(ReplicantRecord record)
    {
        if (index.Unverified.Find(record.Key)?.Suspicion.HasFlag(Suspicion.ChangedAlone) != true)
            index.Unverified.Add(new(record.Key, record.Group, record.Resource, "", Suspicion.ChangedAlone));
    }
}

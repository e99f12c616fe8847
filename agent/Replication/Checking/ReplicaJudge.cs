using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>What a verdict on one replicant has come to.</summary>
/// <param name="Finding">The finding that holds now; null for none.</param>
internal sealed record Judgement(Finding? Finding)
{
    /// <summary>
    /// Whether an operation or a service keeps the replicas from being compared now. The finding is then the earlier one.
    /// </summary>
    public bool IsPostponed { get; init; }

    /// <summary>Whether it is an operation on the replicant that has postponed it, so that a moment later may do.</summary>
    public bool IsBusy { get; init; }

    /// <summary>Whether it was reached while changes were under way (<see cref="BusyVerdicts"/>). It then renews no baseline.</summary>
    public bool IsBesideChanges { get; init; }

    /// <summary>Whether the finding stands only since its other site, which is up, could not be compared.</summary>
    public bool MayEndSoon { get; init; }

    /// <summary>The comparison; null when no two sites were compared by their baselines.</summary>
    public Verdict? Verdict { get; init; }

    /// <summary>The sites whose replicas were seen, or seen to be gone.</summary>
    public ImmutableArray<string> Compared { get; init; } = [];

    /// <summary>The sites that are busy, or have said nothing of their replicas. No credential changes that.</summary>
    public ImmutableArray<string> Unheard { get; init; } = [];

    /// <summary>The sites whose replicas are right; empty when that is not known.</summary>
    public ImmutableArray<string> Right { get; init; } = [];
}

/// <summary>Has the sites of a replicant observe their replicas, and records what that shows: a finding, or a renewed baseline.</summary>
/// <remarks>
/// An observation for a verdict reads twice, and leaves out fields that change in between. <c>LaggingSites</c> postpones a finding that a
/// site's open operation on another replicant may explain, such as the deletion of a namespace.
/// </remarks>
internal sealed class ReplicaJudge(
    ReplicationContext context, GroupRegistry groups, ReplicaNotes notes, LocalObserver observer, VerdictCalls calls,
    FullComparison comparison, Func<byte[]> newKey)
{
    /// <summary>Most idle sites to which a link is made for a verdict.</summary>
    private const int ReachedMax = 3;

    private readonly LaggingSites _lagging = new(context, groups);
    private readonly string _site = context.Site;

    /// <param name="key">The replicant.</param>
    /// <param name="tellsOthers">Whether the sites that the result concerns are to come to their own verdicts before this returns.</param>
    public async Task<Judgement> JudgeAsync(ReplicantKey key, bool tellsOthers = true)
    {
        using var documents = context.Documents.OpenUnlessWithin();
        using var visit = observer.Activity.Observe(key);
        var lastWrite = observer.Writes.LastIn(key.Service);
        if (await observer.ObserveAsync(key, isForVerdict: true) is not { } own || groups.Find(own.Record.Group) is not { } group
            || !group.RemainingSites.Contains(_site))
        {
            notes.Edit(key, static note => note with { Finding = null });
            return new(null);
        }

        var earlier = own.Note.Finding;
        var later = new Judgement(earlier) { IsPostponed = true, IsBusy = own.State != ObservedState.Unknown };
        if (own.State is ObservedState.Busy or ObservedState.Unknown) return later;
        var (all, judgement) = context.AreAllChecking(group.RemainingSites)
            ? await CompareAsync(group, own)
            : ([], await CompareAsReleasedAsync(own));
        if (judgement.IsPostponed) return later;

        var finding = await WithCauseAsync(key, WithUncompared(judgement, own, all, group), earlier);
        var isCrossed = visit.IsCrossed || group.BacklogOf(key).OpenAt(_site) > 0;
        if (isCrossed && !judgement.IsBesideChanges) return later;
        if (finding is not null && finding != earlier && MayBeExplained(key, finding, judgement, group))
            return later with { IsBusy = false };
        if (AwaitsBusySite(finding, judgement, all)) return later;

        finding = Dated(finding, earlier);
        var renewed = finding is null && IsConclusive(own, judgement, all, group) ? Renewed(own, judgement.Verdict, lastWrite) : null;
        Record(key, earlier, finding, () => visit.IsCrossed ? null : renewed);
        if (tellsOthers) await TellAsync(key, all, earlier, finding);
        return judgement with { Finding = finding, MayEndSoon = isCrossed || LacksOtherSite(finding, judgement, all) };
    }

    /// <summary>A verdict in a gap between a replicant's changes. Its other sites learn a moment later than this one of an end.</summary>
    public async Task<Judgement> JudgeBetweenChangesAsync(ReplicantKey key)
    {
        var judgement = await JudgeAsync(key);
        for (var pauseMs = 10; judgement.IsBusy && pauseMs < Bounds.HeartbeatMs; pauseMs *= 3)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(pauseMs), context.Time, context.Closing);
            judgement = await JudgeAsync(key);
        }

        return judgement;
    }

    private Finding? Dated(Finding? finding, Finding? earlier) =>
        finding is null ? null : finding with { SinceUnixMs = earlier?.SinceUnixMs ?? context.Time.GetUtcNow().ToUnixTimeMilliseconds() };

    // The cause that was named first stays, since later writes came after the difference.
    private async Task<Finding?> WithCauseAsync(ReplicantKey key, Finding? finding, Finding? earlier)
    {
        if (finding is null) return null;
        var known = earlier is not null && finding with { Cause = earlier.Cause } == earlier ? earlier.Cause : "";
        var sites = finding.HasCulprit || finding.Other.Length == 0 ? finding.Sites : finding.Sites.Add(finding.Other);
        var causes = await Task.WhenAll(sites.Select(site => calls.CauseAsync(site, key)));
        var isKept = known.Length > 0 && Array.Exists(causes, static cause => cause is not "");
        return finding with { Cause = isKept ? known : Array.Find(causes, static cause => cause is { Length: > 0 }) ?? "" };
    }

    // A finding that stands only because its other site is executing an operation is judged again soon, and not by the next sweep.
    private static bool AwaitsBusySite(Finding? finding, Judgement judgement, SiteObservation[] all) =>
        finding is not null && judgement is { Finding: null, Compared.Length: > 1 }
        && Array.Exists(all, one => one.Site == finding.Other && one.State == ObservedState.Busy);

    // To a site whose clock is ahead, one that is busy for a moment looks like one that stays behind.
    private bool LacksOtherSite(Finding? finding, Judgement judgement, SiteObservation[] all) => judgement.Finding is null
        && Array.Exists(all, one => one.Site == finding?.Other && one.State == ObservedState.Unknown && context.IsUp(one.Site));

    // Whether an operation has crossed the verdict is asked under the lock that its own note needs.
    private void Record(ReplicantKey key, Finding? earlier, Finding? finding, Func<ReplicaNote?> renewed)
    {
        notes.Edit(key, note => (renewed() ?? note) with { Finding = finding });
        if (finding is not null && finding != earlier) context.Events.Publish(new FindingMade(key, finding));
    }

    private async Task TellAsync(ReplicantKey key, SiteObservation[] all, Finding? earlier, Finding? finding)
    {
        var concerned = all.Where(one => one.Site != _site
            && (one.Has(ObservationMarks.HasFinding) ? finding is null || finding != earlier : finding?.IsWrong(one.Site) == true));
        await Task.WhenAll(concerned.Select(one => calls.JudgeAsync(one.Site, key)));
    }

    private async Task<(SiteObservation[] All, Judgement Judgement)> CompareAsync(ISiteGroup group, Observation own)
    {
        var (key, verdictKey, mesh) = (own.Record.Key, newKey(), context.Mesh);
        if (own.IsSuspect && own.Note.Finding is null && !group.RemainingSites.Any(site => site != _site && context.IsUp(site)))
        {
            var idle = group.RemainingSites.Where(site => mesh.Sites.Named(site)?.IsIdle == true).Take(ReachedMax);
            await mesh.ReachAllAsync([.. idle]).AsTask().IgnoringErrors();
        }

        var all = await Task.WhenAll(group.Sites.Select(async site =>
            site == _site ? observer.Describe(own, verdictKey) : AsSeenHere(await calls.ObserveAsync(site, key, verdictKey), group, key)));
        all = WithoutHiding(all);
        return (all, JudgeBesideChanges(group, own, all) ?? await JudgeAtRestAsync(group, own, all));
    }

    // A site that stays behind may lack what its service would have made of a change by now.
    private Judgement? JudgeBesideChanges(ISiteGroup group, Observation own, SiteObservation[] all)
    {
        string[] read = [.. from one in all where !one.Leaves.IsEmpty && one.State != ObservedState.Unknown select one.Site];
        var backlog = group.BacklogOf(own.Record.Key);
        var before = context.Time.GetUtcNow().ToUnixTimeMilliseconds() - LaggingSites.AgeMinMs;
        if (backlog.Queue.Any(open => open.AtUnixMs < before && read.Any(open.IsOpenAt))) return null;

        return BusyVerdicts.Of(all, own.Note.Finding) is { } verdict
            ? new(verdict.Finding) { IsBesideChanges = true, Verdict = verdict, Compared = [.. read], Right = verdict.Right }
            : null;
    }

    private async Task<Judgement> JudgeAtRestAsync(ISiteGroup group, Observation own, SiteObservation[] all)
    {
        var key = own.Record.Key;
        var comparable = Array.FindAll(all, static one => one.IsComparable);
        var verdict = comparable.Length > 1 ? new Verdict(comparable) : null;
        var finding = verdict is null ? null : verdict.Finding ?? await CompareDataAsync(own, comparable);
        return new(finding)
        {
            IsPostponed = Array.Exists(
                all, one => one.State == ObservedState.Busy && (verdict is null || group.BacklogOf(key).OpenAt(one.Site) == 0)),
            Verdict = verdict,
            Compared = [.. comparable.Select(static one => one.Site)],
            Unheard = [.. from one in all where !one.IsComparable && one.State != ObservedState.Unreadable select one.Site],
            Right = finding is { HasCulprit: false } ? [] : verdict?.Right ?? [],
        };
    }

    // A 404 hides nothing where another site shows its replica to strangers. A new machine has no note of its own that says so.
    private static SiteObservation[] WithoutHiding(SiteObservation[] all) =>
        !Array.Exists(all, static one => one.State == ObservedState.Present && one.Has(ObservationMarks.Anonymous))
            ? all
            : Array.ConvertAll(all, static one =>
                one.State == ObservedState.Unreadable && one.Has(ObservationMarks.Anonymous)
                    ? one with { State = ObservedState.Gone }
                    : one);

    // Where each site's entity tag has changed, only the data say whether they have changed alike. Without a finding the tag would be
    // given up, so data that cannot be compared count as different until they can.
    private async Task<Finding?> CompareDataAsync(Observation own, SiteObservation[] comparable)
    {
        if (!own.Note.Has(NoteMarks.Bulky) || own.Moved.Count == 0) return null;
        var checks = (await comparison.CompareAsync(own.Record, withData: false, isUnlimited: false, context.Closing))
            .RemoveAll(check => check.State == ReplicaState.Same || Array.TrueForAll(comparable, one => one.Site != check.Site));
        if (checks.IsEmpty) return null;
        var fields = checks.FirstOrDefault(static check => check.State == ReplicaState.Differs)?.Detail ?? "its entity tag";
        var sites = checks.Select(static check => check.Site).Where(site => site != _site).DefaultIfEmpty(_site);
        return new([], [.. sites], fields, HasCulprit: false) { Other = _site };
    }

    // A site that was removed, and is in the mesh again, has missed changes whatever its baseline says. A new machine has no records.
    private SiteObservation AsSeenHere(SiteObservation one, ISiteGroup group, ReplicantKey key)
    {
        // A site that stays behind must not keep this one from finding its own drift.
        var before = context.Time.GetUtcNow().ToUnixTimeMilliseconds() - Bounds.SamplePauseMs;
        if (group.BacklogOf(key).Queue.Any(open => open.IsOpenAt(one.Site) && open.AtUnixMs < before) && one.State == ObservedState.Busy)
            return one with { State = ObservedState.Unknown };
        if (group.RemainingSites.Contains(one.Site))
            return one.IsComparable && group.BacklogOf(key).OpenAt(one.Site) > 0 ? one with { State = ObservedState.Busy } : one;
        var state = one.State switch
        {
            ObservedState.Unrecorded => ObservedState.Gone,
            ObservedState.Busy => ObservedState.Unknown,
            var other => other,
        };
        return one with { State = state, Marks = (one.Marks & ObservationMarks.Bulky) | ObservationMarks.Incomplete };
    }

    // An agent of 0.2.0 has no baselines. All fields are compared, and only this site's own baseline can name a culprit.
    private async Task<Judgement> CompareAsReleasedAsync(Observation own)
    {
        var checks = (await comparison.CompareAsync(own.Record, withData: false, isUnlimited: false, context.Closing))
            .RemoveAll(check => !(check.IsWrong || check.State == ReplicaState.Same) || !context.IsUp(check.Site));
        var others = checks.RemoveAll(check => check.Site == _site);
        var judgement = new Judgement(null) { Compared = others.IsEmpty ? [] : [.. checks.Select(static check => check.Site)] };
        var isEqual = others.IsEmpty || checks.All(static check => check.IsGone) || checks.All(static check => !check.IsWrong);
        return isEqual ? judgement : WithDifference(judgement, own, checks, others);
    }

    private Judgement WithDifference(
        Judgement judgement, Observation own, ImmutableArray<ReplicaCheck> checks, ImmutableArray<ReplicaCheck> others)
    {
        var fields = checks.FirstOrDefault(static one => one.State == ReplicaState.Differs)?.Detail;
        if (own.State == ObservedState.Gone || (fields is not null && own.Moved.Count > 0 && observer.IsTrusted(own)))
        {
            var other = others.FirstOrDefault(static check => check.State != ReplicaState.Missing)?.Site ?? "";
            return judgement with
            {
                Finding = OwnFinding(own, other),
                Right = others.Length == 1 && !own.Note.IsOfClient ? [other] : [],
            };
        }

        var hasCulprit = fields is null && own.Moved.Count == 0 && others.All(static check => !check.IsWrong || check.IsGone);
        var finding = new Finding(SitesIn(ReplicaState.Missing), SitesIn(ReplicaState.Differs), fields ?? "", hasCulprit) { Other = _site };
        return judgement with { Finding = finding, Right = hasCulprit ? [_site] : [] };

        ImmutableArray<string> SitesIn(ReplicaState state) =>
            [.. checks.Where(check => check.State == state).Select(static check => check.Site)];
    }

    // What is known of a site stands until that site is compared again. One that cannot read ends it by the effect of a change.
    private Finding? WithUncompared(Judgement judgement, Observation own, SiteObservation[] all, ISiteGroup group)
    {
        var (compared, found) = (judgement.Compared.Length > 1 ? judgement.Compared : [], judgement.Finding);
        var earlier = own.Note.Finding?.Among(site => group.RemainingSites.Contains(site) || context.IsUp(site));
        if (!compared.Contains(_site) && IsWrongAlone(own))
        {
            var other = group.RemainingSites.FirstOrDefault(site => site != _site && own.Record.LocalIds.ContainsKey(site)) ?? "";
            return earlier?.Sites.Contains(_site) == true ? earlier : OwnFinding(own, other);
        }

        if (earlier is null) return found;
        if (own.IsSuspect && earlier.Other != _site && !compared.Contains(earlier.Other) && found is null
            && compared.Length < group.RemainingSites.Length)
        {
            return earlier;
        }

        return Joined(found, earlier.Among(site => !compared.Contains(site) && !IsCleared(site, own, all)));
    }

    private static Finding? Joined(Finding? found, Finding? open) => found is { HasCulprit: true } && open is { HasCulprit: true }
        ? found with { Missing = found.Missing.AddRange(open.Missing), Differing = found.Differing.AddRange(open.Differing) }
        : found ?? open;

    private bool IsCleared(string site, Observation own, SiteObservation[] all) => site == _site
        ? own.State != ObservedState.Unreadable || !own.Note.Has(NoteMarks.NeedsCredential)
        : Array.Exists(all, one => one.Site == site && one.State == ObservedState.Unreadable && !one.Has(ObservationMarks.HasFinding));

    // The agent's own read may lack fields that a user's has shown, so an absent one counts only where the two have been alike.
    private bool IsWrongAlone(Observation own)
    {
        if (!own.IsSuspect || observer.IsIncomplete(own.Record)) return false;
        if (own.Note.Has(NoteMarks.Touched)) return own.State != ObservedState.Present || own.Moved.Count > 0;
        if (own.Note.Has(NoteMarks.Unsure) || (own.Note.Has(NoteMarks.MaybeActedOn) && own.Moved.Count > 0)) return false;
        if (own.Fields is not { } fields || own.Note.LacksEffect) return true;
        var seesAll = own.Note.Has(NoteMarks.Open) || Principal.HasOperators(context.ProfileOf(own.Record.Key));
        return observer.IsTrusted(own) && own.Moved.Any(name => seesAll || fields.PathOf(name) is not null);
    }

    private Finding OwnFinding(Observation own, string other)
    {
        var isTouched = own.Note.Has(NoteMarks.Touched) || (own.Note.IsOfClient && !own.Note.LacksEffect);
        var isGone = own.State == ObservedState.Gone
            || (own.State == ObservedState.Unreadable && isTouched && own.Note.Suspected.Length == 0);
        var paths = own.Moved.Select(name => own.Fields!.PathOf(name)).OfType<string>().Order(StringComparer.Ordinal).ToList();
        var fields = isGone ? "" : paths.Count > 0 ? ReplicaFields.Display(paths)
            : own.Fields is null || own.Note.LacksEffect ? own.Note.Suspected : "a missing field";
        return new(isGone ? [_site] : [], isGone ? [] : [_site], fields, HasCulprit: !isTouched)
        {
            ChangedAt = isTouched ? _site : "",
            Other = other,
        };
    }

    private bool MayBeExplained(ReplicantKey key, Finding finding, Judgement judgement, ISiteGroup group) =>
        finding.ChangedAt.Length == 0 && (judgement.Compared.Length > 1
            ? _lagging.MayExplain(key, judgement.Compared, !finding.Missing.IsEmpty)
            : _lagging.MayExplainAlone(key, group.RemainingSites, !finding.Missing.IsEmpty));

    // Two sites that have drifted alike must not agree on that while a third is away. A site that cannot read will never say more.
    private bool IsConclusive(Observation own, Judgement judgement, SiteObservation[] all, ISiteGroup group) =>
        !judgement.IsBesideChanges
            && own is { State: ObservedState.Present or ObservedState.Gone, Fields: null or { Overwritten.Count: 0 } }
        && (group.RemainingSites.All(site => site == _site || judgement.Compared.Contains(site)
                || Array.Exists(all, one => one.Site == site && one.State == ObservedState.Unreadable))
            || (judgement.Compared.Length > 1 && own.State == ObservedState.Present && !observer.IsTrusted(own)));

    private ReplicaNote Renewed(Observation own, Verdict? verdict, long lastWrite)
    {
        var note = own.Note.Without(NoteMarks.Unsure | NoteMarks.Leads | NoteMarks.Touched | ReplicaNote.Doubts) with
        {
            Suspected = "",
            CleanAfter = lastWrite,
        };
        if (own.State == ObservedState.Gone) return note.With(NoteMarks.Ended);
        if (own.Fields is { } fields)
        {
            verdict ??= new([observer.Describe(own, [])]);
            var baseline = observer.Viewer.BaselineOf(own.Record.Key, own.Note);
            note = note with
            {
                Fields = verdict.Renew(baseline, fields).Fields,
                Exact = fields.Exact.AfterVerdict(note.Exact, baseline.Salt),
            };
        }

        return note.With(verdict is { IsWritten: true } || note.Has(NoteMarks.Written) ? NoteMarks.Written : NoteMarks.Guessed)
            .Without(NoteMarks.Unchecked) with
        {
            ChangedUnixMs = Math.Max(note.ChangedUnixMs, observer.LastAppliedUnixMs(own.Record)),
        };
    }
}

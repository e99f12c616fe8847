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

/// <summary>Has the sites of a replicant look at their replicas, and records what that shows: a finding, or a renewed baseline.</summary>
/// <remarks>
/// A look for a verdict reads twice, and leaves out fields that change in between. <c>LaggingSites</c> postpones a finding that a site's
/// open operation on another replicant may explain, such as the deletion of a namespace.
/// </remarks>
internal sealed class ReplicaJudge
{
    /// <summary>Most idle sites to which a link is made for a verdict.</summary>
    private const int ReachedMax = 3;

    private readonly ReplicationContext _context;
    private readonly GroupRegistry _groups;
    private readonly ReplicaNotes _notes;
    private readonly ReplicaLooks _looks;
    private readonly LookCalls _calls;
    private readonly ReplicaChecks _checks;
    private readonly LaggingSites _lagging;
    private readonly Func<byte[]> _newKey;
    private readonly string _site;

    public ReplicaJudge(
        ReplicationContext context, GroupRegistry groups, ReplicaNotes notes, ReplicaLooks looks, LookCalls calls, ReplicaChecks checks,
        Func<byte[]> newKey)
    {
        (_context, _groups, _notes, _looks, _calls, _checks, _newKey, _site) =
            (context, groups, notes, looks, calls, checks, newKey, context.Site);
        _lagging = new(context, groups);
        calls.Judge = key => JudgeAsync(key, tellsOthers: false);
    }

    /// <summary>Told of each finding that is new, or has changed.</summary>
    public Action<ReplicantKey, Finding>? Found { get; set; }

    /// <param name="key">The replicant.</param>
    /// <param name="tellsOthers">Whether the sites that the result concerns are to come to their own verdicts before this returns.</param>
    public async Task<Judgement> JudgeAsync(ReplicantKey key, bool tellsOthers = true)
    {
        using var documents = _context.Documents.OpenUnlessWithin();
        using var visit = _looks.Activity.Look(key);
        var lastWrite = _looks.Writes.LastIn(key.Service);
        if (await _looks.LookAsync(key, isForVerdict: true) is not { } own || _groups.Find(own.Record.Group) is not { } group
            || !group.RemainingSites.Contains(_site))
        {
            _notes.Edit(key, static note => note with { Finding = null });
            return new(null);
        }

        var (earlier, later) = (own.Note.Finding, new Judgement(own.Note.Finding) { IsPostponed = true });
        if (own.State is LookState.Busy or LookState.Unknown) return later;
        var (looks, judgement) = _context.AreAllChecking(group.RemainingSites)
            ? await CompareAsync(group, own)
            : ([], await CompareAsReleasedAsync(own));
        if (judgement.IsPostponed) return later;

        var finding = await WithCauseAsync(key, WithUncompared(judgement, own, looks, group), earlier);
        if (visit.IsCrossed || group.BacklogOf(key).OpenAt(_site) > 0) return later;
        if (finding is not null && finding != earlier && MayBeExplained(key, finding, judgement, group)) return later;
        if (AwaitsBusySite(finding, judgement, looks)) return later;
        finding = finding is null ? null
            : finding with { SinceUnixMs = earlier?.SinceUnixMs ?? _context.Time.GetUtcNow().ToUnixTimeMilliseconds() };
        var renewed = finding is null && IsConclusive(own, judgement, looks, group) ? Renewed(own, judgement.Verdict, lastWrite) : null;
        Record(key, earlier, finding, () => visit.IsCrossed ? null : renewed);
        if (tellsOthers) await TellAsync(key, looks, earlier, finding);
        return judgement with { Finding = finding, MayEndSoon = LacksLookOfOther(finding, judgement, looks) };
    }

    /// <summary>A verdict just after an operation. Its other sites learn a moment later than this one that it is finished.</summary>
    public async Task<Judgement> JudgeSettledAsync(ReplicantKey key)
    {
        var judgement = await JudgeAsync(key);
        for (var pauseMs = 10; judgement.IsPostponed && pauseMs < Bounds.HeartbeatMs; pauseMs *= 3)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(pauseMs), _context.Time, _context.Closing);
            judgement = await JudgeAsync(key);
        }

        return judgement;
    }

    // The cause that was named first stays, since later writes came after the difference.
    private async Task<Finding?> WithCauseAsync(ReplicantKey key, Finding? finding, Finding? earlier)
    {
        if (finding is null) return null;
        var known = earlier is not null && finding with { Cause = earlier.Cause } == earlier ? earlier.Cause : "";
        var sites = finding.HasCulprit || finding.Other.Length == 0 ? finding.Sites : finding.Sites.Add(finding.Other);
        var causes = await Task.WhenAll(sites.Select(site => _calls.CauseAsync(site, key)));
        var isKept = known.Length > 0 && Array.Exists(causes, static cause => cause is not "");
        return finding with { Cause = isKept ? known : Array.Find(causes, static cause => cause is { Length: > 0 }) ?? "" };
    }

    // A finding that stands only because its other site is executing an operation is judged again soon, and not by the next sweep.
    private static bool AwaitsBusySite(Finding? finding, Judgement judgement, SiteLook[] looks) =>
        finding is not null && judgement is { Finding: null, Compared.Length: > 1 }
        && Array.Exists(looks, look => look.Site == finding.Other && look.State == LookState.Busy);

    // To a site whose clock is ahead, one that is busy for a moment looks like one that stays behind.
    private bool LacksLookOfOther(Finding? finding, Judgement judgement, SiteLook[] looks) => judgement.Finding is null
        && Array.Exists(looks, look => look.Site == finding?.Other && look.State == LookState.Unknown && _context.IsUp(look.Site));

    // Whether an operation has crossed the verdict is asked under the lock that its own note needs.
    private void Record(ReplicantKey key, Finding? earlier, Finding? finding, Func<ReplicaNote?> renewed)
    {
        _notes.Edit(key, note => (renewed() ?? note) with { Finding = finding });
        if (finding is not null && finding != earlier) Found?.Invoke(key, finding);
    }

    private async Task TellAsync(ReplicantKey key, SiteLook[] looks, Finding? earlier, Finding? finding)
    {
        var concerned = looks.Where(look => look.Site != _site
            && (look.Has(LookMarks.HasFinding) ? finding is null || finding != earlier : finding?.IsWrong(look.Site) == true));
        await Task.WhenAll(concerned.Select(look => _calls.TellAsync(look.Site, key)));
    }

    private async Task<(SiteLook[] Looks, Judgement Judgement)> CompareAsync(ISiteGroup group, Look own)
    {
        var (key, verdictKey, mesh) = (own.Record.Key, _newKey(), _context.Mesh);
        if (own.IsSuspect && own.Note.Finding is null && !group.RemainingSites.Any(site => site != _site && _context.IsUp(site)))
        {
            var idle = group.RemainingSites.Where(site => mesh.Sites.Named(site)?.IsIdle == true).Take(ReachedMax);
            await mesh.ReachAllAsync([.. idle]).AsTask().IgnoringErrors();
        }

        var looks = await Task.WhenAll(group.Sites.Select(async site =>
            site == _site ? _looks.Describe(own, verdictKey) : AsSeenHere(await _calls.AskAsync(site, key, verdictKey), group, key)));
        looks = WithoutHiding(looks);
        var comparable = Array.FindAll(looks, static look => look.IsComparable);
        var verdict = comparable.Length > 1 ? new Verdict(comparable) : null;
        var finding = verdict is null ? null : verdict.Finding ?? await CompareDataAsync(own, comparable);
        return (looks, new(finding)
        {
            IsPostponed = Array.Exists(
                looks, look => look.State == LookState.Busy && (verdict is null || group.BacklogOf(key).OpenAt(look.Site) == 0)),
            Verdict = verdict,
            Compared = [.. comparable.Select(static look => look.Site)],
            Unheard = [.. looks.Where(static one => !one.IsComparable && one.State != LookState.Unreadable).Select(static one => one.Site)],
            Right = finding is { HasCulprit: false } ? [] : verdict?.Right ?? [],
        });
    }

    // A 404 hides nothing where another site shows its replica to strangers. A new machine has no note of its own that says so.
    private static SiteLook[] WithoutHiding(SiteLook[] looks) =>
        !Array.Exists(looks, static look => look.State == LookState.Present && look.Has(LookMarks.Anonymous))
            ? looks
            : Array.ConvertAll(looks, static look =>
                look.State == LookState.Unreadable && look.Has(LookMarks.Anonymous) ? look with { State = LookState.Gone } : look);

    // Where each site's entity tag has changed, only the data say whether they have changed alike. Without a finding the tag would be
    // given up, so data that cannot be compared count as different until they can.
    private async Task<Finding?> CompareDataAsync(Look own, SiteLook[] comparable)
    {
        if (!own.Note.Has(NoteMarks.Bulky) || own.Moved.Count == 0) return null;
        var checks = (await _checks.CompareAsync(own.Record, withData: false, isUnlimited: false, _context.Closing))
            .RemoveAll(check => check.State == ReplicaState.Same || Array.TrueForAll(comparable, look => look.Site != check.Site));
        if (checks.IsEmpty) return null;
        var fields = checks.FirstOrDefault(static check => check.State == ReplicaState.Differs)?.Detail ?? "its entity tag";
        var sites = checks.Select(static check => check.Site).Where(site => site != _site).DefaultIfEmpty(_site);
        return new([], [.. sites], fields, HasCulprit: false) { Other = _site };
    }

    // A site that was removed, and is in the mesh again, has missed changes whatever its baseline says. A new machine has no records.
    private SiteLook AsSeenHere(SiteLook look, ISiteGroup group, ReplicantKey key)
    {
        // A site that stays behind must not keep this one from finding its own drift.
        var before = _context.Time.GetUtcNow().ToUnixTimeMilliseconds() - Bounds.SamplePauseMs;
        if (group.BacklogOf(key).Queue.Any(open => open.IsOpenAt(look.Site) && open.AtUnixMs < before) && look.State == LookState.Busy)
            return look with { State = LookState.Unknown };
        if (group.RemainingSites.Contains(look.Site))
            return look.IsComparable && group.BacklogOf(key).OpenAt(look.Site) > 0 ? look with { State = LookState.Busy } : look;
        var state = look.State switch
        {
            LookState.Unrecorded => LookState.Gone,
            LookState.Busy => LookState.Unknown,
            var other => other,
        };
        return look with { State = state, Marks = (look.Marks & LookMarks.Bulky) | LookMarks.Incomplete };
    }

    // An agent of 0.2.0 has no baselines. All fields are compared, and only this site's own baseline can name a culprit.
    private async Task<Judgement> CompareAsReleasedAsync(Look own)
    {
        var checks = (await _checks.CompareAsync(own.Record, withData: false, isUnlimited: false, _context.Closing))
            .RemoveAll(check => !(check.IsWrong || check.State == ReplicaState.Same) || !_context.IsUp(check.Site));
        var others = checks.RemoveAll(check => check.Site == _site);
        var judgement = new Judgement(null) { Compared = others.IsEmpty ? [] : [.. checks.Select(static check => check.Site)] };
        var isEqual = others.IsEmpty || checks.All(static check => check.IsGone) || checks.All(static check => !check.IsWrong);
        return isEqual ? judgement : WithDifference(judgement, own, checks, others);
    }

    private Judgement WithDifference(
        Judgement judgement, Look own, ImmutableArray<ReplicaCheck> checks, ImmutableArray<ReplicaCheck> others)
    {
        var fields = checks.FirstOrDefault(static one => one.State == ReplicaState.Differs)?.Detail;
        if (own.State == LookState.Gone || (fields is not null && own.Moved.Count > 0 && _looks.IsTrusted(own)))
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
    private Finding? WithUncompared(Judgement judgement, Look own, SiteLook[] looks, ISiteGroup group)
    {
        var (compared, found) = (judgement.Compared.Length > 1 ? judgement.Compared : [], judgement.Finding);
        var earlier = own.Note.Finding?.Among(site => group.RemainingSites.Contains(site) || _context.IsUp(site));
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

        return Joined(found, earlier.Among(site => !compared.Contains(site) && !IsCleared(site, own, looks)));
    }

    private static Finding? Joined(Finding? found, Finding? open) => found is { HasCulprit: true } && open is { HasCulprit: true }
        ? found with { Missing = found.Missing.AddRange(open.Missing), Differing = found.Differing.AddRange(open.Differing) }
        : found ?? open;

    private bool IsCleared(string site, Look own, SiteLook[] looks) => site == _site
        ? own.State != LookState.Unreadable || !own.Note.Has(NoteMarks.NeedsCredential)
        : Array.Exists(looks, look => look.Site == site && look.State == LookState.Unreadable && !look.Has(LookMarks.HasFinding));

    // The agent's own read may lack fields that a user's has shown, so an absent one counts only where the two have been alike.
    private bool IsWrongAlone(Look own)
    {
        if (!own.IsSuspect || _looks.IsIncomplete(own.Record)) return false;
        if (own.Note.Has(NoteMarks.Touched)) return own.State != LookState.Present || own.Moved.Count > 0;
        if (own.Note.Has(NoteMarks.Unsure) || (own.Note.Has(NoteMarks.MaybeActedOn) && own.Moved.Count > 0)) return false;
        if (own.Fields is not { } fields || own.Note.LacksEffect) return true;
        var seesAll = own.Note.Has(NoteMarks.Open) || Principal.HasOperators(_context.ProfileOf(own.Record.Key));
        return _looks.IsTrusted(own) && own.Moved.Any(name => seesAll || fields.PathOf(name) is not null);
    }

    private Finding OwnFinding(Look own, string other)
    {
        var isTouched = own.Note.Has(NoteMarks.Touched) || (own.Note.IsOfClient && !own.Note.LacksEffect);
        var isGone = own.State == LookState.Gone || (own.State == LookState.Unreadable && isTouched && own.Note.Suspected.Length == 0);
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
    private bool IsConclusive(Look own, Judgement judgement, SiteLook[] looks, ISiteGroup group) =>
        own.State is LookState.Present or LookState.Gone
        && (group.RemainingSites.All(site => site == _site || judgement.Compared.Contains(site)
                || Array.Exists(looks, look => look.Site == site && look.State == LookState.Unreadable))
            || (judgement.Compared.Length > 1 && own.State == LookState.Present && !_looks.IsTrusted(own)));

    private ReplicaNote Renewed(Look own, Verdict? verdict, long lastWrite)
    {
        var note = own.Note.Without(NoteMarks.Unsure | NoteMarks.Leads | NoteMarks.Touched | ReplicaNote.Doubts) with
        {
            Suspected = "",
            CleanAfter = lastWrite,
        };
        if (own.State == LookState.Gone) return note.With(NoteMarks.Ended);
        if (own.Fields is { } fields)
        {
            verdict ??= new([_looks.Describe(own, [])]);
            note = note with { Fields = verdict.Renew(_looks.Viewer.BaselineOf(own.Record.Key, own.Note), fields).Fields };
        }

        return note.With(verdict is { IsWritten: true } || note.Has(NoteMarks.Written) ? NoteMarks.Written : NoteMarks.Guessed)
            .Without(NoteMarks.Unchecked) with
        {
            ChangedUnixMs = Math.Max(note.ChangedUnixMs, _looks.LastAppliedUnixMs(own.Record)),
        };
    }
}

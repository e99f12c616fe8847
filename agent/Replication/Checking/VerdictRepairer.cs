using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>What has become of one replica that was to be repaired. Agents send each other the numbers.</summary>
internal enum RepairState : byte
{
    /// <summary>Nothing was wrong with it.</summary>
    Right,

    /// <summary>It is wrong, and was only compared.</summary>
    Wrong,

    /// <summary>It is missing, and was only compared.</summary>
    Missing,

    Repaired,

    /// <summary>It was copied, without something that no read shows.</summary>
    Incomplete,

    /// <summary>It cannot be told or repaired now. A repetition may succeed.</summary>
    Postponed,

    Unrepaired,
}

/// <summary>The result for one replica, with what was wrong, or why that stays so.</summary>
internal sealed record SiteRepairResult(RepairState State, string Detail = "")
{
    /// <summary>A site whose replica is right, where this site's is not; else empty.</summary>
    public string Source { get; init; } = "";
}

/// <summary>How far a request to repair a replica goes. Agents send each other the numbers.</summary>
internal enum RepairMode : byte
{
    /// <summary>It only comes to a verdict.</summary>
    DryRun,

    Command,

    /// <summary>It is a site's own, by <c>CHEOPS_DRIFT</c>, and overrules no refusal, no skip and no removal.</summary>
    Automatic,
}

/// <summary>Brings one site's replica to the acknowledged state, from this site's, if a verdict shows that this one is right.</summary>
internal sealed class VerdictRepairer(CheckingParts parts, GivenUpChanges givenUp)
{
    /// <summary>Most fields that a repair names. One of more has all fields repaired.</summary>
    private const int NamedFieldsMax = 128;

    private readonly ReplicationContext _context = parts.Context;
    private readonly GroupRegistry _groups = parts.Groups;
    private readonly ResourceIndex _index = parts.Index;
    private readonly SiteRecovery _recovery = new(parts.Context, parts.Groups, parts.Index, parts.Outcomes, parts.Comparison);
    private readonly RepairGaps _gaps = new(parts);

    public async Task<SiteRepairResult> RepairAsync(ReplicantKey key, string site, RepairMode mode, CancellationToken cancellation)
    {
        var result = await _recovery.RunAsync(key, site, mode, () => RepairByVerdictAsync(key, site, mode, cancellation), cancellation);
        return mode != RepairMode.Automatic && result.State is RepairState.Right or RepairState.Repaired or RepairState.Unrepaired
            && _index.Find(key) is { } record && _groups.Find(record.Group) is { } group && group.BacklogOf(key).IsUnverifiedAt(site)
            ? await UndoGivenUpAsync(group, record, site, mode, cancellation) ?? result
            : result;
    }

    // A verdict covers only fields that accepted changes have written, and no parts. Null when the replica turns out to be equal.
    private async Task<SiteRepairResult?> UndoGivenUpAsync(
        ISiteGroup group, ReplicantRecord record, string site, RepairMode mode, CancellationToken cancellation)
    {
        const string Suspected = "may have a change that was given up";
        await givenUp.VerifyAsync(record, cancellation);
        if (group.BacklogOf(record.Key) is var backlog && !backlog.IsUnverifiedAt(site)) return null;
        if (mode == RepairMode.DryRun) return new(RepairState.Wrong, Suspected);

        // With a finding that may be about it, this site's replica is no sure measure.
        var isRight = !backlog.HasFailedAt(_context.Site)
            && (_index.Notes.FindingOn(record) is not { } finding || (finding.HasCulprit && !finding.IsWrong(_context.Site)));
        var request = new RepairRequest(RepairTrigger.SiteCommand, group, record) { Target = site };
        if (isRight && await OverwriteAsync(request, finding: null, cancellation) is { } unrepaired) return unrepaired;
        await givenUp.VerifyAsync(_index.Find(record.Key) ?? record, cancellation);
        if (givenUp.WhyUnverifiable(record, site) is { } hidden) return new(RepairState.Unrepaired, hidden);
        return !group.BacklogOf(record.Key).IsUnverifiedAt(site)
            ? new(RepairState.Repaired, "had a change that was given up")
            : new(RepairState.Unrepaired, $"{site} {Suspected}. Name the right site: {record.Key.Advice("repair", "--from", "SITE")}");
    }

    // Null when the target has this site's state.
    private async Task<SiteRepairResult?> OverwriteAsync(RepairRequest request, Finding? finding, CancellationToken cancellation)
    {
        try
        {
            var first = await parts.Outcomes.RunAsync(request, cancellation);
            var lacking = await parts.Outcomes.FinishAsync(request, first, cancellation);

            // The source has changed since it was read, and the next attempt reads it again.
            var isOvertaken = request.Trigger == RepairTrigger.Drift && first.Repair?.Decision == Decision.NotExecuted;
            if (lacking.Find(one => one.Site == request.Target || one.Site == _context.Site) is { } shortfall)
                return shortfall.IsFinal && !isOvertaken
                    ? Refused(shortfall, finding, request.Record!)
                    : new(RepairState.Postponed, shortfall.Reason);
        }
        catch (CommandException e)
        {
            return new(e.IsTransient || e.Status == 503 ? RepairState.Postponed : RepairState.Unrepaired, e.Message);
        }

        parts.Checks.Forget(request.Key, but: []);
        return null;
    }

    private async Task<SiteRepairResult> RepairByVerdictAsync(
        ReplicantKey key, string site, RepairMode mode, CancellationToken cancellation)
    {
        var judgement = await parts.Judge.JudgeBetweenChangesAsync(key);
        if (_index.Find(key) is not { } record || _groups.Find(record.Group) is not { } group) return new(RepairState.Right);
        if (WhyNot(judgement, record, site) is { } result)
            return mode == RepairMode.Automatic ? result : await _gaps.AddToAsync(result, record, site);
        var finding = judgement.Finding!.Among(one => one == site)!;
        if (mode == RepairMode.DryRun) return new(finding.Missing.IsEmpty ? RepairState.Wrong : RepairState.Missing, finding.Describe());
        var kind = _context.ResourceOf(record);
        if (kind is { IsVerbatim: true } && finding.Missing.IsEmpty)
            return new(RepairState.Unrepaired, $"the resource {finding.Describe()}, and {kind.WhyNeverCopied}");
        if (mode == RepairMode.Automatic && WhyNotAutomatic(group, record, site, judgement) is { } reason)
            return new(RepairState.Unrepaired, reason);
        if (!judgement.Right.Contains(_context.Site))
            return new(RepairState.Postponed, $"the replica at {_context.Site} is not right")
            {
                Source = judgement.Right.FirstOrDefault(""),
            };

        var own = _index.Differences.NamesAt(record, site);
        var request = new RepairRequest(mode == RepairMode.Automatic ? RepairTrigger.Drift : RepairTrigger.SiteCommand, group, record)
        {
            Target = site,

            // A client's change may replace such a resource too.
            Recreates = kind is { ChangesId: true },
            Fields = FieldsFor(judgement.Verdict, record, mode, isMissing: !finding.Missing.IsEmpty),
            IsInPlace = finding.Missing.IsEmpty,
        };
        if (await OverwriteAsync(request, finding, cancellation) is { } unrepaired) return unrepaired;
        var concluded = await ConcludeAsync(record, site, finding, own);
        return mode == RepairMode.Automatic ? concluded : await _gaps.AddToAsync(concluded, record, site);
    }

    private SiteRepairResult Refused(Shortfall shortfall, Finding? finding, ReplicantRecord record)
    {
        if (finding is { Missing.IsEmpty: false }) return new(RepairState.Unrepaired, shortfall.Reason);
        var mayRecreate = !_index.Notes.Of(record).Has(NoteMarks.OtherForm)
            && _context.ResourceOf(record) is var kind and not { WhyNeverCopied: not "" } && !ReplicaOverwriter.HoldsMore(kind);
        var recreation = mayRecreate ? $", or run {record.Key.Advice("repair", "--from", _context.Site, "--recreate")}" : "";
        return new(RepairState.Unrepaired, $"{shortfall.Reason}. Write the resource again with a client{recreation}");
    }

    // Null when the site is known to be wrong.
    private SiteRepairResult? WhyNot(Judgement judgement, ReplicantRecord record, string site)
    {
        if (judgement.IsPostponed)
            return new(RepairState.Postponed, "the resource is being changed, or its service does not respond");
        if (judgement is { Finding: { HasCulprit: false } open, Verdict: not { DiffersOnlyInParts: true } })
            return new(
                RepairState.Unrepaired,
                $"the resource {open.Describe()}. Name the right site: {record.Key.Advice("repair", "--from", "SITE")}");
        if (judgement.Finding?.IsWrong(site) == true)
            return judgement.Right.IsEmpty ? new(RepairState.Postponed, "no site with a right replica responds") : null;
        if (judgement.Compared.Contains(site) && judgement.Compared.Length > 1) return new(RepairState.Right);
        if (_context.ResourceOf(record) is { ExpiresIf.IsEmpty: false } || record.IsUnconfirmedAt(site)) return new(RepairState.Right);
        if (judgement.Unheard.Contains(site)) return new(RepairState.Postponed, $"{site} is catching up, or its service does not respond");
        return _context.IsUp(site) && record.LocalIds.Keys.Any(other => other != site && _context.IsUp(other))
            ? new(RepairState.Unrepaired, "the agents cannot read the resource: "
                + "check that each site has a valid CHEOPS_SERVICE_CREDENTIAL, and a profile for its kind")
            : new(RepairState.Postponed, "the replicant's other sites are down");
    }

    private string? WhyNotAutomatic(ISiteGroup group, ReplicantRecord record, string site, Judgement judgement) =>
        !group.RemainingSites.Contains(site) ? $"{site} was removed from its group"
        : !group.BacklogOf(record.Key).Failed.IsEmpty || _index.Skipped.Has(record, site) || group.HasValueSkippedAt(record.Key, site)
            ? "an operation on the replicant has failed, or was skipped"
        : judgement is { Finding.Missing.IsEmpty: true, Verdict.Paths: { } paths } && paths.Any() && paths.All(ExactValues.IsExact)
            ? "the service itself may have altered the value"
        : null;

    // Null for all fields. What a service makes for itself differs in a copy too, and must not fail it.
    private uint[]? FieldsFor(Verdict? verdict, ReplicantRecord record, RepairMode mode, bool isMissing)
    {
        var namesAllFields = _context.ResourceOf(record) is { Traits.RecordsWriters: true } or { Copy.Fields.IsEmpty: false };
        if (verdict is null || (isMissing && namesAllFields) || verdict.Paths.Any(FieldPointer.IsOpaque)) return null;
        uint[] names = [.. isMissing ? verdict.SharedNames
            : verdict.SharedPaths.Select(WrittenFor).Union(mode == RepairMode.Automatic ? [] : verdict.ExactPaths).Select(FieldNames.Of)];
        return names.Length <= NamedFieldsMax ? names : null;

        // Where additions have no names of their own, only the whole list ends them.
        string WrittenFor(string path) => !namesAllFields && path.EndsWith(FieldPointer.Order, StringComparison.Ordinal)
            ? FieldPointer.Parent(path)
            : LooseValues.WholeOf(path);
    }

    private async Task<SiteRepairResult> ConcludeAsync(ReplicantRecord record, string site, Finding found, string[] own)
    {
        // A new copy gets its own values again, unless its site has lost its data too. So does a replica whose own values were overwritten.
        if (own.Length > 0 && await parts.RestoreOwnValuesAt(record, site)) own = [];
        var after = await parts.Judge.JudgeBetweenChangesAsync(record.Key);

        // The finding stands until the site is compared again, which a client's next change may prevent.
        var isUncompared = after.IsPostponed || (after.Unheard.Contains(site) && after.Finding?.Sites.Contains(site) == true);
        if (!isUncompared && after is { Finding: { } left, Verdict: not { DiffersOnlyInParts: true } } && left.Sites.Contains(site))
            return new(
                RepairState.Unrepaired, $"the resource still {left.Describe()}. A repair cannot fix the difference: "
                    + "write the resource again with a client");
        var isCopied = !found.Missing.IsEmpty;
        if (await _gaps.UncopiedAsync(record, site, isCopied, own) is { } uncopied)
            return new(RepairState.Incomplete, $"the replica was copied without {uncopied}");
        if (isUncompared)
            return new(RepairState.Postponed, "the replica was written, but cannot be compared now: run the command again");
        var runs = _context.ResourceOf(record) is { SucceededIf.IsEmpty: false } ? ", and runs again there" : "";
        return new(RepairState.Repaired, isCopied ? $"the replica was missing{runs}" : $"the replica was wrong in {found.Fields}");
    }
}

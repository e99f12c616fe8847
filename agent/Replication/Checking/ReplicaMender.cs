using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>What has become of one replica that was to be mended. Agents send each other the numbers.</summary>
internal enum MendState : byte
{
    /// <summary>Nothing was wrong with it.</summary>
    Right,

    /// <summary>It is wrong, and was only looked at.</summary>
    Wrong,

    /// <summary>It is missing, and was only looked at.</summary>
    Missing,

    Mended,

    /// <summary>It was copied, without something that no read shows.</summary>
    Incomplete,

    /// <summary>It cannot be told or mended now. A repetition may succeed.</summary>
    Postponed,

    Unmended,
}

/// <summary>The result for one replica, with what was wrong, or why that stays so.</summary>
internal sealed record MendResult(MendState State, string Detail = "")
{
    /// <summary>A site whose replica is right, where this site's is not; else empty.</summary>
    public string Source { get; init; } = "";
}

/// <summary>How far a request to mend a replica goes. Agents send each other the numbers.</summary>
internal enum MendMode : byte
{
    /// <summary>It only comes to a verdict.</summary>
    Look,

    Command,

    /// <summary>It is a site's own, by <c>CHEOPS_DRIFT</c>, and overrules no refusal, no skip and no removal.</summary>
    Automatic,
}

/// <summary>Brings one site's replica to the acknowledged state, from this site's, if a verdict shows that this one is right.</summary>
/// <remarks>
/// A missing JSON file of an object store is copied byte for byte. A changed one gets the right values and is listed, since its spacing
/// may differ.
/// </remarks>
internal sealed class ReplicaMender(
    ReplicationContext context, GroupRegistry groups, ResourceIndex index, ReplicaJudge judge, RepairOutcomes outcomes,
    ReplicaChecks checks, GivenUpChanges givenUp)
{
    /// <summary>Most fields that a repair names. One of more has all fields repaired.</summary>
    private const int NamedFieldsMax = 128;

    private readonly SiteRecovery _recovery = new(context, groups, index, outcomes, checks);

    /// <summary>Asks a site whether its new copy has got its own values again. It has them unless it has lost its data too.</summary>
    public Func<ReplicantRecord, string, Task<bool>> HasOwnValues { get; set; } = static (_, _) => Task.FromResult(false);

    public async Task<MendResult> MendAsync(ReplicantKey key, string site, MendMode mode, CancellationToken cancellation)
    {
        var result = await _recovery.RunAsync(key, site, mode, () => MendByVerdictAsync(key, site, mode, cancellation), cancellation);
        return mode != MendMode.Automatic && result.State is MendState.Right or MendState.Mended or MendState.Unmended
            && index.Find(key) is { } record && groups.Find(record.Group) is { } group && group.BacklogOf(key).IsUnverifiedAt(site)
            ? await UndoGivenUpAsync(group, record, site, mode, cancellation) ?? result
            : result;
    }

    // A verdict covers only fields that accepted changes have written, and no parts. Null when the replica turns out to be equal.
    private async Task<MendResult?> UndoGivenUpAsync(
        ISiteGroup group, ReplicantRecord record, string site, MendMode mode, CancellationToken cancellation)
    {
        const string Suspected = "may have a change that was given up";
        await givenUp.VerifyAsync(record, cancellation);
        if (group.BacklogOf(record.Key) is var backlog && !backlog.IsUnverifiedAt(site)) return null;
        if (mode == MendMode.Look) return new(MendState.Wrong, Suspected);

        // With a finding that may be about it, this site's replica is no sure measure.
        var isRight = !backlog.HasFailedAt(context.Site)
            && (index.Notes.FindingOn(record) is not { } finding || (finding.HasCulprit && !finding.IsWrong(context.Site)));
        var request = new RepairRequest(RepairTrigger.SiteCommand, group, record) { Target = site };
        if (isRight && await RepairAsync(request, finding: null, cancellation) is { } unmended) return unmended;
        await givenUp.VerifyAsync(index.Find(record.Key) ?? record, cancellation);
        if (givenUp.WhyUnverifiable(record, site) is { } hidden) return new(MendState.Unmended, hidden);
        return !group.BacklogOf(record.Key).IsUnverifiedAt(site)
            ? new(MendState.Mended, "had a change that was given up")
            : new(MendState.Unmended, $"{site} {Suspected}. Name the right site: {record.Key.Advice("repair", "--from", "SITE")}");
    }

    // Null when the target has this site's state.
    private async Task<MendResult?> RepairAsync(RepairRequest request, Finding? finding, CancellationToken cancellation)
    {
        try
        {
            var lacking = await outcomes.FinishAsync(request, await outcomes.RunAsync(request, cancellation), cancellation);
            if (lacking.Find(one => one.Site == request.Target || one.Site == context.Site) is { } shortfall)
                return shortfall.IsFinal ? Refused(shortfall, finding, request.Record!) : new(MendState.Postponed, shortfall.Reason);
        }
        catch (CommandException e)
        {
            return new(e.IsTransient || e.Status == 503 ? MendState.Postponed : MendState.Unmended, e.Message);
        }

        checks.Forget(request.Key, but: []);
        return null;
    }

    private async Task<MendResult> MendByVerdictAsync(ReplicantKey key, string site, MendMode mode, CancellationToken cancellation)
    {
        var judgement = await judge.JudgeAsync(key);
        if (index.Find(key) is not { } record || groups.Find(record.Group) is not { } group) return new(MendState.Right);
        if (WhyNot(judgement, record, site) is { } result)
            return mode == MendMode.Automatic ? result : await WithPartsAsync(result, record, site);
        var finding = judgement.Finding!.Among(one => one == site)!;
        if (mode == MendMode.Look) return new(finding.Missing.IsEmpty ? MendState.Wrong : MendState.Missing, finding.Describe());
        var kind = context.ResourceOf(record);
        if (kind is { IsVerbatim: true } && finding.Missing.IsEmpty)
            return new(MendState.Unmended, $"the resource {finding.Describe()}, and {kind.WhyNeverCopied}");
        if (mode == MendMode.Automatic && WhyNotAutomatic(group, record, site) is { } reason) return new(MendState.Unmended, reason);
        if (!judgement.Right.Contains(context.Site))
            return new(MendState.Postponed, $"the replica at {context.Site} is not right") { Source = judgement.Right.FirstOrDefault("") };

        var own = index.Differences.NamesAt(record, site);
        var request = new RepairRequest(mode == MendMode.Automatic ? RepairTrigger.Drift : RepairTrigger.SiteCommand, group, record)
        {
            Target = site,

            // A client's change may replace such a resource too.
            Recreates = kind is { ChangesId: true },
            Fields = FieldsFor(judgement.Verdict, record, isMissing: !finding.Missing.IsEmpty),
        };
        if (await RepairAsync(request, finding, cancellation) is { } unmended) return unmended;
        var concluded = await ConcludeAsync(record, site, finding, own);
        return mode == MendMode.Automatic ? concluded : await WithPartsAsync(concluded, record, site);
    }

    // Parts change by actions, which leave no baseline. So no verdict covers them, and none can say which site is right.
    private async Task<MendResult> WithPartsAsync(MendResult result, ReplicantRecord record, string site)
    {
        if (result.State is not (MendState.Right or MendState.Mended) || context.ResourceOf(record) is not { Copy.Parts.IsEmpty: false })
            return result;
        var compared = await checks.CompareAsync(record, withData: false, isUnlimited: false, context.Closing);
        var other = compared.FirstOrDefault(check => check.State == ReplicaState.Differs && (check.Site == site || site == context.Site));
        return other is null ? result : new(
            MendState.Unmended,
            $"{context.Site} and {other.Site} differ in {other.Detail}. "
            + $"Name the right site: {record.Key.Advice("repair", "--from", "SITE")}");
    }

    private MendResult Refused(Shortfall shortfall, Finding? finding, ReplicantRecord record)
    {
        if (finding is { Missing.IsEmpty: false }) return new(MendState.Unmended, shortfall.Reason);
        var mayRecreate = !index.Notes.Of(record).Has(NoteMarks.OtherForm)
            && context.ResourceOf(record) is var kind and not { WhyNeverCopied: not "" } && !ReplicaOverwriter.HoldsMore(kind);
        var recreation = mayRecreate ? $", or run {record.Key.Advice("repair", "--from", context.Site, "--recreate")}" : "";
        return new(MendState.Unmended, $"{shortfall.Reason}. Write the resource again with a client{recreation}");
    }

    // Null when the site is known to be wrong.
    private MendResult? WhyNot(Judgement judgement, ReplicantRecord record, string site)
    {
        if (judgement.IsPostponed) return new(MendState.Postponed, "the resource is being changed, or its service does not respond");
        if (judgement.Finding is { HasCulprit: false } open)
            return new(
                MendState.Unmended,
                $"the resource {open.Describe()}. Name the right site: {record.Key.Advice("repair", "--from", "SITE")}");
        if (judgement.Finding?.IsWrong(site) == true)
            return judgement.Right.IsEmpty ? new(MendState.Postponed, "no site with a right replica responds") : null;
        if (judgement.Compared.Contains(site) && judgement.Compared.Length > 1) return new(MendState.Right);
        if (context.ResourceOf(record) is { ExpiresIf.IsEmpty: false } || record.IsUnconfirmedAt(site)) return new(MendState.Right);
        if (judgement.Unheard.Contains(site)) return new(MendState.Postponed, $"{site} is catching up, or its service does not respond");
        return context.IsUp(site) && record.LocalIds.Keys.Any(other => other != site && context.IsUp(other))
            ? new(MendState.Unmended, "the agents cannot read the resource: "
                + "check that each site has a valid CHEOPS_SERVICE_CREDENTIAL, and a profile for its kind")
            : new(MendState.Postponed, "the replicant's other sites are down");
    }

    private string? WhyNotAutomatic(ISiteGroup group, ReplicantRecord record, string site) =>
        !group.RemainingSites.Contains(site) ? $"{site} was removed from its group"
        : !group.BacklogOf(record.Key).Failed.IsEmpty || index.Skipped.Has(record, site) || group.HasValueSkippedAt(record.Key, site)
            ? "an operation on the replicant has failed, or was skipped"
        : null;

    // Null for all fields. What a service makes for itself differs in a copy too, and must not fail it.
    private uint[]? FieldsFor(Verdict? verdict, ReplicantRecord record, bool isMissing)
    {
        var namesAllFields = context.ResourceOf(record) is { Traits.RecordsWriters: true } or { Copy.Fields.IsEmpty: false };
        if (verdict is null || (isMissing && namesAllFields) || verdict.Paths.Any(FieldPointer.IsOpaque)) return null;
        uint[] names = [.. isMissing ? verdict.SharedNames
            : verdict.SharedPaths.Select(WrittenFor).Distinct().Select(FieldNames.Of)];
        return names.Length <= NamedFieldsMax ? names : null;

        // Where additions have no names of their own, only the whole list ends them.
        string WrittenFor(string path) => !namesAllFields && path.EndsWith(FieldPointer.Order, StringComparison.Ordinal)
            ? FieldPointer.Parent(path)
            : LooseValues.WholeOf(path);
    }

    private async Task<MendResult> ConcludeAsync(ReplicantRecord record, string site, Finding found, string[] own)
    {
        if (own.Length > 0 && !found.Missing.IsEmpty && await HasOwnValues(record, site)) own = [];
        var after = await judge.JudgeSettledAsync(record.Key);
        if (after is { IsPostponed: false, Finding: { } left } && left.Sites.Contains(site))
            return new(
                MendState.Unmended, $"the resource still {left.Describe()}. A repair cannot fix the difference: "
                    + "write the resource again with a client");
        var isCopied = !found.Missing.IsEmpty;
        if (Uncopied(record, site, isCopied, own) is { } uncopied)
            return new(MendState.Incomplete, $"the replica was copied without {uncopied}");
        if (after.IsPostponed)
            return new(MendState.Postponed, "the replica was written, but cannot be compared now: run the command again");
        var runs = context.ResourceOf(record) is { SucceededIf.IsEmpty: false } ? ", and runs again there" : "";
        return new(MendState.Mended, isCopied ? $"the replica was missing{runs}" : $"the replica was wrong in {found.Fields}");
    }

    // What a repaired replica lacks although it is equal; null for nothing.
    private string? Uncopied(ReplicantRecord record, string site, bool isCopied, string[] own)
    {
        var note = index.Notes.Of(record);
        if (note.Has(NoteMarks.WithHeaders)) return "the headers that a client wrote with it, such as its metadata: upload it again";
        if (!isCopied) return note.Has(NoteMarks.AsWritten) ? "the spacing of its JSON, so its checksum may differ: upload it again" : null;
        return context.ResourceOf(record) is { Copy.HoldsData: true } ? "the data that it holds"
            : own.Length > 0 ? $"that site's own {string.Join(", ", own)}: set the values again, with only({site})"
            : note.Has(NoteMarks.WriteOnly) ? "its password or secret, which no read shows: set the secret again"
            : null;
    }
}

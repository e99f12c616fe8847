using System.Collections.Immutable;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.State;

/// <summary>
/// An operation that is open in a group. Each change replaces its immutable <see cref="View"/>, so code outside the group's lock can keep
/// a view without copying it. The request itself stays in the log.
/// </summary>
public sealed class OperationState
{
    private List<string>? _retriedAt;

    internal OperationState(Operation operation, long index, string decider, ImmutableArray<string> sites) =>
        View = new OperationView(operation, index, decider, sites);

    /// <summary>The operation's progress now.</summary>
    public OperationView View { get; private set; }

    /// <inheritdoc cref="OperationView.Id"/>
    public OperationId Id => View.Id;

    /// <summary>The name of a create's queue until the create has a meta-id. It begins with NUL, as no meta-id does.</summary>
    public string OwnQueue => field ??= $"\0{Id}";

    /// <summary>The index of the operation's entry in the group's log.</summary>
    public long Index => View.Position;

    /// <inheritdoc cref="OperationView.Kind"/>
    public OperationKind Kind => View.Kind;

    /// <inheritdoc cref="OperationView.Sites"/>
    public ImmutableArray<string> Sites => View.Sites;

    /// <inheritdoc cref="OperationView.Steps"/>
    public ImmutableArray<SiteStep> Steps => View.Steps;

    /// <inheritdoc cref="OperationView.IsRefused"/>
    public bool IsRefused => View.IsRefused;

    /// <inheritdoc cref="OperationView.IsFinished"/>
    public bool IsFinished => View.IsFinished;

    /// <inheritdoc cref="OperationView.IsDiverged"/>
    public bool IsDiverged => View.IsDiverged;

    /// <inheritdoc cref="OperationView.Key"/>
    public ReplicantKey Key
    {
        get => View.Key;
        internal set => View = View with { Key = value };
    }

    /// <inheritdoc cref="OperationView.Makes"/>
    public OperationId Makes
    {
        get => View.Makes;
        internal set => View = View with { Makes = value };
    }

    /// <inheritdoc cref="OperationView.Decider"/>
    public string Decider
    {
        get => View.Decider;
        internal set => View = View with { Decider = value, IsTakenOver = IsTakenOver(value, Claim) };
    }

    /// <summary>The index of the entry that made <see cref="Decider"/> the deciding site; 0 for the proposal itself.</summary>
    public long Claim
    {
        get;
        internal set => (field, View) = (value, View with { IsTakenOver = IsTakenOver(Decider, value) });
    }

    /// <inheritdoc cref="OperationView.Decision"/>
    public Decision? Decision
    {
        get => View.Decision;
        internal set
        {
            if (Invariants.AreChecked && Decision is not null)
                throw new InvariantException($"operation {Id} is decided a second time: {Decision}, then {value}");
            View = View with { Decision = value };
        }
    }

    /// <summary>Whether it is an accepted create of the replicant at its path, or of a replica of that.</summary>
    internal bool IsAcceptedCreate =>
        View is { Kind: OperationKind.Create, Decision: Proto.Operations.Decision.Accepted, IsInOtherTenant: false };

    /// <summary>Whether it is a copy for other sites, which has found a replica at a site and asks nothing of it.</summary>
    internal bool IsCopyFrom(string site) => Makes != Id && StepAt(site) == SiteStep.Applied && ResultAt(site) is null;

    /// <summary>What later creates of its name have made that have finished while it stayed open, since it had failed at a site.</summary>
    internal ImmutableArray<OperationId> OutlivedBy { get; set; } = [];

    /// <summary>The operation's number among those that one entry brings; 0 for the first.</summary>
    internal int Part { get; set; }

    /// <summary>The operation's place in the group's order.</summary>
    internal (long Index, int Part) Place => (Index, Part);

    /// <inheritdoc cref="OperationView.StepAt"/>
    public SiteStep StepAt(string site) => View.StepAt(site);

    /// <inheritdoc cref="OperationView.IsOpenAt"/>
    public bool IsOpenAt(string site) => View.IsOpenAt(site);

    /// <inheritdoc cref="OperationView.ResultAt"/>
    public ServiceResult? ResultAt(string site) => View.ResultAt(site);

    internal void Set(string site, SiteStep step, ServiceResult? result)
    {
        if (Invariants.AreChecked && Sites.Contains(site)
            && StepAt(site) is SiteStep.Applied or SiteStep.Skipped or SiteStep.Removed && step != StepAt(site))
        {
            throw new InvariantException(
                $"operation {Id} is {OperationView.NameOf(StepAt(site))} at {site}, and goes back to {OperationView.NameOf(step)}");
        }

        View = View.With(site, step, result);
    }

    /// <summary>Notes what this site has heard ahead of the log. No transition depends on it.</summary>
    internal void NoteReported(string site)
    {
        if (View.IsLeftAt(site)) View = View with { Reported = View.Reported.Add(site) };
    }

    internal void SetAll(SiteStep step) => SetEach(_ => step);

    /// <summary>Whether a site's step has failed, or was in doubt, before a retry. No snapshot has that.</summary>
    internal bool IsRetriedAt(string site) => _retriedAt?.Contains(site) == true;

    internal void NoteRetry(string site) => (_retriedAt ??= []).Add(site);

    // A replaced deciding site may have executed the operation, so a refusal stays open until that site has reported.
    internal void SetRefused() => SetEach(static step => step == SiteStep.Replaced ? SiteStep.Pending : SiteStep.Skipped);

    // A replaced deciding site reports too, so that it begins no later operation while its request is in flight.
    internal void SetGivenUp() => SetEach(static step => step switch
    {
        SiteStep.InDoubt => SiteStep.Failed,
        SiteStep.Replaced => SiteStep.Pending,
        SiteStep.Pending => SiteStep.Skipped,
        _ => step,
    });

    internal void SetAccepted()
    {
        if (Steps.Contains(SiteStep.Replaced)) SetEach(static step => step == SiteStep.Replaced ? SiteStep.Pending : step);
    }

    private void SetEach(Func<SiteStep, SiteStep> next) => View = View with { Steps = ImmutableArray.CreateRange(Steps, next) };

    private bool IsTakenOver(string decider, long claim) => claim > 0 && decider != (Sites.Contains(View.Origin) ? View.Origin : Sites[0]);

    /// <summary>The state as a snapshot stores it.</summary>
    /// <param name="hasExcerpts">False when they are sealed apart (<see cref="ExportExcerpts"/>).</param>
    internal ReadOnlyMemory<byte> Export(bool hasExcerpts = true)
    {
        var writer = new EntryWriter().Number(Index).Small(Part).Id(Makes).Text(Decider).Number(Claim);
        writer.Byte((byte)(Decision ?? 0)).Text(Key.MetaId).Small(Sites.Length);
        for (var i = 0; i < Sites.Length; i++)
        {
            var result = View.Results[i];
            writer.Text(Sites[i]).Byte((byte)Steps[i]).Byte(result is null ? (byte)0 : (byte)1);
            writer.Small(result?.Status ?? 0).Text(result?.LocalId ?? "").Text(hasExcerpts ? result?.Excerpt ?? "" : "");
        }

        return writer.Written;
    }

    /// <summary>The excerpts of the sites' responses, and what the deciding site hands on; empty when there is nothing.</summary>
    internal ReadOnlyMemory<byte> ExportExcerpts()
    {
        var generated = ResultAt(Decider)?.Generated ?? "";
        if (generated.Length == 0 && View.Results.All(static result => result is not { Excerpt.Length: > 0 })) return default;
        var writer = new EntryWriter().Texts([.. View.Results.Select(static result => result?.Excerpt ?? "")]);
        return (generated.Length > 0 ? writer.Text(generated) : writer).Written;
    }

    /// <summary>Takes what <see cref="ExportExcerpts"/> wrote.</summary>
    internal void ImportExcerpts(ReadOnlyMemory<byte> bytes)
    {
        var reader = new EntryReader(bytes);
        var excerpts = reader.Texts(Bounds.GroupSitesMax, Bounds.ResponseExcerptSizeMax);
        var generated = reader.IsWhole ? "" : reader.Text(Bounds.IdentitySizeMax);
        foreach (var (site, excerpt) in Sites.Zip(excerpts))
        {
            if (ResultAt(site) is { } result)
                Set(site, StepAt(site), result with { Excerpt = excerpt, Generated = site == Decider ? generated : "" });
        }
    }

    /// <summary>Reads what <see cref="Export"/> wrote; null when it is malformed.</summary>
    internal static OperationState? Import(ref EntryReader reader, Operation operation, ImmutableArray<string> sites)
    {
        var (index, part, makes) = (reader.Number(), reader.Small(), reader.Id());
        var state = new OperationState(operation, index, reader.Text(Bounds.SiteNameLengthMax), sites) { Part = part, Makes = makes };
        state.Claim = reader.Number();
        var decision = (Decision)reader.Byte();
        if (decision != 0 && !Enum.IsDefined(decision)) return null;
        if (decision != 0) state.Decision = decision;
        state.Key = operation.Replicant with { MetaId = reader.Text(Bounds.LocalIdSizeMax) };

        var count = reader.Count(Bounds.GroupSitesMax);
        for (var i = 0; i < count; i++)
        {
            var (site, step, hasResult) = (reader.Text(Bounds.SiteNameLengthMax), (SiteStep)reader.Byte(), reader.Byte() != 0);
            var result = new ServiceResult(reader.Small(), reader.Text(Bounds.LocalIdSizeMax), reader.Text(Bounds.ResponseExcerptSizeMax));
            if (!Enum.IsDefined(step)) return null;
            state.Set(site, step, hasResult ? result : null);
        }

        return reader.Failed ? null : state;
    }
}

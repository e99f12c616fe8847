using System.Collections.Immutable;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>An immutable snapshot of an operation's progress at all its sites. The request itself is in <see cref="Operation"/>.</summary>
public sealed record OperationView
{
    /// <summary>The view of an operation that was just ordered: undecided, and pending at every site.</summary>
    public OperationView(Operation operation, long position, string decider, ImmutableArray<string> sites)
    {
        (Id, Position, Kind, Operator, RetrySafety) = (operation.Id, position, operation.Kind, operation.Operator, operation.RetrySafety);
        (Key, Resource, Method, Target) = (operation.Replicant, operation.Resource, operation.Method, operation.Target);
        (Origin, AtUnixMs, User, UserGroups) = (operation.Origin, operation.AtUnixMs, operation.User, operation.UserGroups);
        (Decider, Sites, Makes, Shares) = (decider, sites, operation.Id, OperationHeaders.SharesOf(operation));
        (BodyHash, After) = (operation.BodyHash.ToArray(), OperationHeaders.AwaitedBy(operation));
        Steps = ImmutableArray.CreateRange(sites, static _ => SiteStep.Pending);
        Results = ImmutableArray.CreateRange(sites, static _ => (ServiceResult?)null);
    }

    /// <inheritdoc cref="Operation.Id"/>
    public OperationId Id { get; }

    /// <summary>The operation's place in its group's order.</summary>
    public long Position { get; }

    /// <inheritdoc cref="Operation.Kind"/>
    public OperationKind Kind { get; }

    /// <inheritdoc cref="Operation.Operator"/>
    public byte Operator { get; }

    /// <inheritdoc cref="Operation.RetrySafety"/>
    public RetrySafety RetrySafety { get; }

    /// <summary>The replicant. Where the service chooses the id, a create has an empty meta-id until it is decided.</summary>
    public ReplicantKey Key { get; init; }

    /// <inheritdoc cref="Operation.Resource"/>
    public string Resource { get; }

    /// <inheritdoc cref="Operation.Method"/>
    public string Method { get; }

    /// <inheritdoc cref="Operation.Target"/>
    public string Target { get; }

    /// <inheritdoc cref="Operation.BodyHash"/>
    public ReadOnlyMemory<byte> BodyHash { get; }

    /// <inheritdoc cref="Operation.Origin"/>
    public string Origin { get; }

    /// <inheritdoc cref="Operation.AtUnixMs"/>
    public long AtUnixMs { get; }

    /// <inheritdoc cref="Operation.User"/>
    public string User { get; }

    /// <inheritdoc cref="Operation.UserGroups"/>
    public ImmutableArray<string> UserGroups { get; }

    /// <summary>The change of the replicant's <see cref="Division"/>; empty when the operation leaves the division alone.</summary>
    public string Shares { get; }

    /// <summary>The runs for which following sites wait (<see cref="AwaitedRun"/>); empty for none.</summary>
    public string After { get; }

    /// <summary>The create of the replicant whose replica this operation makes: its own id, except for a copy.</summary>
    public OperationId Makes { get; init; }

    /// <summary>The deciding site.</summary>
    public string Decider { get; init; }

    /// <summary>Whether <see cref="Decider"/> has replaced a silent site, which may have executed the operation.</summary>
    public bool IsTakenOver { get; init; }

    /// <summary>The decision; null while there is none.</summary>
    public Decision? Decision { get; init; }

    /// <summary>The group's sites.</summary>
    public ImmutableArray<string> Sites { get; }

    /// <summary>The state at each of <see cref="Sites"/>.</summary>
    public ImmutableArray<SiteStep> Steps { get; init; }

    /// <summary>The result at each of <see cref="Sites"/>; null where none is known.</summary>
    public ImmutableArray<ServiceResult?> Results { get; init; }

    /// <summary>The sites known to have executed the operation without a remark, before their reports are committed.</summary>
    public ImmutableArray<string> Reported { get; init; } = [];

    /// <summary>Whether the decision is that no further site executes the operation.</summary>
    public bool IsRefused => Decision is Proto.Operations.Decision.Refused or Proto.Operations.Decision.NotExecuted || IsGivenUp;

    /// <summary>Whether it has made way for a later change. It counts as failed at each site that may have executed it.</summary>
    public bool IsGivenUp => Decision == Proto.Operations.Decision.GivenUp;

    /// <summary>The site that may have executed an operation that is in doubt or was given up.</summary>
    public string DoubtedSite => IsTakenOver && StepAt(Decider) == SiteStep.Skipped ? Origin : Decider;

    /// <summary>Whether it is undecided, and in doubt at its deciding site.</summary>
    public bool IsUndecidable => Decision is null && StepAt(Decider) == SiteStep.InDoubt;

    /// <summary>Whether its origin was removed while it decided the operation, and so has never reported what it has executed.</summary>
    public bool LacksOriginsReport => IsTakenOver && Sites.Contains(Origin) && ResultAt(Origin) is null;

    /// <summary>Whether it is a POST that has shown no id. Without a profile, an action is recorded as such a create.</summary>
    public bool MayBeAction =>
        Kind == OperationKind.Create && (Key.MetaId.Length == 0 || (OperationId.TryParse(Key.MetaId, out var id) && id == Id));

    /// <summary>Whether its path is the item's own, so that a read of the item shows what it has changed.</summary>
    public bool IsOfItem => Target.Split('?')[0].TrimEnd('/').EndsWith($"/{Key.MetaId}", StringComparison.Ordinal);

    /// <summary>Whether it is a create that has made its resource outside the default tenant. Its path names another resource.</summary>
    public bool IsInOtherTenant => Kind == OperationKind.Create && ResultAt(Decider)?.Identity == ServiceResult.OfOtherTenant;

    /// <summary>Whether it brings replicas to one site's content (<see cref="OperationHeaders.IsRepair"/>).</summary>
    public bool IsRepair => this is { Kind: OperationKind.Update, Method: "GET", RetrySafety: RetrySafety.JournalFirst };

    /// <summary>Whether no site has anything left to do.</summary>
    public bool IsFinished => Decision is not null && !Steps.Any(static step => step is SiteStep.Pending or SiteStep.InDoubt);

    /// <summary>Whether some site's service has refused the operation after it was accepted.</summary>
    public bool IsDiverged => Steps.Contains(SiteStep.Failed);

    /// <summary>Whether the operation is no request, and only stands for changes that a site lacks (<see cref="LapseEntry"/>).</summary>
    public bool IsLapse => Kind == OperationKind.Update && Method == "GET" && RetrySafety == RetrySafety.Idempotent;

    /// <summary>The state at a site; a site outside the group has skipped it.</summary>
    public SiteStep StepAt(string site) => Sites.IndexOf(site) is >= 0 and var at ? Steps[at] : SiteStep.Skipped;

    /// <summary>Whether it was given up, and a site's replica may have it all the same.</summary>
    public bool IsUnverifiedAt(string site) => IsGivenUp && StepAt(site) == SiteStep.Failed;

    /// <summary>Whether a site has applied it as a user's request, and has so renewed its baseline.</summary>
    public bool HasRenewedAt(string site) => StepAt(site) == SiteStep.Applied && !IsLapse && Makes == Id;

    /// <summary>Whether later operations on the replicant wait for this one at a site.</summary>
    public bool IsOpenAt(string site) => StepAt(site) is SiteStep.Pending or SiteStep.InDoubt or SiteStep.Replaced;

    /// <summary>Whether a site's service may still lack the operation.</summary>
    public bool IsLeftAt(string site) => IsOpenAt(site) && !Reported.Contains(site);

    /// <summary>The view for a client, in which <see cref="Reported"/> counts as applied. The index does not know that yet.</summary>
    public OperationView AsReported()
    {
        var view = this;
        foreach (var site in Reported)
        {
            if (Decision == Proto.Operations.Decision.Accepted && StepAt(site) == SiteStep.Pending)
                view = view.With(site, SiteStep.Applied, null);
        }

        return view;
    }

    /// <summary>The result at a site; null when none is known.</summary>
    public ServiceResult? ResultAt(string site) => Sites.IndexOf(site) is >= 0 and var at ? Results[at] : null;

    /// <summary>The view with a new state at one of its sites.</summary>
    public OperationView With(string site, SiteStep step, ServiceResult? result) => Sites.IndexOf(site) is >= 0 and var at
        ? this with { Steps = Steps.SetItem(at, step), Results = Results.SetItem(at, result) }
        : this;

    /// <summary>The value of the header <c>Cheops-Replicas</c>: <c>Site1=applied; Site2=pending</c>.</summary>
    public string Describe() =>
        string.Join("; ", Sites.Select((site, at) => $"{site}={(IsGivenUp ? NameAt(site) : WordFor(site, Steps[at], Results[at]))}"));

    /// <summary>The public word for the state at a site.</summary>
    public string NameAt(string site) => IsUnverifiedAt(site) ? "unverified" : NameOf(StepAt(site));

    /// <summary>The public word for a state.</summary>
    public static string NameOf(SiteStep step) => step switch
    {
        SiteStep.Applied => "applied",
        SiteStep.Failed => "failed",
        SiteStep.Skipped => "skipped",
        SiteStep.InDoubt => "in-doubt",
        SiteStep.Removed => "removed",
        _ => "pending",
    };

    private string WordFor(string site, SiteStep step, ServiceResult? result) =>
        Decision is Proto.Operations.Decision.Moved ? "moved"
        : step == SiteStep.Applied && EffectRemarks.IsDifference(result) ? "differs"
        : step == SiteStep.Failed && ResponseRemarks.BlamesDecider(result) ? "differs"
        : site == Decider && Results.Any(ResponseRemarks.BlamesDecider) ? NameOf(SiteStep.Failed)
        : IsRefused && step is not (SiteStep.Pending or SiteStep.InDoubt or SiteStep.Applied) ? "refused"
        : NameOf(step);
}

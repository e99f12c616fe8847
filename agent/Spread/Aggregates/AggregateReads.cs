using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Planning;
using Cheops.Agent.Requests;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Spread.Aggregates;

/// <summary>What a client's read needs to show replicants as aggregates, since its scope names their sites.</summary>
/// <param name="replicants">Knows how far the sites are.</param>
/// <param name="scope">The sites of the scope.</param>
/// <param name="held">The paths that each list has shown as held of late, for all requests; null for a read of one resource.</param>
internal sealed class AggregateReads(
    string site, IReplicants replicants, ImmutableArray<string> scope, ExpiringMap<string, HashSet<string>>? held = null)
{
    /// <summary>Whether no change was under way when the request began. Each site's list then has its latest state.</summary>
    public bool WasQuiet { get; init; }

    /// <summary>Whether the client selects one name and acts on what it finds, as one does that waits for a deletion.</summary>
    public bool FollowsName { get; init; }

    /// <summary>Whether the scope names this site.</summary>
    public bool NamesHere => scope.Contains(site);

    /// <summary>How a replicant is divided; null when it is not.</summary>
    public static Division? DivisionOf(Replicant? replicant) =>
        replicant is { Operator: ReplicationOperator.Divided, Record.Shares: var shares } ? Division.Parse(shares) : null;

    /// <summary>Begins a look at a replicant; null for anything else. May read the disk.</summary>
    /// <param name="path">The resource's path.</param>
    /// <param name="known">What this site's index has at that path.</param>
    /// <param name="reads">Null without a scope: only what is divided is an aggregate then.</param>
    /// <param name="told">The replicant's sites as another site has told them; null when none has.</param>
    public static Aggregate? Find(
        in PlannedRequest request, byte[] path, Replicant? known, IReplicantIndex index, AggregateReads? reads,
        IEnumerable<string>? told = null)
    {
        var division = DivisionOf(known);
        if (reads is not null) return reads.Find(request, path, known, division, told);
        return division is null ? null : new Aggregate(request.Profile, path, division.Sites)
        {
            Division = division,
            IsKnown = true,
            IsUnderWay = index.IsUnderWay(request.Service, path),
        };
    }

    /// <summary>How far the sites of a replicant are, as <c>Cheops-Replicas</c> says it.</summary>
    public string Describe(Replicant replicant) => replicants.Describe(replicant) + replicants.DescribeRefusals(replicant);

    /// <summary>The sites whose own resources are left out for a client that follows the name of a deleted replicant.</summary>
    public string[] SitesOutliving(string service, byte[] path) => replicants.SitesOutliving(service, path);

    /// <summary>Notes that a list or a watch has shown a resource as held. The watch that goes on from there looks at it again.</summary>
    public void NoteHeld(string list, byte[] path)
    {
        if (held is null) return;
        lock (held)
        {
            var paths = held.Find(list) is { Count: < Bounds.HeldAggregatesMax } some ? some : [];
            paths.Add(Encoding.ASCII.GetString(path));
            held.Set(list, paths);
        }
    }

    /// <summary>The paths that a list has shown as held of late.</summary>
    public string[] HeldIn(string list)
    {
        if (held is null) return [];
        lock (held) return [.. held.Find(list) ?? []];
    }

    /// <summary>Keeps warnings for the watch that goes on from one that has ended.</summary>
    public void KeepWarnings(string watch, IEnumerable<string> warnings)
    {
        if (held is null) return;
        lock (held) held.Set(watch, [.. warnings]);
    }

    /// <summary>Takes what <see cref="KeepWarnings"/> has kept.</summary>
    public string[] TakeWarnings(string watch)
    {
        if (held is null) return [];
        lock (held) return held.Find(watch) is { } kept && held.Remove(watch) ? [.. kept.Order(StringComparer.Ordinal)] : [];
    }

    private Aggregate? Find(in PlannedRequest request, byte[] path, Replicant? known, Division? division, IEnumerable<string>? told)
    {
        var replicant = known ?? replicants.FindDeleted(request.Service, path);
        var states = known is null ? ReplicaStates.None : ReplicaStates.Parse(Describe(known));
        var sites = division?.Sites ?? InScope(replicant?.Sites ?? told ?? [], states);
        if (division is null && sites.Length < (replicant is null ? 1 : 2)) return null;
        var aggregate = new Aggregate(request.Profile, path, sites)
        {
            Division = division,
            Shown = known is null ? null : RunListenerFor(request, path, known),
            GoesOnWithoutAbsent = request.Mode == ScopeMode.Deep,
            Executing = replicant is null ? scope : sites,
            IsKnown = known is not null,
            IsEnding = known is null ? replicant is not null : known.Record is { IsTerminating: true },
            Identity = sites.Contains(site) ? IdentityHere(replicant) : "",
        };
        aggregate.Note(states);
        return aggregate;
    }

    private ImmutableArray<string> InScope(IEnumerable<string> sites, ReplicaStates states) =>
        [.. sites.Where(one => scope.Contains(one) && !states.Is(one, ReportedState.Removed))];

    private string IdentityHere(Replicant? replicant) =>
        replicant?.Record?.Identities.GetValueOrDefault(site) is { } own and not ResourceIdentity.ByName && !IdentityDigests.AreIn(own)
            ? own
            : "";

    // Replication remembers what a user was shown of a run, such as a Job.
    private Action<ShownAggregate>? RunListenerFor(in PlannedRequest request, byte[] path, Replicant known)
    {
        if (request.Profile.Paths.Match(path).Resource is not { Runs: true }) return null;
        var user = request.User?.Name;
        return shown => replicants.NoteShown(known, user, shown);
    }
}

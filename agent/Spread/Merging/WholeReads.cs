using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Planning;
using Cheops.Agent.Requests;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Spread.Merging;

/// <summary>What a client's read needs to show replicants as wholes, since its scope names their sites.</summary>
/// <param name="site">This site.</param>
/// <param name="replicants">Knows how far the sites are.</param>
/// <param name="scope">The sites of the scope.</param>
/// <param name="held">The paths that each list has shown as held of late, for all requests; null for a read of one resource.</param>
internal sealed class WholeReads(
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
    /// <param name="request">The request.</param>
    /// <param name="path">The resource's path.</param>
    /// <param name="known">What this site's index has at that path.</param>
    /// <param name="index">The index.</param>
    /// <param name="reads">Null without a scope: only what is divided is a whole then.</param>
    /// <param name="told">The replicant's sites as another site has told them; null when none has.</param>
    public static Whole? Find(
        in PlannedRequest request, byte[] path, Replicant? known, IReplicantIndex index, WholeReads? reads,
        IEnumerable<string>? told = null)
    {
        var division = DivisionOf(known);
        if (reads is not null) return reads.Find(request, path, known, division, told);
        return division is null ? null : new Whole(request.Profile, path, division.Sites)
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
            var paths = held.Find(list) is { Count: < Bounds.HeldWholesMax } some ? some : [];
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

    private Whole? Find(in PlannedRequest request, byte[] path, Replicant? known, Division? division, IEnumerable<string>? told)
    {
        var replicant = known ?? replicants.FindDeleted(request.Service, path);
        var states = known is null ? "" : Describe(known);
        var sites = division?.Sites ?? [.. (replicant?.Sites ?? told ?? []).Where(
            one => scope.Contains(one) && !$"; {states}".Contains($"; {one}=removed", StringComparison.Ordinal))];
        if (division is null && sites.Length < (replicant is null ? 1 : 2)) return null;
        var own = replicant?.Record?.Identities.GetValueOrDefault(site);
        var whole = new Whole(request.Profile, path, sites)
        {
            Division = division,
            Shown = known is not null && request.User is { Name: var user } && request.Profile.Paths.Match(path).Resource is { Runs: true }
                ? (body, isHeld, hasFailed) => replicants.NoteShown(known, user, body, isHeld, hasFailed)
                : null,
            GoesOnWithoutAbsent = request.Mode == ScopeMode.Deep,
            Executing = replicant is null ? scope : sites,
            IsKnown = known is not null,
            IsEnding = known is null ? replicant is not null : known.Record is { IsTerminating: true },
            Identity = sites.Contains(site) && own is not (null or ResourceIdentity.ByName) ? own : "",
        };
        whole.Note(states);
        return whole;
    }
}

using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Consensus.Groups;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus;

/// <summary>
/// Gives a pair of sites a witness when a third site is up: a pair that was founded without one, or whose witness was removed or has long
/// been silent. It handles a few groups at a time, since each may have to be woken.
/// </summary>
/// <remarks>
/// Candidates that do not read the entries that the two write are passed over. The group does not fall asleep before its new witness has
/// all.
/// </remarks>
internal sealed class WitnessSearch
{
    /// <summary>Heartbeats between two scans for pairs of sites that lack a witness.</summary>
    private const int WitnessTicks = 5;

    /// <summary>How long a witness may be silent before another site takes its place, if there is one, in milliseconds.</summary>
    private const int WitnessSilentMaxMs = 600_000;

    private readonly GroupRunnerParts _parts;
    private readonly WorkQueue<GroupId> _queue;

    // Removed witnesses that have been away or unfit since. They may come back as new ones.
    private readonly HashSet<(GroupId Group, string Site)> _departed = [];
    private int _ticks;

    public WitnessSearch(GroupRunnerParts parts) => (_parts, _queue) = (parts, parts.Shared.Context.NewQueue<GroupId>(AddWitnessAsync));

    public void Tick()
    {
        if (++_ticks % WitnessTicks != 0) return;
        _queue.Sync(_parts.Groups.Where(LacksWitness).Select(runner => runner.Founding.Id));
        _queue.Tick(Bounds.WitnessesAtOnceMax);
    }

    private bool LacksWitness(GroupRunner runner) =>
        runner.Founding.Sites is { Length: 2 } sites && sites.Contains(_parts.Site)
        && (runner.Group!.Witness is not { } witness
            || _parts.Shared.Silent.IsSilent(witness, TimeSpan.FromMilliseconds(WitnessSilentMaxMs)));

    private async Task<WorkResult> AddWitnessAsync(GroupId id)
    {
        if (CandidatesFor(_parts.Groups.Find(id)!) is not { IsEmpty: false } candidates) return WorkResult.Poll;
        if (await _parts.Groups.Host.Result.AddWitnessAsync(id, candidates, _parts.Closing) is not { } witness) return WorkResult.Poll;
        _departed.Remove((id, witness));
        return WorkResult.Done;
    }

    private ImmutableArray<string> CandidatesFor(GroupRunner runner)
    {
        var (founding, removed, shared) = (runner.Founding, runner.Group!.Removed, _parts.Shared);
        var mesh = shared.Context.Mesh;
        foreach (var site in removed.Where(site => shared.Silent.IsSilent(site) || !mesh.MayWitness(site, founding.Sites)))
            _departed.Add((founding.Id, site));
        var version = GroupReplicas.EntryVersionOf(founding, _parts);
        return
        [
            .. from site in mesh.Sites.WitnessesFor(founding.Sites)
               where site.IsUpAndWritable && shared.EntryVersionOf(site.Name) >= version
               where mesh.MayWitness(site.Name, founding.Sites)
               where !removed.Contains(site.Name) || _departed.Contains((founding.Id, site.Name))
               select site.Name,
        ];
    }
}

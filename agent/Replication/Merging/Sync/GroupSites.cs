using System.Collections.Immutable;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Sync;

/// <summary>The sites by which a call between agents names a group of <c>&amp;~</c>.</summary>
internal static class GroupSites
{
    /// <summary>Fails the reader unless they are distinct and sorted, so that one set of sites is one group.</summary>
    public static ImmutableArray<string> Read(ref EntryReader reader)
    {
        var sites = StoreFrames.ReadSites(ref reader);
        reader.Require(sites.SequenceEqual(sites.Distinct().Order(StringComparer.Ordinal)));
        return sites;
    }

    /// <summary>Refuses a call unless both of its ends are among them.</summary>
    public static AgentResponse? Require(CallingSite caller, ImmutableArray<string> sites) =>
        sites.Contains(caller.Site) && sites.Contains(caller.Here) ? null : AgentResponse.Text(403, "the group belongs to other sites");
}

using Cheops.Agent.Replication;
using Cheops.Agent.Replication.Consensus;
using Cheops.Agent.Replication.Consensus.Groups;
using Cheops.Agent.Replication.Consensus.Moves;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>What tests reach for behind the protocol's seam, at sites that run Raft.</summary>
internal static class RaftInternals
{
    extension(SiteReplication replication)
    {
        public ReplicaGroups Groups => ((RaftProtocol)replication.Protocol).Runners;

        public Mover Mover => ((RaftProtocol)replication.Protocol).Mover;
    }
}

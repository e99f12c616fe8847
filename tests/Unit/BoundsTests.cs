using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Reads;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Raft;
using Cheops.Store.Table;
using Cheops.Tests.Unit.Architecture;

namespace Cheops.Tests.Unit;

public sealed class BoundsTests
{
    [Fact]
    public void Bounds_relate_as_the_code_expects()
    {
        Assert.True(Bounds.TargetSizeMax < Bounds.HeadSizeMax, "a target fits into a head");
        Assert.True(Bounds.ScopeLengthMax < Bounds.TargetSizeMax, "a scope fits into a path prefix");
        Assert.True(2 * Bounds.ScopeLengthMax < MessageHead.HeadAddedSizeMax, "a scope and more fit into what an agent adds to a head");
        Assert.True(
            Bounds.TableKeySizeMax + Bounds.TableValueSizeMax < (1 << ReplicantTableOptions.TablePageSizeBits) - 4096,
            "a record of the table fits on a page");
        Assert.True(
            Bounds.PermitWaitMaxMs + 10_000 < Bounds.OperationWaitMaxMs,
            "that an operation had no turn is recorded while its client waits");
        Assert.True(
            Bounds.AppliedManyMax * (Bounds.LocalIdSizeMax + 64) < Bounds.GroupEntrySizeMax,
            "what is told of together fits into an entry");
        Assert.True(5 + (SiteGroups.GroupCountMax * 28) <= Bounds.TableMarkSizeMax, "the mark of a checkpoint names every group");
        Assert.True(
            2 * ReplicantSearch.NameSearchTimeMaxMs < Bounds.ApiTimeMaxMs,
            "a command is still there when a search for a name was given up");
        Assert.True(Timeouts.RemoteTimeMaxMs < RemoteReplicantLocator.RemoteCacheKeepMs, "what sites are still asked of is not forgotten");
    }

    // What a regular expression takes on a client's input has no bound.
    [Fact]
    public void NoCodeOfOursHasRegularExpressions()
    {
        var used = Product.Assemblies.SelectMany(part => part.GetReferencedAssemblies());
        Assert.DoesNotContain(used, name => name.Name == "System.Text.RegularExpressions");
    }
}

using Cheops.Agent.Mesh;
using Cheops.Agent.Mesh.Protocol;

namespace Cheops.Tests.Unit.Mesh;

/// <summary>Two agents with one name on the same link, as nats-server 2.10 and later connect them.</summary>
public sealed class CopiedSiteTests
{
    [Fact]
    public void A_copy_that_starts_beside_a_quiet_link_is_told_within_seconds()
    {
        var receivers = new List<Action<LinkLane, ReadOnlyMemory<byte>>>();
        var mesh = new SimulatedMesh(1, "Site1", "Site2") { Carry = (site, link) => site == "Site2" ? new Shared(link, receivers) : link };
        mesh.Simulator.Run(async () =>
        {
            await mesh.TwoUpAsync();
            await mesh.Simulator.Wait(TimeSpan.FromSeconds(10));
            var (first, copy) = (mesh["Site2"], mesh.Start("Site2"));
            await mesh.Simulator.Wait(TimeSpan.FromSeconds(10));

            Assert.Contains("stays linked with this one", first.Sites.First(site => site.IsSelf).Reason, StringComparison.Ordinal);
            Assert.Contains("which came first", copy.Sites.First(site => site.IsSelf).Reason, StringComparison.Ordinal);
            Assert.True(mesh.Status("Site1", "Site2") is { State: SiteState.Up, IsDuplicated: true });
        });
    }

    private sealed class Shared(ILinkTransport link, List<Action<LinkLane, ReadOnlyMemory<byte>>> receivers) : ILinkTransport
    {
        public void Start(Action<LinkLane, ReadOnlyMemory<byte>> receive, Action<ulong> undeliverable)
        {
            receivers.Add(receive);
            link.Start((lane, message) => receivers.ForEach(one => one(lane, message)), undeliverable);
        }

        public ValueTask SendAsync(LinkLane lane, ReadOnlyMemory<byte> message, ulong token, CancellationToken cancellation) =>
            link.SendAsync(lane, message, token, cancellation);
    }
}

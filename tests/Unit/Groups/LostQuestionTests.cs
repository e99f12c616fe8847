using Cheops.Raft;
using Cheops.Raft.Protocol;

namespace Cheops.Tests.Unit.Groups;

/// <summary>A large question may wait a minute for a slow line. A link that has lost it ends that wait.</summary>
[InSimulatedTime]
public sealed class LostQuestionTests
{
    // From seed 830129 at db3b48668: a cut of 2 s took an append of 91 kB, and the restored follower got no entry for 23 s.
    [Fact]
    public async Task A_drop_of_the_link_ends_the_large_questions_that_were_in_flight_and_no_others()
    {
        var transport = new SilentTransport();
        using var post = new GroupPost(transport, SimulatedTime.NewClock(), seed: 1);
        var (large, small, ofOther) = (Ask("Site2", 91_000), Ask("Site2", 100), Ask("Site3", 91_000));
        post.OnPeerChanged("Site2");
        await SimulatedTime.IdleAsync();
        Assert.False(large.IsCompleted);

        transport.Drops++;
        var later = Ask("Site2", 91_000);
        post.OnPeerChanged("Site2");
        await Assert.ThrowsAsync<TimeoutException>(() => large);
        await SimulatedTime.IdleAsync();
        Assert.DoesNotContain([small, ofOther, later], static one => one.IsCompleted);

        Task Ask(string site, int size) =>
            post.AskAsync(site, new GroupFrame { Kind = GroupFrameKind.Append }, new byte[size], TimeSpan.FromSeconds(1));
    }

    private sealed class SilentTransport : IGroupTransport
    {
        public long Drops { get; set; }

        public string Site => "Site1";

        public string Incarnation => "one";

        public GroupMessageHandler? Handler { get; set; }

        public Action<string>? PeerChanged { get; set; }

        public GroupPeer? Peer(string site) => new(true, "other", null) { Drops = Drops };

        public ValueTask SendAsync(string site, ReadOnlyMemory<byte> message, TimeSpan timeToLive) => ValueTask.CompletedTask;
    }
}

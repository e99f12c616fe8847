using System.Net;
using System.Text;
using Cheops.Agent.Support;
using CsCheck;

namespace Cheops.Tests.Unit.Collaboration;

public sealed class SocketTableTests
{
    private static readonly byte[] Table = Encoding.ASCII.GetBytes("""
          sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
           0: 0101007F:2379 00000000:0000 0A 00000000:00000000 00:00000000 00000000  1000        0 4001 1 0000000000000000 100 0 0 10 0
           1: 00000000:1F90 00000000:0000 0A 00000000:00000000 00:00000000 00000000    33        0 4002 1 0000000000000000 100 0 0 10 0
           2: 0100007F:CAFE 0101007F:2379 01 00000000:00000000 00:00000000 00000000    33        0 4003 1 0000000000000000 20 4 30 10 -1
           3: 0101007F:2379 0100007F:CAFE 01 00000000:00000000 00:00000000 00000000  1000        0 4004 1 0000000000000000 20 4 30 10 -1
           4: 0100007F:CAFF 0101007F:2379 06 00000000:00000000 03:00000D3C 00000000     0        0 0 3 0000000000000000
           5: 0100007F:CB00 0101007F:1F90 06 00000000:00000000 03:00000D3C 00000000     0        0 0 3 0000000000000000
           6: 0100007F:CB00 0201007F:2379 01 00000000:00000000 00:00000000 00000000    44        0 4005 1 0000000000000000 20 4 30 10 -1
           7: 0100007F:CB00 0101007F:2379 01 00000000:00000000 00:00000000 00000000    33        0 4006 1 0000000000000000 20 4 30 10 -1

        """);

    [Theory]
    [InlineData("127.0.0.1:51966", "127.0.1.1:9081", 4003L, 33)]
    [InlineData("127.0.1.1:9081", "127.0.0.1:51966", 4004L, 1000)]
    [InlineData("127.0.0.1:51967", "127.0.1.1:9081", 0L, 0)] // TIME_WAIT: nobody's
    [InlineData("127.0.0.1:51966", "127.0.1.2:9081", 0L, 0)]
    [InlineData("127.0.0.2:51966", "127.0.1.1:9081", 0L, 0)]
    [InlineData("127.0.1.1:9081", "0.0.0.0:0", 4001L, 1000)]
    // One port, for connections of several users to several addresses.
    [InlineData("127.0.0.1:51968", "127.0.1.1:9081", 4006L, 33)]
    [InlineData("127.0.0.1:51968", "127.0.1.2:9081", 4005L, 44)]
    [InlineData("127.0.0.1:51968", "127.0.1.1:8080", 0L, 0)]
    public void FindsTheClientsEnd(string end, string other, long inode, int user) =>
        Assert.Equal(inode == 0 ? null : new SocketEntry(inode, user),
            SocketTable.FindConnected(Table, IPEndPoint.Parse(end), IPEndPoint.Parse(other)));

    [Theory]
    [InlineData("127.0.0.1:51966", "127.0.1.1:9081", 33)]
    [InlineData("127.0.0.1:51966", "127.0.1.1:9082", null)]
    [InlineData("127.0.0.1:51967", "127.0.1.1:9081", null)] // closed: the kernel says 0 for its user, who is not root
    public void FindsAConnectionByBothEnds(string end, string other, int? user) =>
        Assert.Equal(user, SocketTable.FindConnected(Table, IPEndPoint.Parse(end), IPEndPoint.Parse(other))?.UserId);

    [Theory]
    [InlineData("127.0.1.1", 9081, 4001L)]
    [InlineData("127.0.2.1", 9081, 0L)]
    [InlineData("127.0.2.1", 8080, 4002L)] // listens on all addresses
    [InlineData(null, 9081, 4001L)]
    public void FindsWhoListens(string? address, int port, long inode) => Assert.Equal(
        inode == 0 ? [] : [inode],
        SocketTable.FindListening(Table, address is null ? null : IPAddress.Parse(address), port).Select(entry => entry.Inode));

    [Fact]
    public void WritesAddressesAsTheKernelDoes()
    {
        Assert.Equal("0100007F:1F90", Text("127.0.0.1:8080"));
        Assert.Equal("0000000000000000FFFF00000100007F:0001", Text("[::ffff:127.0.0.1]:1"));
        Assert.Equal("00000000000000000000000001000000:FFFF", Text("[::1]:65535"));

        static string Text(string end) => Encoding.ASCII.GetString(SocketTable.TextOf(IPEndPoint.Parse(end)));
    }

    [Fact]
    public void AnyBytesAreReadWithoutHarm() => Gen.Byte.Array[0, 400].Sample(bytes =>
    {
        SocketTable.FindConnected(bytes, new IPEndPoint(IPAddress.Loopback, 80), new IPEndPoint(IPAddress.Loopback, 81));
        _ = SocketTable.FindListening(bytes, null, 80).Count();
    });

    [Fact]
    public void EveryPrefixOfATableIsReadWithoutHarm()
    {
        for (var length = 0; length <= Table.Length; length++)
        {
            var found = SocketTable.FindConnected(
                Table.AsSpan(0, length), IPEndPoint.Parse("127.0.0.1:51966"), IPEndPoint.Parse("127.0.1.1:9081"));
            Assert.True(found is null or { UserId: 33 or 3 });
        }
    }
}

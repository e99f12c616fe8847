using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Cheops.Agent.Transport;
using Microsoft.Win32.SafeHandles;

namespace Cheops.Tests.Integration.Transport;

/// <summary>How an acceptor stops listening.</summary>
public sealed partial class TcpAcceptorTests
{
    private const int DuplicateWithCloseOnExec = 1030;

    // An address of its own, so that no other test is given the port when it is free again.
    private static TcpAcceptor Listen() => TcpAcceptor.Listen(new IPEndPoint(IPAddress.Parse("127.0.0.71"), 0));

    [Fact]
    public async Task Connections_are_refused_although_a_child_process_still_has_the_descriptor()
    {
        using var acceptor = Listen();
        using var inherited = CopyOfDescriptor(acceptor.Address);
        acceptor.Dispose();

        using var client = new TcpClient();
        var refused = await Assert.ThrowsAsync<SocketException>(() => client.ConnectAsync(acceptor.Address));
        Assert.Equal(SocketError.ConnectionRefused, refused.SocketErrorCode);
    }

    [Fact]
    public void The_address_is_free_although_a_child_process_still_has_the_descriptor()
    {
        using var acceptor = Listen();
        using var inherited = CopyOfDescriptor(acceptor.Address);
        acceptor.Dispose();

        using var next = TcpAcceptor.Listen(acceptor.Address);
        Assert.Equal(acceptor.Address, next.Address);
    }

    // The shutdown or the close wakes the waiting accept, whichever is first, and each does so with another error.
    [Fact]
    public async Task An_accept_ends_without_an_error_when_the_acceptor_is_closed()
    {
        for (var round = 0; round < 2000; round++)
        {
            using var acceptor = Listen();
            var waiting = acceptor.AcceptAsync().AsTask();
            acceptor.Dispose();
            Assert.Null(await waiting.WaitAsync(Wait.Max));
            Assert.Null(await acceptor.AcceptAsync());
        }
    }

    // What a child process holds between fork and exec.
    private static SafeFileHandle CopyOfDescriptor(IPEndPoint address)
    {
        var descriptor = Directory.GetFileSystemEntries("/proc/self/fd")
            .Select(path => int.Parse(Path.GetFileName(path), null))
            .Single(one => IsBoundTo(one, address.Serialize()));
        using var original = new SafeFileHandle(descriptor, ownsHandle: false);
        var copy = new SafeFileHandle(Native.FileControl(original, DuplicateWithCloseOnExec, 0), ownsHandle: true);
        Assert.False(copy.IsInvalid);
        return copy;
    }

    private static bool IsBoundTo(int descriptor, SocketAddress address)
    {
        var name = new byte[address.Size];
        var size = name.Length;
        return GetSocketName(descriptor, name, ref size) == 0 && address.Buffer.Span[..address.Size].SequenceEqual(name);
    }

    [LibraryImport("libc", EntryPoint = "getsockname")]
    private static partial int GetSocketName(int descriptor, [Out] byte[] name, ref int size);
}

using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Cheops.Agent.Transport;

namespace Cheops.Tests.Integration.Transport;

/// <summary>What the reactor's sockets promise below the channel.</summary>
public sealed class ReactorSocketTests
{
    [Fact]
    public async Task An_empty_receive_waits_until_something_is_there_and_takes_nothing()
    {
        var (left, right) = await SocketPair.ConnectAsync();
        using (left)
        using (right)
        {
            for (var round = 0; round < 3; round++)
            {
                // On a new connection, and again on one that has been read empty.
                var waiting = right.ReceiveAsync(Memory<byte>.Empty).AsTask();
                Assert.False(waiting.IsCompleted);
                await left.SendAsync("abc"u8.ToArray());
                Assert.Equal(0, await waiting.WaitAsync(Wait.Max));
                var buffer = new byte[10];
                Assert.Equal(3, await right.ReceiveAsync(buffer));
                Assert.Equal("abc"u8.ToArray(), buffer[..3]);
            }
        }
    }

    [Fact]
    public async Task Bytes_pass_from_one_to_another_within_the_system()
    {
        var (sender, from) = await SocketPair.ConnectAsync();
        var (to, receiver) = await SocketPair.ConnectAsync();
        using var all = new Disposing(sender, from, to, receiver);
        var sent = new byte[3_000_000];
        new Random(1).NextBytes(sent);
        var pipe = SystemPipe.Take()!;
        Assert.False(from.TryPassTo(pipe, 1000, out _));

        var sending = Task.Run(async () =>
        {
            await sender.SendAsync(sent);
            await sender.EndSendAsync();
        });
        var passing = Task.Run(async () =>
        {
            while (true)
            {
                if (!from.TryPassTo(pipe, 200_000, out var held)) await from.ReceiveAsync(Memory<byte>.Empty);
                else if (held == 0) return;
                while (held > 0) held -= await to.SendFromAsync(pipe, held);
            }
        });

        var received = new byte[sent.Length];
        for (var at = 0; at < received.Length;)
        {
            // The receiver is the slower one now and then.
            if (at % 7 == 0) await Task.Delay(1);
            at += await receiver.ReceiveAsync(received.AsMemory(at));
        }

        await Task.WhenAll(sending, passing).WaitAsync(Wait.Max);
        Assert.True(received.AsSpan().SequenceEqual(sent));
        pipe.Return(isEmpty: true);
        from.Abort();
        Assert.Throws<IOException>(() => from.TryPassTo(pipe, 1, out _));
        to.Abort();
        await Assert.ThrowsAsync<IOException>(async () => await to.SendFromAsync(pipe, 1));
    }

    private sealed class Disposing(params IDisposable[] all) : IDisposable
    {
        public void Dispose()
        {
            foreach (var one in all) one.Dispose();
        }
    }

    [Fact]
    public async Task What_came_before_it_was_watched_is_received()
    {
        var (left, right) = await SocketPair.RawAsync();
        using var sender = new ReactorSocket(left);
        await sender.SendAsync("early"u8.ToArray());
        await sender.EndSendAsync();
        while (right.Available < 5) await Task.Yield();
        using var receiver = new ReactorSocket(right);
        var buffer = new byte[10];
        Assert.Equal(5, await receiver.ReceiveAsync(buffer).AsTask().WaitAsync(Wait.Max));
        Assert.Equal(0, await receiver.ReceiveAsync(buffer).AsTask().WaitAsync(Wait.Max));
    }

    [Fact]
    public async Task Who_dials_where_nobody_listens_or_no_name_is_known_is_told_so()
    {
        // Bound without listening, so that no other test is given the port.
        using var nobody = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        nobody.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var port = ((IPEndPoint)nobody.LocalEndPoint!).Port;
        var refused = await Assert.ThrowsAsync<IOException>(
            async () => await TcpDialer.ConnectAsync("127.0.0.1", port, CancellationToken.None));
        Assert.Contains("nothing listens there", refused.Message, StringComparison.Ordinal);
        refused = await Assert.ThrowsAsync<IOException>(
            async () => await TcpDialer.ConnectAsync("localhost", port, CancellationToken.None));
        Assert.Contains("nothing listens there", refused.Message, StringComparison.Ordinal);
        var unknown = await Assert.ThrowsAsync<IOException>(
            async () => await TcpDialer.ConnectAsync("no-such-host.invalid", port, CancellationToken.None));
        Assert.Contains("no-such-host.invalid", unknown.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_dial_that_nobody_answers_ends_with_its_time()
    {
        // A backlog of none that is full: the system drops what else asks.
        using var full = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        full.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        full.Listen(0);
        var address = (IPEndPoint)full.LocalEndPoint!;
        using var limit = new CancellationTokenSource();
        var dials = Enumerable.Range(0, 8).Select(_ => ReactorSocket.DialAsync(address, limit.Token).AsTask()).ToArray();
        await Task.WhenAny(dials);
        Assert.Contains(dials, dial => !dial.IsCompleted);
        await limit.CancelAsync();
        foreach (var dial in dials)
        {
            try
            {
                using var answered = await dial.WaitAsync(Wait.Max);
            }
            catch (OperationCanceledException)
            {
                continue;
            }
        }

        Assert.Contains(dials, dial => dial.IsCanceled);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await ReactorSocket.DialAsync(address, limit.Token));
    }

    [Fact]
    public async Task A_dialed_socket_is_watched_by_the_reactor_alone()
    {
        var (left, right) = await SocketPair.ConnectAsync();
        using (left)
        using (right)
        {
            foreach (var socket in (ReactorSocket[])[left, right]) Assert.Equal(1, WatchersOf(socket.Descriptor));
        }
    }

    // How many epoll instances of this process name a descriptor.
    private static int WatchersOf(int descriptor) => Directory.EnumerateFiles("/proc/self/fdinfo")
        .Select(file =>
        {
            try
            {
                return File.ReadAllText(file);
            }
            catch (IOException)
            {
                return "";
            }
        })
        .Count(text => text.Split('\n').Any(line => line.StartsWith("tfd:", StringComparison.Ordinal)
            && line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[1] == $"{descriptor}"));

    [Fact]
    public async Task A_closed_socket_is_let_go_of()
    {
        List<WeakReference> closed = [];
        for (var i = 0; i < 10; i++) closed.AddRange(await OpenAndCloseAsync(byAborting: i % 2 == 0));
        await Until(
            () =>
            {
                GC.Collect();
                return !closed.Exists(one => one.IsAlive);
            },
            "they are collected");
    }

    // Not inlined, so that no local of the caller keeps them.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static async Task<WeakReference[]> OpenAndCloseAsync(bool byAborting)
    {
        var (left, right) = await SocketPair.ConnectAsync();
        var waiting = right.ReceiveAsync(new byte[10]).AsTask();
        foreach (var socket in new[] { left, right })
        {
            if (byAborting) socket.Abort();
            socket.Dispose();
        }

        await Task.WhenAny(waiting);
        return [new WeakReference(left), new WeakReference(right)];
    }
}

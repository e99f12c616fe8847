using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Cheops.Tests.System.Harness;

/// <summary>
/// Lines with a delay between hosts that have no other network. Each host has one TUN device, and this process carries every packet, so
/// no agent can dial past a delay or a cut. The kernel needs no netem.
/// </summary>
internal sealed partial class FarLines(NetworkNamespaces hosts, int count) : IAsyncDisposable
{
    /// <summary>The round trip between the nearest two hosts. The others have up to twice that.</summary>
    public const int RoundTripMinMs = 30;

    private const string Device = "far0";
    private const int PacketSizeMax = 1500;
    private const int Interrupted = 4;

    // TUNSETIFF, and IFF_TUN with IFF_NO_PI: bare IP packets.
    private const nuint Attach = 0x400454CA;
    private const short BarePackets = 0x1001;

    private readonly List<SafeFileHandle> _devices = [];
    private readonly Dictionary<(int From, int To), BlockingCollection<Packet>> _lines = [];
    private readonly ConcurrentDictionary<(int From, int To), bool> _cut = new();
    private readonly List<Task> _receiving = [];
    private readonly List<Task> _delivering = [];
    private long _dropped;

    private readonly record struct Packet(long SentAt, byte[] Bytes);

    /// <summary>How many packets have vanished in cuts.</summary>
    public long Dropped => Interlocked.Read(ref _dropped);

    private IEnumerable<int> Hosts => Enumerable.Range(1, count);

    /// <summary>Gives each host its device and address, and begins to carry.</summary>
    public async Task ConnectAsync()
    {
        foreach (var host in Hosts)
        {
            _devices.Add(hosts.MakeIn(host, OpenDevice));
            (await hosts.RunAsync(host, "ip", "addr", "add", $"{NetworkNamespaces.AddressOf(host)}/24", "dev", Device)).Succeeded();
            (await hosts.RunAsync(host, "ip", "link", "set", Device, "mtu", $"{PacketSizeMax}", "up")).Succeeded();
            foreach (var other in Hosts.Where(other => other != host)) _lines[(host, other)] = [];
        }

        _delivering.AddRange(_lines.Keys.Select(line => OnThread(() => Deliver(line.From, line.To))));
        _receiving.AddRange(Hosts.Select(host => OnThread(() => Receive(host))));
    }

    /// <summary>Lets packets from one host to another vanish, in this direction alone.</summary>
    public void Cut(int from, int to) => _cut[(from, to)] = true;

    /// <summary>Ends all cuts.</summary>
    public void Heal() => _cut.Clear();

    public async ValueTask DisposeAsync()
    {
        // That ends the read which waits at the device.
        for (var host = 1; host <= _devices.Count; host++) await hosts.RunAsync(host, "ip", "link", "del", Device);
        await Task.WhenAll(_receiving).WaitAsync(Wait.Long);
        foreach (var line in _lines.Values) line.CompleteAdding();
        await Task.WhenAll(_delivering).WaitAsync(Wait.Long);
        foreach (var line in _lines.Values) line.Dispose();
        foreach (var device in _devices) device.Dispose();
    }

    private static Task OnThread(Action work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private static SafeFileHandle OpenDevice()
    {
        // struct ifreq: 16 bytes of name, then the flags.
        var request = new byte[40];
        Encoding.ASCII.GetBytes(Device, request);
        BitConverter.TryWriteBytes(request.AsSpan(16), BarePackets);
        var device = File.OpenHandle("/dev/net/tun", FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        if (Control(device, Attach, request) == 0) return device;
        var error = Marshal.GetLastPInvokeError();
        device.Dispose();
        throw new IOException($"no TUN device: error {error}");
    }

    private void Receive(int from)
    {
        var buffer = new byte[PacketSizeMax];
        while (true)
        {
            var size = Read(_devices[from - 1], buffer, PacketSizeMax);
            if (size < 0 && Marshal.GetLastPInvokeError() == Interrupted) continue;
            if (size <= 0) return;

            // IPv4 alone. The last byte of the destination is the host's number.
            if (buffer[0] >> 4 == 4 && _lines.TryGetValue((from, buffer[19]), out var line))
                line.Add(new Packet(Stopwatch.GetTimestamp(), buffer[..(int)size]));
        }
    }

    private void Deliver(int from, int to)
    {
        var delayMs = RoundTripMinMs / 2.0 * (1 + ((from + to) % 3 / 2.0));
        foreach (var packet in _lines[(from, to)].GetConsumingEnumerable())
        {
            var leftMs = delayMs - Stopwatch.GetElapsedTime(packet.SentAt).TotalMilliseconds;
            if (leftMs > 0) Thread.Sleep((int)Math.Ceiling(leftMs));
            if (_cut.ContainsKey((from, to))) Interlocked.Increment(ref _dropped);
            else _ = Write(_devices[to - 1], packet.Bytes, packet.Bytes.Length);
        }
    }

    [LibraryImport("libc", EntryPoint = "ioctl", SetLastError = true)]
    private static partial int Control(SafeHandle file, nuint request, [In, Out] byte[] argument);

    [LibraryImport("libc", EntryPoint = "read", SetLastError = true)]
    private static partial nint Read(SafeHandle file, [Out] byte[] buffer, nint size);

    [LibraryImport("libc", EntryPoint = "write")]
    private static partial nint Write(SafeHandle file, [In] byte[] buffer, nint size);
}

using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Cheops.Tests.System.Harness;

/// <summary>Where things are: the repository, the executable, addresses, directories.</summary>
internal static class Places
{
    private static readonly Lazy<Socket> Reservation = new(Reserve);
    private static int Last = -1;

    public static string Repository { get; } = FindRepository();

    /// <summary>The published executable: CHEOPS_BIN, else out/cheops.</summary>
    public static string Cheops { get; } = Existing(
        Environment.GetEnvironmentVariable("CHEOPS_BIN") is { Length: > 0 } given ? given : Path.Combine(Repository, "out", "cheops"),
        "scripts/publish makes it");

    /// <summary>The executable for arm64, as it runs on this machine.</summary>
    public static IReadOnlyList<string> CheopsForArm64
    {
        get
        {
            const string maker = "scripts/publish linux-arm64 makes it";
            var executable = Existing(Path.Combine(Repository, "out", "linux-arm64", "cheops"), maker);
            return RuntimeInformation.OSArchitecture == Architecture.Arm64
                ? [executable]
                : ["qemu-aarch64", "-L", Existing(Path.Combine(Repository, "out", "arm64-root"), maker), executable];
        }
    }

    /// <summary>A loopback address that no test has used: the next one of this process's network, from 127.100.1.1 on.</summary>
    public static string NewAddress()
    {
        var network = ((IPEndPoint)Reservation.Value.LocalEndPoint!).Address.GetAddressBytes()[1];
        for (var n = Interlocked.Increment(ref Last); n < 250 * 250; n = Interlocked.Increment(ref Last))
        {
            // An agent of a run that was killed may still have it.
            var address = $"127.{network}.{1 + (n % 250)}.{1 + (n / 250)}";
            using var probe = TryBind(address, listens: false);
            if (probe is not null) return address;
        }

        throw new InvalidOperationException($"no address of 127.{network}.0.0/16 is free");
    }

    // Test processes run beside each other. Each has one network, for as long as it listens there.
    private static Socket Reserve() =>
        Enumerable.Range(100, 150).Select(network => TryBind($"127.{network}.0.1", listens: true)).FirstOrDefault(one => one is not null)
        ?? throw new InvalidOperationException("all loopback networks from 127.100.0.0/16 on are taken");

    private static Socket? TryBind(string address, bool listens)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Parse(address), 7070));
            if (listens) socket.Listen();
            return socket;
        }
        catch (SocketException)
        {
            socket.Dispose();
            return null;
        }
    }

    public static string NewDirectory() => Directory.CreateTempSubdirectory("cheops-test-").FullName;

    private static string FindRepository()
    {
        for (var directory = new DirectoryInfo(AppContext.BaseDirectory); directory is not null; directory = directory.Parent)
        {
            if (File.Exists(Path.Combine(directory.FullName, "Cheops.sln"))) return directory.FullName;
        }

        // Artifacts may be kept elsewhere (CHEOPS_ARTIFACTS): then the tests run from the repository.
        return File.Exists("Cheops.sln")
            ? Directory.GetCurrentDirectory()
            : throw new DirectoryNotFoundException("the repository was not found above the tests");
    }

    private static string Existing(string path, string otherwise) =>
        Path.Exists(path) ? Path.GetFullPath(path) : throw new FileNotFoundException($"{path} is missing: {otherwise}");
}

using System.ComponentModel;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Cheops.Agent.Support;
using Cheops.Agent.Transport;
using Cheops.Proto;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>
/// Runs this site's nats-server as a child: writes and checks its configuration, starts it, and starts it again with
/// growing pauses whenever it ends. The child cannot outlive the agent, however the agent ends.
/// </summary>
/// <remarks>
/// While a site of <c>CHEOPS_PEERS</c> is down, a statically linked server asks DNS for that site's name on one attempt in nine. If no name
/// server responds, the time-out may delay the link.
/// </remarks>
internal sealed partial class NatsServerProcess : IDisposable
{
    /// <summary>How often the host names of other sites are looked up.</summary>
    private const int PeerLookupMs = 10_000;

    /// <summary>For how long nats-server says more than usual, to tell the name of a site that it refused.</summary>
    private const int NatsDebugMaxMs = 10_000;

    /// <summary>How often the address of the port for links is looked for while the machine lacks it.</summary>
    private const int AddressPollMs = 500;

    private const int Hangup = 1;
    private const int ReloadTimeMaxMs = 5_000;
    private const string ConfigurationFile = "nats-server.conf";

    // Servers before 2.9.17 can lose a subscription that is made during a reload. Connections subscribe after a start and after a change
    // of peers, so no reload for the log's sake follows these.
    private static readonly TimeSpan Quiet = TimeSpan.FromSeconds(2);

    private readonly Lock _writing = new();
    private readonly SemaphoreSlim _reloading = new(1, 1);
    private readonly Action<string, bool> _log;
    private readonly Thread _thread;
    private readonly ServerFolder _folder;
    private readonly ManualResetEventSlim _stopping = new();
    private readonly TaskCompletionSource _firstStart = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ServerLines _lines = new();
    private readonly PeerAddresses _addresses = new(Dns.GetHostAddressesAsync);
    private readonly ForgottenNames _forgotten = new(ForgottenNames.ShowsAsync);
    private readonly long _madeAt = TimeProvider.System.GetTimestamp();
    private readonly CancellationTokenSource _ending = new();
    private readonly string _password = Convert.ToHexString(RandomNumberGenerator.GetBytes(16));
    private readonly string _nameEnd = $"-{RandomNumberGenerator.GetHexString(8, lowercase: true)}";
    private readonly PingPace _pace = new();
    private Pings? _pings;
    private volatile MeshOptions _options;
    private volatile RunningPeers? _running;
    private volatile NatsAccess? _access;
    private volatile bool _restarting;
    private bool _portTaken;
    private volatile bool _debugs;
    private bool _wroteDebug;
    private TimeSpan? _debugsSince;
    private TimeSpan _quietUntil;
    private readonly TaskCompletionSource _listening = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Process? _process;

    // Other threads use the process under this lock, so that its own thread cannot dispose of it meanwhile.
    private readonly Lock _killing = new();
    private volatile TaskCompletionSource? _reloaded;
    private volatile string? _leafPort;
    private volatile string? _file;

    /// <summary>Prepares to run the server.</summary>
    /// <param name="options">What to configure it for.</param>
    /// <param name="log">Takes the server's lines; the flag says that a person should read it.</param>
    public NatsServerProcess(MeshOptions options, Action<string, bool> log)
    {
        _options = options;
        _log = log;
        _folder = new ServerFolder(options.Directory);

        // The kernel ends the child when the thread that started it ends, so that thread lives as long as the agent.
        _thread = new Thread(Supervise) { IsBackground = true, Name = "nats-server" };
    }

    /// <summary>Returns this site's direct links, to which the server's pings are fitted.</summary>
    public Func<IEnumerable<SiteStatus>> Links { get; init; } = static () => [];

    /// <summary>Called when <see cref="Dials"/> may have changed by itself.</summary>
    public Action DialingChanged { get; init; } = static () => { };

    /// <summary>Whether it dials a peer where that is now, or will when it has started.</summary>
    public bool Dials(MeshPeer peer) => _running?.Dials(peer, _addresses.In(_options)) ?? NatsConfiguration.IsRemote(_options, peer);

    /// <summary>How to sign in; null until the server first started.</summary>
    public NatsAccess? Access => _access;

    /// <summary>Completes when the server first takes clients.</summary>
    public Task Listening => _listening.Task;

    /// <summary>How often the server was started.</summary>
    public int Starts { get; private set; }

    /// <summary>What it says of the port for links: null for nothing yet, empty when it listens, else why it does not.</summary>
    public string? LeafPort => _leafPort;

    /// <summary>Its port for links; null for none.</summary>
    public IPEndPoint? Listen => _options.Listen;

    /// <summary>Its process number; null when it does not run.</summary>
    public int? ProcessId { get; private set; }

    /// <summary>The clock of what it repeats.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Starts it and waits until it was started once.</summary>
    /// <exception cref="IOException">It cannot be started at all.</exception>
    public async Task StartAsync()
    {
        await _addresses.RefreshAsync(_options);
        _thread.Start();
        await _firstStart.Task;
        _ = KeepAddressesAsync();
        _ = KeepPaceAsync();
    }

    private async Task KeepPaceAsync()
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(Bounds.HeartbeatMs), Time);
        while (await timer.WaitForNextTickAsync() && !_stopping.IsSet)
        {
            var wanted = _pace.Next(_options, Links(), Now, out var restarts);
            if (restarts || IsIdle())
            {
                _log("no link is up: restarting nats-server so that it dials again", false);
                KeepQuiet(Quiet);
                Restart();
            }

            if (wanted is not null) await InTurnAsync(() => TryWritePings(wanted) ? SignalReloadAsync() : Task.CompletedTask);
        }
    }

    // A remote that is no longer wanted ends only with the server, so the first moment is taken at which that costs no link.
    private bool IsIdle() => _running is { } running && running.HasIdleRemote(_addresses.In(_options))
        && !Links().Any(link => link.State is SiteState.Up or SiteState.Draining && _options.Peers.Any(peer => peer.Site == link.Name));

    private bool TryWritePings(Pings wanted)
    {
        lock (_writing)
        {
            var before = _pings;
            if (wanted == (before ?? Pings.Of(_options, _options.Heartbeat)) || Now < _quietUntil) return false;
            try
            {
                _pings = wanted;
                WriteConfiguration(_access!);
                return true;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The disk may be full. The pings stay as they are until the next try.
                _pings = before;
                return false;
            }
        }
    }

    private async Task KeepAddressesAsync()
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(PeerLookupMs), Time);
        try
        {
            while (await timer.WaitForNextTickAsync(_ending.Token))
            {
                var hasMoved = await _addresses.RefreshAsync(_options);
                if (_running?.LacksAddress(_addresses.In(_options)) == true || await _forgotten.NeedRestartAsync(Now)) Restart();
                else if (hasMoved) DialingChanged();
            }
        }
        catch (OperationCanceledException)
        {
            // The agent ends.
        }
    }

    private void Supervise()
    {
        var pause = new RestartPause();
        while (!_stopping.IsSet)
        {
            var started = TimeProvider.System.GetTimestamp();
            try
            {
                // The same port as before, so that the agent's connections find the server again by themselves.
                if (_access is null || _portTaken) _access = new NatsAccess(FreePort(), _password) { NameEnd = _nameEnd };
                _portTaken = false;
                _restarting = false;
                var file = _file = WriteForStart(_access);
                DialingChanged();
                Check(file);
                if (AwaitAddress()) continue;
                KeepQuiet(Quiet);
                Run(file);
                if (_restarting) continue;
            }
            catch (Win32Exception e)
            {
                var message = $"{_options.NatsServer} or setpriv cannot be started ({e.Message}): "
                    + $"install nats-server and util-linux, or set CHEOPS_NATS_SERVER";
                _log(message, true);
                _firstStart.TrySetException(new IOException(message, e));
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidOperationException)
            {
                _log(e.Message, true);
                _firstStart.TrySetException(new IOException(e.Message, e));
            }

            _stopping.Wait(pause.AfterMs(TimeProvider.System.GetElapsedTime(started)));
        }
    }

    // nats-server ends at once without its address, and the growing pauses would make it late. False when there was nothing to wait for.
    private bool AwaitAddress()
    {
        if (_options.Listen is not { } listen || !LocalAddress.IsAbsent(listen.Address)) return false;
        _leafPort = $"{listen.Address} is not an address of this machine";
        _log($"{_leafPort}. The links at {listen} come up when the machine has that address", true);
        _firstStart.TrySetResult();
        while (listen.Equals(_options.Listen) && LocalAddress.IsAbsent(listen.Address))
        {
            if (_stopping.Wait(AddressPollMs)) break;
        }

        _leafPort = null;
        return true;
    }

    private TimeSpan Now => TimeProvider.System.GetElapsedTime(_madeAt);

    private void KeepQuiet(TimeSpan time)
    {
        lock (_writing) _quietUntil = Now + time;
    }

    private string WriteForStart(NatsAccess access)
    {
        lock (_writing)
        {
            _running = new RunningPeers(_addresses.In(_options));
            return WriteConfiguration(access);
        }
    }

    // The options are read under the lock, so that no thread puts older ones in the place of newer ones.
    private string WriteConfiguration(NatsAccess access)
    {
        lock (_writing)
        {
            _wroteDebug = _debugs;
            return WriteConfiguration(_options, _running, access, ConfigurationFile);
        }
    }

    private string WriteConfiguration(MeshOptions options, RunningPeers? running, NatsAccess access, string name)
    {
        lock (_writing)
        {
            var text = NatsConfiguration.Generate(
                _addresses.In(options) with { Former = running?.Former ?? [] }, access, pings: _pings, started: running?.Started);
            return _folder.Write(name, text + (_debugs ? "debug: true\n" : ""));
        }
    }

    private void Check(string file)
    {
        var program = Programs.ToStart(_options.NatsServer);
        if (ConfigurationCheck.RefusalOf(program, file) is { } why)
            throw new IOException($"{program} refuses its configuration {file}: {why}");
    }

    private void Run(string file)
    {
        // The kernel ends it with this thread, and this thread ends with the agent, however the agent ends.
        var start = new ProcessStartInfo("setpriv", ["--pdeathsig", "KILL", Programs.ToStart(_options.NatsServer), "-c", file])
        {
            RedirectStandardError = true,
            RedirectStandardInput = true,
        };
        start.Environment["GOMEMLIMIT"] = "40MiB";

        // A site's name is no host's. With this, the C library's resolver says so at once, also when no name server answers.
        if (NatsConfiguration.NeedsNoLookup(_addresses.In(_options))) start.Environment["RES_OPTIONS"] = "attempts:0";
        using var process = Process.Start(start) ?? throw new IOException("setpriv could not be started");
        process.StandardInput.Close();
        lock (_killing) _process = process;
        try
        {
            ProcessId = process.Id;

            // A restart may have been asked for while there was no process to end.
            if (_stopping.IsSet || _restarting) process.Kill();
            Starts++;
            _log($"nats-server started (process {process.Id})", false);
            _firstStart.TrySetResult();

            // Reading to the end is how this thread waits: the stream ends with the process.
            while (process.StandardError.ReadLine() is { } line) Forward(line);
            process.WaitForExit();
        }
        finally
        {
            lock (_killing) _process = null;
        }

        ProcessId = null;
        _reloaded?.TrySetResult();
        if (_restarting) _log("restarting nats-server with its new configuration", false);
        else if (!_stopping.IsSet) _log($"nats-server exited with code {process.ExitCode}, and is restarted", true);
    }

    private void Forward(string line)
    {
        // Someone took the port between the choice and the start: choose another.
        if (line.Contains("Error listening on port", StringComparison.Ordinal)) _portTaken = true;
        if (line.Contains("Listening for client connections", StringComparison.Ordinal)) _listening.TrySetResult();
        if (line.Contains("Listening for leafnode connections", StringComparison.Ordinal)) _leafPort = "";
        if (line.Contains("Error listening on leafnode port", StringComparison.Ordinal))
            _leafPort = line[line.IndexOf("Error", StringComparison.Ordinal)..];
        if (line.Contains("Reloaded server configuration", StringComparison.Ordinal)) _reloaded?.TrySetResult();
        var now = Now;
        _log(line, false);
        var options = _addresses.In(_options) with { Former = _running?.Former ?? [] };
        if (_lines.NewsOf(line, options, now) is { } news) _log(news, true);
        if (ServerLines.ForgottenIn(line, options) is var (site, address)) _forgotten.Note(site, address);
        AskForName(line, now);

        // What this server takes over by a reload differs from version to version.
        if (line.Contains("Failed to reload", StringComparison.Ordinal)) Restart();
    }

    // Which site it refuses, nats-server says in its lines for debugging only. They are many, so they are wanted for a moment.
    private void AskForName(string line, TimeSpan now)
    {
        var asks = _debugs
            ? !ServerLines.TellsName(line) && now - _debugsSince < TimeSpan.FromMilliseconds(NatsDebugMaxMs)
            : ServerLines.HidesName(line) && !(now - _debugsSince < ServerLines.Silence);
        if (asks == _debugs || _access is not { } access) return;
        lock (_writing)
        {
            if (now < _quietUntil) return;
            _debugs = asks;
        }

        if (asks) _debugsSince = now;
        _ = SwitchDebugAsync(access);
    }

    private async Task SwitchDebugAsync(NatsAccess access)
    {
        try
        {
            await InTurnAsync(async () =>
            {
                if (_wroteDebug == _debugs || _stopping.IsSet) return;
                WriteConfiguration(access);
                await SignalReloadAsync();
            });
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _log($"the configuration of nats-server cannot be written: {e.Message}", true);
        }
    }

    private static int FreePort()
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return ((IPEndPoint)socket.LocalEndPoint!).Port;
    }

    /// <summary>Takes over other peers: by a reload where that is enough, else by a restart, which interrupts every link.</summary>
    /// <param name="options">The new settings.</param>
    /// <exception cref="IOException">The server would refuse it; the configuration before holds.</exception>
    public async Task ReconfigureAsync(MeshOptions options)
    {
        if (_access is not { } access) throw new IOException("nats-server has not been started yet");
        await _addresses.RefreshAsync(options);
        Check(WriteConfiguration(options, null, access, ConfigurationFile + ".check"));
        await InTurnAsync(async () =>
        {
            KeepQuiet(Quiet + TimeSpan.FromMilliseconds(ReloadTimeMaxMs));
            if (TryTakeOver(options, access)) await SignalReloadAsync();
            else Restart();
            KeepQuiet(Quiet);
        });
    }

    // False when that takes a restart. The remotes are forgotten at once then, so that the agent does not dial meanwhile.
    private bool TryTakeOver(MeshOptions options, NatsAccess access)
    {
        lock (_writing)
        {
            _running = _running?.NeedRestart(_options, options) == false ? _running.After(_options, options) : null;
            _options = options;

            // A reload reads the file with which the server was started.
            return WriteConfiguration(access) == _file && _running is not null;
        }
    }

    /// <summary>Starts the server again, which interrupts every link.</summary>
    public void Restart()
    {
        _restarting = true;
        lock (_killing) _process?.Kill();
    }

    /// <summary>
    /// Makes the server read its configuration and certificates again, and waits until it has: who signs in before that is refused.
    /// </summary>
    public Task ReloadAsync() => InTurnAsync(SignalReloadAsync);

    // One reload runs at a time, so that each confirmation is that of the last signal.
    private async Task InTurnAsync(Func<Task> reload)
    {
        await _reloading.WaitAsync();
        try
        {
            await reload();
        }
        finally
        {
            _reloading.Release();
        }
    }

    private async Task SignalReloadAsync()
    {
        var reloaded = _reloaded = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

        // One that has ended reads them when it is started again.
        if (_process is null || ProcessId is not { } process) return;
        try
        {
            if (Kill(process, Hangup) != 0) _log("nats-server could not be signalled to reload its configuration", true);
            else await reloaded.Task.WaitAsync(TimeSpan.FromMilliseconds(ReloadTimeMaxMs));
        }
        catch (TimeoutException)
        {
            _log($"nats-server has not confirmed its reload within {ReloadTimeMaxMs / 1000} s", true);
        }
    }

    [LibraryImport("libc", EntryPoint = "kill", SetLastError = true)]
    private static partial int Kill(int process, int signal);

    public void Dispose()
    {
        _stopping.Set();
        _ending.Cancel();
        lock (_killing)
        {
            _process?.Kill();
            _process?.WaitForExit(2000);
        }

        lock (_writing) _folder.Release();
    }
}

namespace Cheops.Agent.Cli.Running;

/// <summary>What the proxy of <c>cheops run</c> tells the user, each text once. Safe from any thread.</summary>
/// <param name="print">Prints a line.</param>
internal sealed class ProxyNotes(Action<string> print)
{
    /// <summary>Most warnings that <c>cheops run</c> remembers, so that it prints each once.</summary>
    private const int RunNotesMax = 4096;

    private readonly HashSet<string> _told = [];
    private int _hasTunnel;

    public bool PrintsWarnings { get; set; } = true;

    /// <summary>A response has a warning, which most clients do not show.</summary>
    public void Warn(string text)
    {
        if (PrintsWarnings) Once($"Warning: {text}");
    }

    /// <summary>The proxy has failed a request.</summary>
    public void Fail(string why) => Once($"cheops run: {why}");

    /// <summary>Requests pass within a tunnel.</summary>
    public void Tunnel(string host)
    {
        if (Interlocked.Exchange(ref _hasTunnel, 1) != 0) return;
        Once($"cheops run: requests to https://{host} (and other https addresses) pass without the scope: no header can be added inside "
            + "TLS. Use the agent's http listener, a path prefix /@SCOPE, or a listener with a scope");
    }

    /// <summary>Requests of HTTP/2 pass within a tunnel, as gRPC's do through a proxy.</summary>
    public void Http2(string host) =>
        Once($"cheops run: gRPC and HTTP/2 requests to {host} pass without the scope. Send it as metadata, or use a listener with a scope");

    // A command that runs for days may meet ever new texts: it then sees an old one again, and misses none.
    private void Once(string line)
    {
        lock (_told)
        {
            if (_told.Contains(line)) return;
            if (_told.Count >= RunNotesMax) _told.Clear();
            _told.Add(line);
            print(line);
        }
    }
}

using Cheops.Agent.Transport;
using Cheops.Proto;

namespace Cheops.Agent.Interception;

/// <summary>
/// The clients at other sites that sign in connections here. Each of their requests comes on a stream of its own, so that their
/// end is not seen: one that has sent nothing for long is forgotten.
/// </summary>
/// <remarks>
/// A client is known by a random name in the stream's opening. Agents of the preview pass that name over, so such a sign-in does not
/// succeed through them.
/// </remarks>
internal sealed class LinkedClients : IDisposable
{
    /// <summary>
    /// Clients at other sites that are known to have signed in connections here; past it the longest unused one is forgotten.
    /// </summary>
    private const int SignedInClientsMax = 4_096;

    private readonly Lock _gate = new();
    private readonly Dictionary<(string Site, string Id), Known> _clients = [];
    private readonly Deadlines _deadlines;
    private readonly Deadline _sweep;

    public LinkedClients(Deadlines deadlines)
    {
        _deadlines = deadlines;
        _sweep = deadlines.Register(Sweep);
        _sweep.Arm(Bounds.IdleTimeMaxMs / 4);
    }

    /// <summary>The client that another site tells of; null when it tells of none.</summary>
    public SignedInClient? Find(string site, string id)
    {
        if (id.Length == 0) return null;
        SignedInClient? forgotten = null;
        SignedInClient found;
        lock (_gate)
        {
            if (!_clients.TryGetValue((site, id), out var known))
            {
                if (_clients.Count >= SignedInClientsMax)
                {
                    var oldest = _clients.MinBy(one => one.Value.UsedMs);
                    _clients.Remove(oldest.Key);
                    forgotten = oldest.Value.Client;
                }

                _clients[(site, id)] = known = new Known(new SignedInClient(id));
            }

            known.UsedMs = _deadlines.NowMs;
            found = known.Client;
        }

        forgotten?.End();
        return found;
    }

    private void Sweep()
    {
        List<SignedInClient> over = [];
        var before = _deadlines.NowMs - Bounds.IdleTimeMaxMs;
        lock (_gate)
        {
            foreach (var (key, known) in _clients)
            {
                if (known.UsedMs >= before) continue;
                _clients.Remove(key);
                over.Add(known.Client);
            }
        }

        foreach (var client in over) client.End();
        _sweep.Arm(Bounds.IdleTimeMaxMs / 4);
    }

    /// <summary>Ends all of them.</summary>
    public void Dispose()
    {
        _sweep.Dispose();
        lock (_gate)
        {
            foreach (var known in _clients.Values) known.Client.End();
            _clients.Clear();
        }
    }

    private sealed class Known(SignedInClient client)
    {
        public SignedInClient Client { get; } = client;

        public long UsedMs { get; set; }
    }
}

namespace Cheops.Agent.Mesh.Protocol;

/// <summary>
/// The streams of a link and their numbers: one end opens odd ones, the other even ones, each in order. Guarded by the link's lock.
/// </summary>
/// <param name="opensOdd">Whether this end opens odd ones.</param>
internal sealed class LinkStreams(bool opensOdd)
{
    private readonly Dictionary<ulong, LinkStream> _opened = [];
    private readonly HashSet<LinkStream> _unopened = [];
    private ulong _next = opensOdd ? 1UL : 2UL;
    private ulong _lastOfPeer;

    /// <summary>Those that are open at both ends, or on their way there.</summary>
    public int OpenedCount => _opened.Count;

    /// <summary>All, with those of which nothing was sent yet.</summary>
    public int Count => _opened.Count + _unopened.Count;

    /// <summary>A stream by its number; null when it is over, or never was.</summary>
    public LinkStream? Find(ulong number) => _opened.GetValueOrDefault(number);

    /// <summary>Whether a number is one that a stream has, or had.</summary>
    public bool WasOpened(ulong number) => number > 0 && (IsPeers(number) ? number <= _lastOfPeer : number < _next);

    /// <summary>A stream is to be opened from here; it gets its number when its first frame goes.</summary>
    public void Add(LinkStream stream) => _unopened.Add(stream);

    /// <summary>Gives it its number.</summary>
    public ulong Number(LinkStream stream)
    {
        stream.Id = _next;
        _unopened.Remove(stream);
        _opened[_next] = stream;
        _next += 2;
        return stream.Id;
    }

    /// <summary>The peer opens a stream with a number; false when it may not have that.</summary>
    public bool TryTake(ulong number)
    {
        if (!IsPeers(number) || number <= _lastOfPeer) return false;
        _lastOfPeer = number;
        return true;
    }

    /// <summary>A stream that the peer has opened.</summary>
    public void AddOfPeer(LinkStream stream) => _opened[stream.Id] = stream;

    /// <summary>The peer's agent was started anew, and counts from the beginning.</summary>
    public void RenewPeer() => _lastOfPeer = 0;

    /// <summary>A stream is over.</summary>
    public void Remove(LinkStream stream)
    {
        // After a new start of the peer, another stream may have its number.
        if (stream.Id == 0) _unopened.Remove(stream);
        else if (Find(stream.Id) == stream) _opened.Remove(stream.Id);
    }

    /// <summary>The link was lost, and with it all of them.</summary>
    public void FailAll(string detail)
    {
        foreach (var stream in _opened.Values.Concat(_unopened).ToArray()) stream.Fail(LinkError.LinkLost, detail);
    }

    /// <summary>A message has surely reached nobody, so the streams that it opens were not executed.</summary>
    public void FailOpenedBy(ulong token, string detail)
    {
        foreach (var stream in _opened.Values.Where(stream => stream.Token == token).ToArray()) stream.Fail(LinkError.SiteDown, detail);
    }

    private bool IsPeers(ulong number) => (number % 2 == 1) != opensOdd;
}

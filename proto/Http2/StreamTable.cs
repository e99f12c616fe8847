namespace Cheops.Proto.Http2;

/// <summary>The open streams of one connection, what they hold, and which of them can go on.</summary>
internal sealed class StreamTable(FrameWriter frames)
{
    /// <summary>So many streams may be full and unread before they hold up the others of their connection.</summary>
    public const int UnreadCountMax = 256;

    /// <summary>The least credit that is given to the connection at once.</summary>
    private const int CreditSizeMin = 1024 * 1024;

    private const int ConnectionWindowSize = (UnreadCountMax * (Http2Session.StreamWindowSize + 1)) + (2 * CreditSizeMin);

    private readonly Dictionary<int, Http2Stream> _open = [];
    private readonly Queue<Http2Stream> _changed = [];

    // Ids must rise on the wire, so a stream of this side gets its own only with its HEADERS.
    private readonly List<Http2Stream> _reserved = [];

    // Writers take turns, so that one with much to send holds up no other.
    private readonly List<Http2Stream> _awaitingRoom = [];
    private readonly List<Http2Stream> _awaitingWindow = [];

    // A ring of the streams that this side has reset last. The peer may have sent frames for them meanwhile.
    private int[]? _reset;
    private int _receiveWindow = Http2Session.StreamWindowSize;
    private int _unread;

    public int Count => _open.Count + _reserved.Count;

    /// <summary>The bytes of all open requests' heads.</summary>
    public int HeadSizes { get; private set; }

    /// <summary>How many streams this side has reset.</summary>
    public long ResetCount { get; private set; }

    /// <summary>The highest id that was used.</summary>
    public int LastId { get; set; }

    /// <summary>How many bytes of data the peer takes on the whole connection.</summary>
    public long SendWindow { get; set; } = Http2Session.StreamWindowSize;

    /// <summary>The peer's window for a new stream.</summary>
    public int InitialWindow { get; set; } = Http2Session.StreamWindowSize;

    /// <summary>The peer's limit of open streams.</summary>
    public int PeerCountMax { get; set; } = int.MaxValue;

    public Dictionary<int, Http2Stream>.ValueCollection Open => _open.Values;

    public Http2Stream? Find(int id) => _open.GetValueOrDefault(id);

    public void Add(Http2Stream stream, int id)
    {
        (stream.Id, stream.SendWindow) = (id, InitialWindow);
        _open.Add(id, stream);
        HeadSizes += stream.HeadSize;
    }

    /// <summary>Counts a DATA frame against the connection's window.</summary>
    public void NoteReceived(int size) =>
        ConnectionErrorException.ThrowIf((_receiveWindow -= size) < 0, Http2Error.FlowControlError, "DATA exceeds the connection's window");

    /// <summary>Counts data that has come into a stream, or has left it. The connection gets credit for all that is not held.</summary>
    public void NoteUnread(int change)
    {
        var credit = ConnectionWindowSize - (_unread += change) - _receiveWindow;
        if (credit < CreditSizeMin) return;
        frames.WriteWindowUpdate(0, credit);
        _receiveWindow += credit;
    }

    /// <summary>Drops what a stream has received.</summary>
    public void Drop(Http2Stream stream)
    {
        NoteUnread(-stream.Incoming.Unread);
        stream.Incoming.Drop();
    }

    public void Reserve(Http2Stream stream) => _reserved.Add(stream);

    /// <summary>Gives a reserved stream the next id.</summary>
    public void Begin(Http2Stream stream)
    {
        _reserved.Remove(stream);
        Add(stream, LastId += LastId == 0 ? 1 : 2);
    }

    /// <summary>Takes a stream out. What it has received can still be read.</summary>
    public void Close(Http2Stream stream)
    {
        stream.IsClosed = true;
        if (_open.Remove(stream.Id)) HeadSizes -= stream.HeadSize;
        else _reserved.Remove(stream);
        LeaveQueue(stream);
        stream.Outgoing.Drop();
    }

    /// <summary>Ends a stream before its time. A request that is cut off is dropped, and a response is read as far as it came.</summary>
    public void Fail(Http2Stream stream, StreamFailure failure)
    {
        stream.Failure ??= failure;
        if (stream.IsServed) Drop(stream);
        else stream.Incoming.ReleaseHead();
        Close(stream);
        NoteChanged(stream);
    }

    /// <summary>Fails all streams whose id is above one, and the reserved ones.</summary>
    public void FailAbove(int id, StreamFailure failure)
    {
        foreach (var stream in _open.Values.ToArray())
        {
            if (stream.Id > id) Fail(stream, stream.Incoming.HasHead ? failure with { IsUnprocessed = false } : failure);
        }

        foreach (var stream in _reserved.ToArray()) Fail(stream, failure with { IsUnprocessed = true });
    }

    public void WriteReset(int id, Http2Error error)
    {
        frames.WriteReset(id, error);
        (_reset ??= new int[Http2Session.StreamCountMax])[ResetCount++ % _reset.Length] = id;
    }

    public bool WasReset(int id) => _reset.AsSpan().Contains(id);

    public void NoteChanged(Http2Stream stream)
    {
        if (stream.IsChanged) return;
        stream.IsChanged = true;
        _changed.Enqueue(stream);
    }

    /// <summary>Queues a stream that has something to write, until the connection has room, or else credit.</summary>
    public void Await(Http2Stream stream)
    {
        var queue = frames.HasRoom ? _awaitingWindow : _awaitingRoom;
        if (stream.Queue == queue) return;
        LeaveQueue(stream);
        (stream.Queue = queue).Add(stream);
    }

    /// <summary>The next stream that has changed, or whose turn it is to write; null for none.</summary>
    public Http2Stream? TakeChanged()
    {
        if (_changed.TryDequeue(out var stream))
        {
            stream.IsChanged = false;
            return stream;
        }

        stream = !frames.HasRoom ? null
            : SendWindow > 0 && _awaitingWindow.Count > 0 ? _awaitingWindow[0]
            : _awaitingRoom.Count > 0 ? _awaitingRoom[0]
            : null;
        if (stream is not null) LeaveQueue(stream);
        return stream;
    }

    private static void LeaveQueue(Http2Stream stream)
    {
        stream.Queue?.Remove(stream);
        stream.Queue = null;
    }
}

using System.Buffers.Text;
using System.Globalization;
using System.Net;
using System.Text;

namespace Cheops.Agent.Support;

/// <summary>One TCP socket of this machine, as <c>/proc/net/tcp</c> lists it.</summary>
/// <param name="Inode">Its number; a process's descriptors link to <c>socket:[number]</c>.</param>
/// <param name="UserId">The user that made it.</param>
internal readonly record struct SocketEntry(long Inode, int UserId);

/// <summary>
/// Reads the text of <c>/proc/net/tcp</c> and <c>tcp6</c> (proc_pid_net(5)): a line of headings, then one line a socket:
/// number, local address, remote address, state, queues, timers, retransmissions, user, timeout, inode. Addresses are
/// the words of the address in the machine's byte order, in hexadecimal, and the port.
/// </summary>
internal static class SocketTable
{
    private const int LocalColumn = 1;
    private const int RemoteColumn = 2;
    private const int StateColumn = 3;
    private const int UserColumn = 7;
    private const int InodeColumn = 9;
    private const int PortLength = 4;

    private static ReadOnlySpan<byte> MappedPrefix => "0000000000000000FFFF0000"u8;

    /// <summary>The socket of a connection at one of its ends; null when there is none, or nobody has it any more.</summary>
    /// <remarks>Both ends identify it: a port is used for many connections at once, to different addresses.</remarks>
    /// <param name="table">The whole text of a table.</param>
    /// <param name="local">The end at which the socket is.</param>
    /// <param name="remote">The other end.</param>
    public static SocketEntry? FindConnected(ReadOnlySpan<byte> table, IPEndPoint local, IPEndPoint remote)
    {
        var (own, other) = (TextOf(local), TextOf(remote));
        foreach (var line in Lines(table))
        {
            if (line.IndexOf(own) >= 0 && Column(line, LocalColumn).SequenceEqual(own) && Column(line, RemoteColumn).SequenceEqual(other)
                && EntryOf(line) is { } found) return found;
        }

        return null;
    }

    /// <summary>The sockets that listen at <paramref name="port"/>, on <paramref name="address"/> or all addresses.</summary>
    /// <param name="table">The whole text of a table.</param>
    /// <param name="address">The address; null for any.</param>
    /// <param name="port">The port.</param>
    public static IEnumerable<SocketEntry> FindListening(byte[] table, IPAddress? address, int port)
    {
        var found = new List<SocketEntry>();
        var end = Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $":{port:X4}"));
        var wanted = address is null ? null : TextOf(new IPEndPoint(address, port));
        foreach (var line in Lines(table))
        {
            if (!IsListening(line)) continue;
            var local = Column(line, LocalColumn);
            var isAny = local.EndsWith(end) && local[..^end.Length].IndexOfAnyExcept((byte)'0') < 0;
            if ((wanted is null ? local.EndsWith(end) : local.SequenceEqual(wanted) || isAny) && EntryOf(line) is { } entry)
                found.Add(entry);
        }

        return found;
    }

    /// <summary>Whether a server holds a connection that its client has closed (CLOSE_WAIT).</summary>
    /// <inheritdoc cref="FindListening"/>
    public static bool HasAbandoned(byte[] table, IPAddress? address, int port)
    {
        var wanted = Unmapped(TextOf(new IPEndPoint(address ?? IPAddress.Any, port)));
        if (address is null) wanted = wanted[^PortLength..];
        foreach (var line in Lines(table))
        {
            if (!Column(line, StateColumn).SequenceEqual("08"u8)) continue;
            if (Unmapped(Column(line, LocalColumn)).EndsWith(wanted, StringComparison.Ordinal)) return true;
        }

        return false;
    }

    /// <summary>Counts the connections of a server of this machine from other hosts, and from other users than one.</summary>
    /// <param name="tables">The whole text of both tables.</param>
    /// <param name="server">The end.</param>
    /// <param name="user">The user whose connections do not count.</param>
    public static int CountOfOthers(byte[][] tables, IPEndPoint server, uint user)
    {
        var (end, clients, users) = (Unmapped(TextOf(server)), new List<string>(), new Dictionary<string, int?>());
        foreach (var table in tables)
        {
            foreach (var line in Lines(table))
            {
                if (!Column(line, StateColumn).SequenceEqual("01"u8)) continue;
                var (local, remote) = (Unmapped(Column(line, LocalColumn)), Unmapped(Column(line, RemoteColumn)));
                if (local == end) clients.Add(remote);
                else if (remote == end) users[local] = EntryOf(line)?.UserId;
            }
        }

        // A table is not read at one moment, so it may lack the other end of a local connection.
        return clients.Count(client => users.GetValueOrDefault(client) is { } owner
            ? owner != user
            : !IPAddress.IsLoopback(server.Address) && client[..^PortLength] != end[..^PortLength]);
    }

    // A socket for both families has IPv4 addresses within those of IPv6.
    private static string Unmapped(ReadOnlySpan<byte> end) =>
        Encoding.ASCII.GetString(end.StartsWith(MappedPrefix) ? end[MappedPrefix.Length..] : end);

    /// <summary>An end as the table writes it.</summary>
    internal static byte[] TextOf(IPEndPoint end)
    {
        Span<byte> address = stackalloc byte[16];
        end.Address.TryWriteBytes(address, out var length);
        var text = new StringBuilder();
        for (var word = 0; word < length; word += 4)
            text.Append(CultureInfo.InvariantCulture, $"{BitConverter.ToUInt32(address[word..]):X8}");
        return Encoding.ASCII.GetBytes(text.Append(CultureInfo.InvariantCulture, $":{end.Port:X4}").ToString());
    }

    private static SocketEntry? EntryOf(ReadOnlySpan<byte> line) =>
        Utf8Parser.TryParse(Column(line, InodeColumn), out long inode, out _) && inode != 0
            && Utf8Parser.TryParse(Column(line, UserColumn), out int user, out _)
            ? new SocketEntry(inode, user)
            : null;

    private static bool IsListening(ReadOnlySpan<byte> line) => Column(line, StateColumn).SequenceEqual("0A"u8);

    private static ReadOnlySpan<byte> Column(ReadOnlySpan<byte> line, int column)
    {
        while (true)
        {
            line = line.TrimStart((byte)' ');
            var end = line.IndexOf((byte)' ');
            if (column-- == 0) return end < 0 ? line : line[..end];
            if (end < 0) return default;
            line = line[end..];
        }
    }

    private static LineEnumerator Lines(ReadOnlySpan<byte> table) => new(table);

    private ref struct LineEnumerator(ReadOnlySpan<byte> left)
    {
        private ReadOnlySpan<byte> _left = left;

        public ReadOnlySpan<byte> Current { get; private set; }

        public readonly LineEnumerator GetEnumerator() => this;

        public bool MoveNext()
        {
            if (_left.IsEmpty) return false;
            var end = _left.IndexOf((byte)'\n');
            Current = end < 0 ? _left : _left[..end];
            _left = end < 0 ? default : _left[(end + 1)..];
            return true;
        }
    }
}

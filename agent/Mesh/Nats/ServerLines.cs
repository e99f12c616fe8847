using System.Net;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>
/// Makes news for a person of nats-server's lines, with sites by name. It writes the same complaint every second and for
/// each lane as long as a neighbour is away: the first is told, and the next only after that complaint has ceased for a while.
/// </summary>
internal sealed class ServerLines
{
    /// <summary>After which silence a complaint is told again. Longer than nats-server's longest pause between two attempts.</summary>
    public static readonly TimeSpan Silence = TimeSpan.FromMinutes(2);

    /// <summary>What a server tells a leaf node that it refuses.</summary>
    public const string Unauthorized = "Authorization Violation";

    private const int ComplaintsMax = 256;
    private const string Closed = " connection closed: Read Error";
    private const string OfSite = "ccount: LINK_";
    private const string Connection = " - lid:";
    private const string Made = " - Leafnode connection created";
    private const string NotReached = "trying to connect as leafnode to remote server \"";
    private const string UnknownSite = "User in cert [";

    private static readonly string[] HangUps = [": EOF", ": connection reset by peer", ": broken pipe"];

    // A link that lived for longer than this was cut, not refused.
    private static readonly TimeSpan RefusedWithin = TimeSpan.FromSeconds(10);

    private readonly Dictionary<string, TimeSpan> _heard = new(StringComparer.Ordinal);
    private readonly Dictionary<string, TimeSpan> _closed = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _dialedBy = new(StringComparer.Ordinal);
    private readonly HashSet<string> _reached = new(StringComparer.Ordinal);

    /// <summary>Whether the server refused a site with a certificate that is right. Which one, only its lines for debugging say.</summary>
    public static bool HidesName(string line) =>
        line.Contains("authentication error - User \"\"", StringComparison.Ordinal)
        || (line.Contains(Connection, StringComparison.Ordinal) && line.EndsWith(" - authentication error", StringComparison.Ordinal));

    /// <summary>The site whose certificate the server has compared with its address and not its name; null for any other line.</summary>
    public static (string Site, IPEndPoint Address)? ForgottenIn(string line, MeshOptions options)
    {
        if (options.IsOfMembers || !line.Contains("x509: ", StringComparison.Ordinal)) return null;
        var address = AddressIn(line);
        if (!IPEndPoint.TryParse(address, out var at)) return null;
        var isCompared = line.Contains($"cannot validate certificate for {at.Address} ", StringComparison.Ordinal)
            || line.Contains($", not {at.Address}", StringComparison.Ordinal);
        return isCompared && options.Peers.FirstOrDefault(peer => IsAt(options, peer, address)) is { } dialed ? (dialed.Site, at) : null;
    }

    private static string AddressIn(string line) => line.Split(Connection)[0].Split(' ')[^1];

    private static string ConnectionIn(string line) => line.Split(Connection)[^1].Split(' ')[0];

    private static string? SiteIn(string line) => line.Split(OfSite) is [_, var rest] ? rest.Split(' ', ',')[0] : null;

    /// <summary>Whether this is the line for debugging that says whom the server refused.</summary>
    public static bool TellsName(string line) => line.Contains(UnknownSite, StringComparison.Ordinal);

    /// <summary>What a person should read; null for nothing.</summary>
    /// <param name="line">The server's line.</param>
    /// <param name="options">What the mesh is told to be.</param>
    /// <param name="now">The time since some moment that stays the same.</param>
    public string? NewsOf(string line, MeshOptions options, TimeSpan now)
    {
        if (line.Contains("[FTL]", StringComparison.Ordinal)) return line;
        if (IsOfIdleRemote(line, options)) return null;
        if (line.Contains(Made, StringComparison.Ordinal)) NoteReached(line, options);
        var news = TellsName(line) ? Stranger(line, options)
            : !options.IsOfMembers && line.Contains(Closed, StringComparison.Ordinal) ? Refusal(line, now)
            : line.Contains("[ERR]", StringComparison.Ordinal) ? Complaint(line, options)
            : null;
        return news is not null && IsNew(news, now) ? news : null;
    }

    // The server goes on dialing where a site was until it is next started.
    private static bool IsOfIdleRemote(string line, MeshOptions options)
    {
        var address = line.Split(NotReached) is [_, var rest] ? rest.Split('"')[0] : AddressIn(line);
        return options.Former.Any(peer => NatsConfiguration.IsRemote(options, peer) && IsAt(options, peer, address))
            && !options.Peers.Any(peer => IsAt(options, peer, address));
    }

    // Of a site that was reached before, the agent itself tells that it is away (Neighbours).
    private void NoteReached(string line, MeshOptions options)
    {
        var address = AddressIn(line);
        if (SiteIn(line) is { } site) _dialedBy[site] = ConnectionIn(line);
        if (options.Peers.Any(peer => IsAt(options, peer, address))) _reached.Add(address);
    }

    private bool IsNew(string news, TimeSpan now)
    {
        var isNew = !_heard.TryGetValue(news, out var last) || now - last > Silence;
        if (isNew && _heard.Count >= ComplaintsMax)
        {
            foreach (var old in _heard.Where(one => now - one.Value > Silence).Select(one => one.Key).ToArray()) _heard.Remove(old);

            // So many at once come from strangers at the port, and enough of them has been told.
            if (_heard.Count >= ComplaintsMax) return false;
        }

        _heard[news] = now;
        return isNew;
    }

    // … User in cert ["CN=site3.cheops.internal"], not found
    private static string? Stranger(string line, MeshOptions options)
    {
        var text = line[(line.IndexOf(UnknownSite, StringComparison.Ordinal) + UnknownSite.Length)..];
        var subject = text[..Math.Max(0, text.LastIndexOf(']'))].Trim('"');
        var name = subject.Split(',', '+').Select(part => part.Trim())
            .FirstOrDefault(part => part.StartsWith("CN=", StringComparison.Ordinal))?[3..]
            ?? subject;
        if (options.IsOfMembers)
        {
            var known = options.Peers.FirstOrDefault(peer => peer.Member is { } member
                && (name == MemberLink.NameOf(member.Key, bulk: false) || name == MemberLink.NameOf(member.Key, bulk: true)));
            return known is null
                ? $"a link from {name} is refused: no site known here has that key. "
                    + "If it is one of your sites, run 'cheops invite SITE --again'"
                : $"a link from {known.Site} is refused. Run 'cheops sites' to see why";
        }

        var peer = options.Peers.FirstOrDefault(peer => IsNameOf(name, peer.Site));
        return peer is null
            ? $"a link from {OfBothLanes(name)} is refused: CHEOPS_PEERS here does not name that site, or the site must prove its name. "
                + "Run 'cheops sites' to see which"
            : $"a link from {peer.Site} is refused, because this site is set to dial {peer.Site}. "
                + $"Remove its address from CHEOPS_PEERS here, or set CHEOPS_MESH_LISTEN at {peer.Site}";
    }

    // One line for a site, whichever of its lanes comes first.
    private static string OfBothLanes(string name)
    {
        const string bulk = "-bulk";
        var end = name.Contains('.', StringComparison.Ordinal) ? name.IndexOf('.', StringComparison.Ordinal) : name.Length;
        return name[..end].EndsWith(bulk, StringComparison.OrdinalIgnoreCase) ? name.Remove(end - bulk.Length, bulk.Length) : name;
    }

    // The subject of a certificate is its authority's choice: often the site's name alone.
    private static bool IsNameOf(string name, string site) =>
        new[] { site, site + "-bulk", MeshTls.NameOf(site, bulk: false), MeshTls.NameOf(site, bulk: true) }
            .Contains(name, StringComparer.OrdinalIgnoreCase);

    // A site that refuses the certificate of the one that dials says so to itself alone, and ends each connection at once.
    private string? Refusal(string line, TimeSpan now)
    {
        // Newer servers name the account only when the connection is made.
        var connection = ConnectionIn(line);
        if ((SiteIn(line) ?? _dialedBy.FirstOrDefault(one => one.Value == connection).Key) is not { } peer) return null;
        var again = _closed.TryGetValue(peer, out var last) && now - last < RefusedWithin;
        _closed[peer] = now;
        return again ? ClosedBy(peer) : null;
    }

    /// <summary>Tells that a site ends each connection at once.</summary>
    public static string ClosedBy(string site) => $"{site} closes each connection at once, and may be refusing this site's certificate. "
        + $"Run 'cheops check' here, and read the log at {site}";

    /// <summary>Tells that a site has no account for this one.</summary>
    public static string RefusedBy(string site, MeshOptions options) => $"{site} refuses this site: " + (options.IsOfMembers
        ? $"run 'cheops sites' there to see why. If that lists {options.Site}, run 'cheops invite {options.Site} --again' there"
        : $"CHEOPS_PEERS there does not name {options.Site} or gives it an address to dial, "
            + $"or {options.Site} must prove its name. Run 'cheops sites' there to see which");

    private string? Complaint(string line, MeshOptions options)
    {
        // What a site advertises is a name to compare its certificate with, and no address.
        if (line.Contains("missing port in address", StringComparison.Ordinal) || HidesName(line)) return null;
        if (line.Contains($"{NatsConfiguration.NameOnly}\" (attempt ", StringComparison.Ordinal)) return null;

        // That the certificate has another name was told before. It need not have the address.
        if (ForgottenIn(line, options) is not null) return null;
        if (line.IndexOf(NotReached, StringComparison.Ordinal) is > 0 and var begin
            && _reached.Contains(line[(begin + NotReached.Length)..].Split('"')[0]))
            return null;
        var text = line[(line.IndexOf("[ERR]", StringComparison.Ordinal) + "[ERR]".Length)..].Trim();
        if (text.IndexOf(": current time ", StringComparison.Ordinal) is > 0 and var time) text = text[..time];
        if (text.IndexOf(Connection, StringComparison.Ordinal) is > 0 and var end)
        {
            var address = text[..end];
            var what = text[(end + Connection.Length)..].TrimStart("0123456789".ToCharArray()).TrimStart(' ', '-');
            var dialed = options.Peers.FirstOrDefault(peer => IsAt(options, peer, address));
            if (dialed is not null && what.Contains(Unauthorized, StringComparison.Ordinal)) return RefusedBy(dialed.Site, options);

            // Who has dialed it since with the same name and certificate is no earlier process of this one: that would not hear of it.
            if (dialed is not null && what.Contains("Duplicate Remote LeafNode Connection", StringComparison.Ordinal))
                return $"two machines run as {options.Site} with the same key, and compete for the link to {dialed.Site}. "
                    + "Stop one of them and delete its data (CHEOPS_DATA)";

            // Members measure their distance by a connection on which they say nothing.
            if (dialed is null && options.IsOfMembers && HangUps.Any(words => what.EndsWith(words, StringComparison.Ordinal))) return null;

            // Of a connection that came in, the port is another one each time.
            return dialed is not null
                ? $"{dialed.Site} ({address}): {what}"
                : $"{address[..Math.Max(0, address.LastIndexOf(':'))]}: {what}";
        }

        return WithoutAttempt(text);
    }

    private static bool IsAt(MeshOptions options, MeshPeer peer, string address)
    {
        if (!peer.IsDialable) return false;
        var hosts = options.Addresses.TryGetValue(peer.Host!, out var found) ? found.Select(one => one.ToString()) : [peer.Host!];
        return hosts.Any(host => address == $"{host}:{peer.Port}" || address == $"[{host}]:{peer.Port}");
    }

    private static string WithoutAttempt(string text)
    {
        const string Attempt = " (attempt ";
        var at = text.IndexOf(Attempt, StringComparison.Ordinal);
        var end = at < 0 ? -1 : text.IndexOf(')', at);
        return end < 0 ? text : string.Concat(text.AsSpan(0, at), text.AsSpan(end + 1));
    }
}

using System.Net;
using System.Text;
using Cheops.Proto;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>Names of what a pair of sites has of its own in NATS, the same on both servers.</summary>
internal static class NatsNames
{
    public static string Account(string peer, bool bulk) => (bulk ? "BULK_" : "LINK_") + peer;

    /// <summary>
    /// What a peer's accounts and users are named after. No reload ends an open connection, so another key with the same name, or a site
    /// that is not taken any more, has other accounts.
    /// </summary>
    public static string Of(MeshPeer peer) =>
        peer.Member is { } member ? $"{peer.Site}_{member.Key[..32]}{(member.IsTaken ? "" : "_barred")}" : peer.Site;

    /// <summary>The account of a door.</summary>
    public static string Door(string id) => "DOOR_" + id;

    /// <summary>The subject on which a site's agent receives a lane, in the accounts of the pair.</summary>
    public static string Inbox(string site, bool bulk) => (bulk ? "bulk." : "to.") + site;
}

/// <summary>How the agent signs in at its own nats-server.</summary>
/// <param name="Port">The server's client port.</param>
/// <param name="Password">Random, per start; of an operator's server what CHEOPS_NATS_URL says.</param>
internal sealed record NatsAccess(int Port, string Password)
{
    /// <summary>Where the server listens for the agent.</summary>
    public string Host { get; init; } = "127.0.0.1";

    /// <summary>
    /// What the server's name ends with: another one at each machine and start. An account takes a server of one name but once, and of two
    /// machines that run as one site each would take the links of the other.
    /// </summary>
    public string NameEnd { get; init; } = "";

    public static string User(string peer, bool bulk) => (bulk ? "bulk_" : "link_") + peer;

    /// <summary>The agent's user in the account of a door.</summary>
    public static string Doorkeeper(string door) => "door_" + door;
}

/// <summary>
/// Generates nats-server's configuration: an account of its own for each peer and lane, bound to that pair's leaf link,
/// so that the connection a message arrives on proves who sent it. A full mesh in one account is refused as a loop, and publish
/// permissions do not isolate (docs/internals/mesh.md).
/// </summary>
/// <remarks>
/// One configuration serves 2.9 and all newer versions. <c>reconnect</c> is left out, since it is a number up to 2.10.11 and a duration
/// since. Its default is 1 s, to which servers since 2.10 add up to 1 s by chance.
/// </remarks>
internal static class NatsConfiguration
{
    /// <summary>In a laboratory on loopback nothing is secret: the name alone says which pair a leaf link belongs to.</summary>
    public const string LaboratoryPassword = "loopback";

    /// <summary>Seconds for a handshake. The line may be slow, and a newcomer a small machine that starts much else just now.</summary>
    public const int TlsTimeS = 15;

    /// <summary>What ends the URL that only tells the server a site's name: no search domain is tried, and no port can be dialed.</summary>
    public const string NameOnly = ".:0";

    // Of this many tries of the server, one is lost to the URL that is only a name.
    private const int TriesPerName = 8;

    // Since 2.10 links are compressed unless this says no: that costs memory for each, and lets sizes tell of secrets. 2.9 does not know
    // the word, and passes over an unknown one only if it is used as a variable. So a switch that is off anyway takes its value.
    private const string Uncompressed = "compression: off";

    // A server waits 1 s for a connection, and 1 s for the greeting, unless it is new enough to know these words. For the others they are
    // used as variables too; the last value of the switch counts.
    private const string Patient = "dial_timeout: \"2s\", hub: $dial_timeout, first_info_timeout: \"5s\", hub: $first_info_timeout";

    /// <summary>Whether this site dials <paramref name="peer"/>. Exactly one side of a pair does.</summary>
    public static bool Dials(MeshOptions options, MeshPeer peer) =>
        peer.Member is { } member
            ? member.Tls is not null
            : peer.IsDialable && (options.Listen is null || string.CompareOrdinal(options.Site, peer.Site) > 0);

    /// <summary>Whether a server that starts has a remote for <paramref name="peer"/>. The agent itself dials invited sites.</summary>
    public static bool IsRemote(MeshOptions options, MeshPeer peer) => peer.Member is null && Dials(options, peer);

    /// <summary>
    /// What must not be run; null when all is well. Settings say it earlier and by name: this is the last line of defence.
    /// </summary>
    public static string? Mistake(MeshOptions options)
    {
        if (options.IsOfMembers) return null;
        if (options.Tls is not null)
        {
            var names = options.Peers.Select(peer => peer.Site).Append(options.Site).Select(site => CertificateNames(site))
                .SelectMany(pair => pair).ToArray();
            return names.Distinct().Count() == names.Length
                ? null
                : "two site names differ only in case or by '-bulk', so certificates cannot tell them apart. Rename one site";
        }

        if (options.Listen is { } listen && !IPAddress.IsLoopback(listen.Address))
            return $"without certificates the mesh listens on loopback only, not on {listen}. Set CHEOPS_MESH_CERT, _KEY and _CA";
        var far = options.Peers.FirstOrDefault(peer => peer.IsDialable && !IsLoopback(peer.Host!));
        return far is null ? null : $"without certificates the mesh dials loopback addresses only, not {far.Site} at {far.Host}. "
            + "Set CHEOPS_MESH_CERT, _KEY and _CA";
    }

    private static string[] CertificateNames(string site) => [MeshTls.NameOf(site, bulk: false), MeshTls.NameOf(site, bulk: true)];

    private static bool IsLoopback(string host) =>
        IPAddress.TryParse(host, out var address) ? IPAddress.IsLoopback(address) : host == "localhost";

    /// <summary>Whether an invited site may keep its links. Another key with the name of one that was removed is another site.</summary>
    internal static bool IsSame(MemberLink? now, MemberLink? before) => now?.Key == before?.Key && now?.IsTaken == before?.IsTaken;

    /// <summary>The configuration's text.</summary>
    /// <param name="options">What the mesh is told to be.</param>
    /// <param name="access">How the agent signs in.</param>
    /// <param name="origin">Where the text comes from, for whoever reads it.</param>
    /// <param name="pings">How the server pings; null for what this site's own setting asks for.</param>
    /// <param name="started">What the server was started with, whose leaf nodes no reload changes; null for a start.</param>
    public static string Generate(
        MeshOptions options, NatsAccess access, string origin = "Written by cheops at every start; changes are lost.", Pings? pings = null,
        MeshOptions? started = null)
    {
        pings ??= Pings.Of(options, options.Heartbeat, isSlow: options is { NatsUrl: not null, IsOfMembers: false });
        var text = new StringBuilder();
        text.AppendLine($"# {origin}");
        text.AppendLine($"server_name: {Quoted($"cheops-{options.Site}{access.NameEnd}")}");
        text.AppendLine($"listen: {Quoted($"{access.Host}:{access.Port}")}");
        text.AppendLine("max_payload: 1MB");
        text.AppendLine("max_pending: 64MB");
        text.AppendLine($"write_deadline: \"{Bounds.NatsPatienceS}s\"");
        text.AppendLine($"ping_interval: \"{pings.Seconds}s\"");
        text.AppendLine($"ping_max: {pings.Unanswered}");
        text.AppendLine("system_account: SYS");
        WriteAccounts(text, options, access);
        WriteLeafNodes(text, started ?? options);
        return text.ToString();
    }

    private static void WriteAccounts(StringBuilder text, MeshOptions options, NatsAccess access)
    {
        text.AppendLine("accounts {");
        foreach (var (peer, bulk) in Lanes(options.Peers)) WriteAccount(text, peer, bulk, access, LeafUser(options, peer, bulk));
        var named = options.Peers.Select(NatsNames.Of).ToHashSet();
        foreach (var (peer, bulk) in Lanes(options.Former.Where(one => named.Add(NatsNames.Of(one)))))
            WriteAccount(text, peer, bulk, access, null);
        foreach (var door in options.Doors)
        {
            text.Append($"  {Quoted(NatsNames.Door(door.Id))} {{ users: [ ");
            text.Append($"{{user: {Quoted(NatsAccess.Doorkeeper(door.Id))}, password: {Quoted(access.Password)}, allowed_connection_types: "
                + $"[\"STANDARD\"]}}");
            text.AppendLine($", {{user: {Quoted(door.Name)}, allowed_connection_types: [\"LEAFNODE\"]}} ] }}");
        }

        text.AppendLine("  SYS { users: [] }");
        text.AppendLine("}");
    }

    private static string? LeafUser(MeshOptions options, MeshPeer peer, bool bulk) => peer.Member is { } member
        ? member.IsTaken ? MemberLink.NameOf(member.Key, bulk) : null
        : options.Tls is not null && !Dials(options, peer) ? MeshTls.NameOf(peer.Site, bulk) : null;

    private static void WriteAccount(StringBuilder text, MeshPeer peer, bool bulk, NatsAccess access, string? leafUser)
    {
        text.Append($"  {Quoted(NatsNames.Account(NatsNames.Of(peer), bulk))} {{ users: [ ");
        text.Append($"{{user: {Quoted(NatsAccess.User(NatsNames.Of(peer), bulk))}, password: {Quoted(access.Password)}, "
            + $"allowed_connection_types: [\"STANDARD\"]}}");
        if (leafUser is not null) text.Append($", {{user: {Quoted(leafUser)}, allowed_connection_types: [\"LEAFNODE\"]}}");
        text.AppendLine(" ] }");
    }

    private static void WriteLeafNodes(StringBuilder text, MeshOptions options)
    {
        text.AppendLine("leafnodes {");
        text.AppendLine($"  {Uncompressed}, no_advertise: $compression");
        if (options.Listen is { } listen)
        {
            text.AppendLine($"  listen: {Quoted(listen.ToString())}");
            if (options.Tls is { } tls)
            {
                // Agents of 0.1.0 that dial an address compare the certificate with this name. With the port apart from it, nats-server
                // keeps the name and does not take it for one more address, which a name server would have to know.
                if (options.Advertise is not null || !options.IsOfMembers)
                    text.AppendLine(
                        $"  advertise: {Quoted(options.Advertise ?? $"{MeshTls.NameOf(options.Site, bulk: false)}/:{listen.Port}")}");
                text.AppendLine($"  tls {{ {Files(tls.Certificate, tls.Key, tls.Ca)}, verify_and_map: true, timeout: {TlsTimeS} }}");
            }
            else
            {
                text.AppendLine("  authorization { users: [");
                foreach (var (peer, bulk) in Lanes(options.Peers).Where(lane => !Dials(options, lane.Peer)))
                {
                    var user = (bulk ? "bulk_" : "link_") + peer.Site;
                    text.AppendLine(
                        $"    {{user: {Quoted(user)}, password: {Quoted(LaboratoryPassword)}, account: "
                        + $"{Quoted(NatsNames.Account(peer.Site, bulk))}}}");
                }

                text.AppendLine("  ] }");
            }
        }

        text.AppendLine("  remotes: [");
        foreach (var (peer, bulk) in Lanes(options.Peers.Where(peer => IsRemote(options, peer))))
        {
            if (!bulk || !options.SharesBulk) WriteRemote(text, options, peer, bulk);
        }

        text.AppendLine("  ]");
        text.AppendLine("}");
    }

    private static void WriteRemote(StringBuilder text, MeshOptions options, MeshPeer peer, bool bulk)
    {
        var both = $"account: {Quoted(NatsNames.Account(peer.Site, bulk))}, {Patient}, {Uncompressed}, hub: $compression";
        var address = peer.Host!.Contains(':', StringComparison.Ordinal) ? $"[{peer.Host}]:{peer.Port}" : $"{peer.Host}:{peer.Port}";
        if (options.Tls is not { } tls)
        {
            var user = (bulk ? "bulk_" : "link_") + options.Site;
            text.AppendLine($"    {{ url: {Quoted($"nats-leaf://{user}:{LaboratoryPassword}@{address}")}, {both} }}");
            return;
        }

        var certificate = bulk ? MeshTls.BulkPath(tls.Certificate) : tls.Certificate;
        var key = bulk ? MeshTls.BulkPath(tls.Key) : tls.Key;
        string[] addresses = options.Addresses.TryGetValue(peer.Host, out var found)
            ? [.. found.Select(one => new IPEndPoint(one, peer.Port).ToString())]
            : [address];
        text.AppendLine($"    {{ urls: [{Urls(HasAddress(options, peer) ? WithName(addresses, peer.Site) : addresses)}]");
        text.AppendLine($"      no_randomize: true, {both}");
        text.AppendLine($"      tls {{ {Files(certificate, key, tls.Ca)}, timeout: {TlsTimeS} }} }}");
    }

    /// <summary>Whether the server has nothing to ask a name server for, except the names that stand for no address.</summary>
    public static bool NeedsNoLookup(MeshOptions options) =>
        options is { IsOfMembers: false, Tls: not null } && options.Peers.All(peer => !Dials(options, peer) || HasAddress(options, peer));

    private static bool HasAddress(MeshOptions options, MeshPeer peer) =>
        options.Addresses.ContainsKey(peer.Host!) || IPAddress.TryParse(peer.Host, out _);

    // The server has no setting for the name that a certificate must have. At an address it wants the first host name among the URLs.
    // It tries that URL too when its turn comes, in vain; so the addresses stand before it several times. It refuses a URL that
    // stands twice, and does not look at paths.
    private static IEnumerable<string> WithName(string[] addresses, string site) =>
        Enumerable.Range(0, Math.Max(addresses.Length, TriesPerName - 1))
            .Select(turn => turn < addresses.Length ? addresses[turn] : $"{addresses[turn % addresses.Length]}/{turn}")
            .Append(MeshTls.NameOf(site, bulk: false) + NameOnly);

    private static string Urls(IEnumerable<string> addresses) =>
        string.Join(", ", addresses.Distinct().Select(one => Quoted($"nats-leaf://{one}")));

    private static IEnumerable<(MeshPeer Peer, bool Bulk)> Lanes(IEnumerable<MeshPeer> peers) =>
        peers.SelectMany(peer => new[] { (peer, false), (peer, true) });

    private static string Files(string certificate, string key, string ca) =>
        $"cert_file: {Quoted(certificate)}, key_file: {Quoted(key)}, ca_file: {Quoted(ca)}";

    private static string Quoted(string text) =>
        $"\"{text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)}\"";
}

using System.Buffers;
using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Text.Json;

namespace Cheops.Proto.Links;

/// <summary>What a heartbeat says beyond its sequence.</summary>
public sealed record HeartbeatStatus
{
    /// <summary>Longest time between two heartbeats that is believed.</summary>
    private const int HeartbeatRestMaxMs = 600_000;

    /// <summary>Characters of the rules for third sites that a heartbeat carries. A site with more tells none.</summary>
    private const int HeartbeatRulesLengthMax = 16 * 1024;

    /// <summary>Bytes of a heartbeat that leaves the status out. One with a status has more.</summary>
    public const int BriefSize = 10;

    /// <summary>Bytes of a brief heartbeat with <see cref="Digests.Fleets"/>. One with a status has more.</summary>
    public const int BriefWithFleetsSize = BriefSize + sizeof(long);

    // The end of the year 9999.
    private const long ClockMaxMs = 253_402_300_799_999;

    /// <summary>The last sequence received from the peer; 0 for none.</summary>
    public ulong Echo { get; init; }

    /// <summary>How long ago that was, in microseconds.</summary>
    public ulong HeldMicroseconds { get; init; }

    /// <summary>Whether the sender has one link for both lanes: the peer's bulk frames must then come over the control link too.</summary>
    public bool SharesBulk { get; init; }

    /// <summary>Whether the site takes no new requests.</summary>
    public bool Draining { get; init; }

    /// <summary>The agent's version.</summary>
    public string AgentVersion { get; init; } = "";

    /// <summary>A random name of the site's durable data, made with it.</summary>
    public string Incarnation { get; init; } = "";

    /// <summary>The site's <see cref="PublicKeys"/>; empty for none.</summary>
    public string SealingKey { get; init; } = "";

    /// <summary>Whether the site holds replicas: it is asked of what another site does not know.</summary>
    public bool HoldsReplicants { get; init; }

    /// <summary>Whether the site passes links between others that have no direct one.</summary>
    public bool Relays { get; init; }

    /// <summary>
    /// Whether the sender hears two agents that have the receiver's name. It keeps the link with the one that was there first.
    /// </summary>
    public bool HearsTwo { get; init; }

    /// <summary>Whether another agent that has the sender's name was there first: this one does not take the link from it.</summary>
    public bool IsSecond { get; init; }

    /// <summary>
    /// Most milliseconds between two of the sender's heartbeats while nothing needs the link; 0 where it does not say, and beats every
    /// second.
    /// </summary>
    public int RestMs { get; init; }

    /// <summary>The sender's <c>CHEOPS_HEARTBEAT</c> in milliseconds; 0 for the default.</summary>
    public int HeartbeatMs { get; init; }

    /// <summary>The longest <c>CHEOPS_HEARTBEAT</c> that the sender follows; 0 for any.</summary>
    public int HeartbeatMaxMs { get; init; }

    /// <summary>The sender's time, in milliseconds since 1970, at which its frames' "sent at" was 0; 0 where it does not say.</summary>
    public long ClockMs { get; init; }

    /// <summary>What the two sites need not compare while it is equal.</summary>
    public Digests Digests { get; init; } = Digests.None;

    /// <summary>The sites of <see cref="RoundTrips"/> that the sender has no direct link with now. Told on metered links.</summary>
    public ImmutableArray<string> Away { get; init; } = [];

    /// <summary>The same sites and those with a sick disk, told on all links by a site that passes changes on for others.</summary>
    public ImmutableArray<string> Unlinked { get; init; } = [];

    /// <summary>Whether the sender needs the link, and wants to hear at once that the receiver is there.</summary>
    public bool Asks { get; init; }

    /// <summary>The newest version of groups' entries that the agent reads; 1 where it does not say.</summary>
    public byte EntriesRead { get; init; } = 1;

    /// <summary>The services offered, each with its version (<c>major.minor</c> or empty).</summary>
    public ImmutableDictionary<string, string> Services { get; init; } = ImmutableDictionary<string, string>.Empty;

    /// <summary>The services that do not answer, each with the reason.</summary>
    public ImmutableDictionary<string, string> Troubles { get; init; } = ImmutableDictionary<string, string>.Empty;

    /// <summary>The services that respond but keep failing changes, with commas between.</summary>
    public string Failing { get; init; } = "";

    /// <summary>The state of the sender's disk; working where it does not say.</summary>
    public DiskState Disk { get; init; }

    /// <summary>Whether the sender's syncs take a second or more.</summary>
    public bool HasSlowDisk { get; init; }

    /// <summary>What the sender allows the receiver, by service and <c>*</c> for the others; empty when it may write to all.</summary>
    public ImmutableDictionary<string, string> Allows { get; init; } = ImmutableDictionary<string, string>.Empty;

    /// <summary>What the sender allows third sites; empty when all may write, or the receiver may not.</summary>
    public string Rules { get; init; } = "";

    /// <summary>The services for which the sender wants users' names, and no credentials, with commas between.</summary>
    public string UserServices { get; init; } = "";

    /// <summary>Round-trip times to other sites in microseconds.</summary>
    public ImmutableDictionary<string, long> RoundTrips { get; init; } = ImmutableDictionary<string, long>.Empty;

    /// <summary>Encodes the payload of a heartbeat.</summary>
    public ReadOnlyMemory<byte> Encode()
    {
        var buffer = new ArrayBufferWriter<byte>(512);
        var numbers = buffer.GetSpan(16);
        BinaryPrimitives.WriteUInt64LittleEndian(numbers, Echo);
        BinaryPrimitives.WriteUInt64LittleEndian(numbers[8..], HeldMicroseconds);
        buffer.Advance(16);
        using var json = new Utf8JsonWriter(buffer);
        json.WriteStartObject();
        json.WriteBoolean("draining", Draining);
        if (SharesBulk) json.WriteBoolean("sharesBulk", true);
        json.WriteString("agent", AgentVersion);
        json.WriteString("incarnation", Incarnation);
        WriteKeys(json, PublicKeys.Parse(SealingKey));
        if (HoldsReplicants) json.WriteBoolean("replicants", true);
        if (Relays) json.WriteBoolean("relays", true);
        if (HearsTwo) json.WriteBoolean("hearsTwo", true);
        if (IsSecond) json.WriteBoolean("second", true);
        if (RestMs > 0) json.WriteNumber("rest", RestMs);
        if (HeartbeatMs > 0) json.WriteNumber("heartbeat", HeartbeatMs);
        if (HeartbeatMaxMs > 0) json.WriteNumber("heartbeatMax", HeartbeatMaxMs);
        if (ClockMs != 0) json.WriteNumber("clock", ClockMs);
        WriteDigests(json);
        WriteNames(json, "away", Away);
        WriteNames(json, "unlinked", Unlinked);
        if (Asks) json.WriteBoolean("asks", true);
        if (EntriesRead > 1) json.WriteNumber("entries", EntriesRead);
        WriteMembers(json, "services", Services);
        if (!Troubles.IsEmpty) WriteMembers(json, "troubles", Troubles);
        if (!Allows.IsEmpty) WriteMembers(json, "allows", Allows);
        if (Rules.Length is > 0 and <= HeartbeatRulesLengthMax) json.WriteString("rules", Rules);
        WriteServiceLists(json);
        WriteDisk(json);
        json.WriteStartObject("roundTrips");
        foreach (var (name, microseconds) in RoundTrips) json.WriteNumber(name, microseconds);
        json.WriteEndObject();
        json.WriteEndObject();
        json.Flush();
        return buffer.WrittenMemory;
    }

    /// <summary>Encodes only what is new in each heartbeat, for a receiver that holds the rest.</summary>
    public ReadOnlyMemory<byte> EncodeBrief(bool withFleets = false)
    {
        var brief = new byte[withFleets ? BriefWithFleetsSize : BriefSize];
        if (withFleets) BinaryPrimitives.WriteInt64LittleEndian(brief.AsSpan(BriefSize), Digests.Fleets);
        BinaryPrimitives.WriteUInt64LittleEndian(brief, (Echo << 8) | (Asks ? 1UL : 0));
        BinaryPrimitives.WriteUInt32LittleEndian(brief.AsSpan(6), (uint)Math.Min(HeldMicroseconds, uint.MaxValue));
        return brief;
    }

    /// <summary>This status, with what a later brief heartbeat says.</summary>
    public HeartbeatStatus WithBrief(ReadOnlySpan<byte> brief) => this with
    {
        Asks = (brief[0] & 1) != 0,
        Echo = (BinaryPrimitives.ReadUInt64LittleEndian(brief) >> 8) & 0xFF_FFFF_FFFF,
        HeldMicroseconds = BinaryPrimitives.ReadUInt32LittleEndian(brief[6..]),
        Digests = brief.Length == BriefSize
            ? Digests
            : Digests with { Fleets = BinaryPrimitives.ReadInt64LittleEndian(brief[BriefSize..]) },
    };

    private static void WriteNames(Utf8JsonWriter json, string member, ImmutableArray<string> names)
    {
        if (!names.IsEmpty) json.WriteString(member, string.Join(',', names.AsSpan()));
    }

    private static ImmutableArray<string> Names(JsonElement root, string member) =>
        root.TryGetProperty(member, out var names) ? [.. (names.GetString() ?? "").Split(',', Bounds.SiteCountMax)] : [];

    private void WriteDigests(Utf8JsonWriter json)
    {
        if (Digests.Groups != 0) json.WriteNumber("groups", Digests.Groups);
        if (Digests.Catalog != 0) json.WriteNumber("catalog", Digests.Catalog);
        if (Digests.Samples != 0) json.WriteNumber("samples", Digests.Samples);
        if (Digests.Fleets != 0) json.WriteNumber("fleets", Digests.Fleets);
    }

    private void WriteServiceLists(Utf8JsonWriter json)
    {
        if (UserServices.Length > 0) json.WriteString("users", UserServices);
        if (Failing.Length > 0) json.WriteString("failing", Failing);
    }

    private void WriteDisk(Utf8JsonWriter json)
    {
        if (Disk != DiskState.Working) json.WriteString("disk", Disk.Name());
        if (HasSlowDisk) json.WriteBoolean("slowDisk", true);
    }

    // Whatever a later version calls a sick disk, it is a sick one.
    private static DiskState DiskIn(JsonElement root) => Text(root, "disk") switch
    {
        "" => DiskState.Working,
        "full" => DiskState.Full,
        "stalled" => DiskState.Stalled,
        _ => DiskState.Failed,
    };

    private static string ServicesIn(JsonElement root, string member) =>
        root.TryGetProperty(member, out var names) && names.GetString() is { } text
            ? string.Join(',', text.Split(',').Where(static name => Scopes.ScopeParser.IsName(name)).Take(Bounds.HeartbeatServicesMax))
            : "";

    private static void WriteMembers(Utf8JsonWriter json, string name, ImmutableDictionary<string, string> members)
    {
        json.WriteStartObject(name);
        foreach (var (key, value) in members) json.WriteString(key, value);
        json.WriteEndObject();
    }

    /// <summary>Decodes the payload of a heartbeat; null when it is malformed or breaks a bound.</summary>
    public static HeartbeatStatus? Decode(ReadOnlySpan<byte> payload)
    {
        if (payload.Length < 18) return null;
        try
        {
            var reader = new Utf8JsonReader(payload[16..], new JsonReaderOptions { MaxDepth = 8 });
            using var document = JsonDocument.ParseValue(ref reader);
            var root = document.RootElement;
            return new HeartbeatStatus
            {
                Echo = BinaryPrimitives.ReadUInt64LittleEndian(payload),
                HeldMicroseconds = BinaryPrimitives.ReadUInt64LittleEndian(payload[8..]),
                Draining = root.TryGetProperty("draining", out var draining) && draining.GetBoolean(),
                SharesBulk = root.TryGetProperty("sharesBulk", out var shares) && shares.GetBoolean(),
                AgentVersion = Text(root, "agent"),
                Incarnation = Text(root, "incarnation"),
                SealingKey = ReadKeys(root).ToString(),
                HoldsReplicants = root.TryGetProperty("replicants", out var replicants) && replicants.GetBoolean(),
                Relays = root.TryGetProperty("relays", out var relays) && relays.GetBoolean(),
                HearsTwo = root.TryGetProperty("hearsTwo", out var hearsTwo) && hearsTwo.GetBoolean(),
                IsSecond = root.TryGetProperty("second", out var second) && second.GetBoolean(),
                RestMs = (int)Math.Clamp(Number(root, "rest"), 0, HeartbeatRestMaxMs),
                HeartbeatMs = (int)Math.Clamp(Number(root, "heartbeat"), 0, Bounds.HeartbeatSettingMaxMs),
                HeartbeatMaxMs = (int)Math.Clamp(Number(root, "heartbeatMax"), 0, Bounds.HeartbeatSettingMaxMs),
                ClockMs = Math.Clamp(Number(root, "clock"), -ClockMaxMs, ClockMaxMs),
                Digests = new Digests(Number(root, "groups"), Number(root, "catalog"), Number(root, "samples"))
                {
                    Fleets = Number(root, "fleets"),
                },
                Away = Names(root, "away"),
                Unlinked = Names(root, "unlinked"),
                Asks = root.TryGetProperty("asks", out var asks) && asks.GetBoolean(),
                EntriesRead = root.TryGetProperty("entries", out var entries) && entries.TryGetByte(out var version) && version > 0
                    ? version
                    : (byte)1,
                Services = Members(root, "services", Bounds.HeartbeatServicesMax, value => Limited(value.GetString())),
                Troubles = Members(root, "troubles", Bounds.HeartbeatServicesMax, value => Printable(Limited(value.GetString()))),
                Allows = Members(root, "allows", Bounds.HeartbeatServicesMax + 1, value => Limited(value.GetString())),
                Rules = root.TryGetProperty("rules", out var rules) && rules.GetString() is { Length: <= HeartbeatRulesLengthMax } t
                    ? Printable(t)
                    : "",
                UserServices = ServicesIn(root, "users"),
                Failing = ServicesIn(root, "failing"),
                Disk = DiskIn(root),
                HasSlowDisk = root.TryGetProperty("slowDisk", out var slowDisk) && slowDisk.GetBoolean(),
                RoundTrips = Members(root, "roundTrips", Bounds.SiteCountMax, value => Math.Clamp(value.GetInt64(), 0, 3_600_000_000)),
            };
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or FormatException)
        {
            return null;
        }
    }

    private static long Number(JsonElement root, string name) =>
        root.TryGetProperty(name, out var value) && value.TryGetInt64(out var number) ? number : 0;

    private static string Text(JsonElement root, string name) =>
        root.TryGetProperty(name, out var value) ? Limited(value.GetString()) : "";

    private static void WriteKeys(Utf8JsonWriter json, PublicKeys keys)
    {
        if (keys.Shared.Length > 0) json.WriteString("sealingKey", keys.Shared);
        if (keys.Separate.Length > 0) json.WriteString("keys", keys.Separate);
    }

    private static PublicKeys ReadKeys(JsonElement root) => new(
        Text(root, "sealingKey"),
        root.TryGetProperty("keys", out var keys) && keys.GetString() is { Length: <= PublicKeys.SeparateLengthMax } text ? text : "");

    // It is shown to people at other sites.
    private static string Printable(string text) => text.Any(char.IsControl) ? "" : text;

    private static string Limited(string? text) => text is { Length: <= 128 } ? text : "";

    private static ImmutableDictionary<string, T> Members<T>(JsonElement root, string name, int countMax, Func<JsonElement, T> read)
    {
        if (!root.TryGetProperty(name, out var members)) return ImmutableDictionary<string, T>.Empty;
        var found = ImmutableDictionary.CreateBuilder<string, T>();
        foreach (var member in members.EnumerateObject().Take(countMax))
        {
            if (member.Name.Length is > 0 and <= Bounds.SiteNameLengthMax) found[member.Name] = read(member.Value);
        }

        return found.ToImmutable();
    }
}

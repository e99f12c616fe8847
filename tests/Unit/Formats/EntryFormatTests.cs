using System.Collections.Immutable;
using System.Text.Json;
using Cheops.Proto.Operations;
using static Cheops.Tests.Unit.Formats.Wire;

namespace Cheops.Tests.Unit.Formats;

/// <summary>Every kind of entry and record in each of its versions, against the bytes of proto/Operations/ENTRIES.md.</summary>
public sealed class EntryFormatTests
{
    private const string Shares = "Site1=2, Site2=1; spec.replicas=6; Site1=5; Site2";

    private static readonly JsonSerializerOptions Values = new() { IncludeFields = true, IgnoreReadOnlyProperties = true };
    private static readonly ImmutableSortedDictionary<string, string> None = ImmutableSortedDictionary<string, string>.Empty;
    private static readonly OperationId Seven = new(7);
    private static readonly ReplicantKey Order = new("shop", "/v1/orders", "42");
    private static readonly byte[] OrderBytes = Key("shop", "/v1/orders", "42");
    private static readonly ServiceResult Created = new(201, "101", "made");
    private static readonly byte[] CreatedBytes = [.. Int(201), .. Text("101"), .. Text("made")];

    private static readonly Operation Change = new()
    {
        Id = Seven,
        Kind = OperationKind.Update,
        RetrySafety = RetrySafety.JournalFirst,
        HasBody = true,
        AtUnixMs = Time,
        Origin = "Site1",
        Replicant = Order,
        Resource = "orders",
        Method = "PATCH",
        Target = "/v1/orders/42?x=1",
        Headers = Raw("Host: shop\r\n"),
        Body = Raw("{}"),
        BodySize = 2,
        User = "zoe",
        UserGroups = ["devs", "ops"],
        Credentials = [("Site2", new byte[] { 8, 9 })],
    };

    private static readonly ReplicantRecord Plain = new()
    {
        Key = Order,
        Resource = "orders",
        Group = new GroupId(5),
        CreatedBy = new OperationId(6),
        CreatedUnixMs = Time,
        Moves = 3,
        Method = "PUT",
        User = "zoe",
        UserGroups = ["devs"],
        LocalIds = None.Add("Site1", "101").Add("Site2", "201"),
    };

    private static readonly ReplicantRecord Identified = Plain with { Identities = None.Add("Site1", "uid") };
    private static readonly ReplicantRecord Divided = Identified with { Operator = 3, Shares = Shares };
    private static readonly byte[] SamenessBytes = [.. Int(1), .. Text("Site1"), .. Text("uid")];
    private static readonly byte[] Version2 = RecordBytes(2, 0);
    private static readonly byte[] Version3 = [.. RecordBytes(3, 0), .. SamenessBytes, 0];
    private static readonly byte[] Version4 = [.. RecordBytes(4, 3), .. SamenessBytes, 0, .. Text(Shares)];

    [Fact]
    public void A_proposal_has_version_1_and_a_divided_one_version_3()
    {
        Pin(new ProposedEntry(Change), [1, 1, .. ChangeBytes()]);
        Pin(new ProposedEntry(Change with { Operator = 3 }), [3, 1, .. ChangeBytes(replication: 3)]);
        byte[] hash = [.. Enumerable.Range(1, 32).Select(one => (byte)one)];
        Pin(
            new ProposedEntry(Change with { Body = default, BodyHash = hash, BodySize = 5_000_000_000 }),
            [1, 1, .. ChangeBytes(body: [.. Bytes([]), .. Bytes(hash), .. Long(5_000_000_000)])]);
    }

    [Fact]
    public void An_outcome_has_the_sameness_from_version_2_on()
    {
        var entry = new OutcomeEntry(Seven, "Site1", Decision.Refused, "42", Created, 9);
        byte[] first = [1, 2, .. Id(7), .. Text("Site1"), 2, .. CreatedBytes, .. Text("42"), .. Long(9)];
        Pin(entry, first);
        entry = entry with { Answer = Created with { Identity = "uid" } };
        Pin(entry, [2, 2, .. Id(7), .. Text("Site1"), 2, .. CreatedBytes, .. Text("uid"), .. Text("42"), .. Long(9)]);
        Assert.Equal(first, entry.Encode(1).ToArray());
    }

    [Fact]
    public void An_outcome_that_gives_a_change_up_needs_version_13() => Pin(
        new OutcomeEntry(Seven, "Site1", Decision.GivenUp, "", Created with { Effect = ReadOnlyMemory<byte>.Empty }, 9),
        [13, 2, 0, .. Id(7), .. Text("Site1"), 5, .. CreatedBytes, .. Text(""), .. Text(""), .. Long(9), .. Text("")]);

    [Fact]
    public void What_a_following_site_reports_has_the_sameness_from_version_2_on()
    {
        var one = new AppliedEntry(Seven, "Site2", SiteResult.InDoubt, Created);
        byte[] first = [1, 3, .. Id(7), .. Text("Site2"), 4, .. CreatedBytes];
        Pin(one, first);
        one = one with { Answer = Created with { Identity = "uid" } };
        Pin(one, [2, .. first[1..], .. Text("uid")]);
        Assert.Equal(first, one.Encode(1).ToArray());

        var many = new AppliedManyEntry("Site2", [(Seven, new(201, "101", "")), (new(8), new(204, "", ""))]);
        byte[] seven = [.. Id(7), .. Int(201), .. Text("101")], eight = [.. Id(8), .. Int(204), .. Text("")];
        first = [1, 16, .. Text("Site2"), .. Int(2), .. seven, .. eight];
        Pin(many, first);
        many = new AppliedManyEntry("Site2", many.Applied.SetItem(0, (Seven, new(201, "101", "") { Identity = "uid" })));
        Pin(many, [2, 16, .. Text("Site2"), .. Int(2), .. seven, .. Text("uid"), .. eight, .. Text("")]);
        Assert.Equal(first, many.Encode(1).ToArray());
    }

    [Fact]
    public void The_small_entries_have_version_1()
    {
        Pin(new DeciderEntry(Seven, "Site1", "Site2"), [1, 4, .. Id(7), .. Text("Site1"), .. Text("Site2")]);
        Pin(
            new ResolvedEntry(Seven, "Site2", Resolve.Done, "201", "42"),
            [1, 5, .. Id(7), .. Text("Site2"), 3, .. Text("201"), .. Text("42")]);
        Pin(
            new ClosingEntry(Change with { Kind = OperationKind.Move }, ["Site2", "Site3"], true),
            [1, 6, .. ChangeBytes(kind: 4), .. Texts("Site2", "Site3"), 1]);
        Pin(new MovedEntry(Seven, Order, 9), [1, 8, .. Id(7), .. OrderBytes, .. Long(9)]);
        Pin(new RemovedEntry("Site3"), [1, 9, .. Text("Site3")]);
        Pin(new FreedEntry(Seven, Order), [1, 10, .. Id(7), .. OrderBytes]);
    }

    [Fact]
    public void An_opening_has_the_version_that_its_record_needs()
    {
        byte[] head = [7, .. Id(7), .. OrderBytes, .. Bytes(Id(4)), .. Texts("Site1", "Site2"), .. Long(9)];
        byte[] Opening(byte version, byte[] record) =>
        [
            version, .. head, .. Bytes(record), .. Text(""), .. Int(1), .. Bytes(ChangeBytes()),
            .. Int(1), .. Text("Site3"), .. Texts("Site1", "Site3"), .. Long(2),
        ];
        var entry = new OpeningEntry(Seven, Order, new GroupId(4), ["Site1", "Site2"], 9, Plain, "", [Change])
        {
            Former = [new FormerSite("Site3", ["Site1", "Site3"], 2)],
        };
        Pin(entry, Opening(1, Version2));
        Pin(entry with { Record = Identified }, Opening(2, Version3));
        Pin(entry with { Record = Divided }, Opening(3, Version4));
        Assert.Equal(Opening(1, Version2), (entry with { Record = Identified }).Encode(1).ToArray());
        Pin(
            entry with { Record = null, Reason = "called off", Copies = [], Former = [] },
            [1, .. head, .. Bytes([]), .. Text("called off"), .. Int(0), .. Int(0)]);
    }

    [Fact]
    public void An_adoption_has_version_2_and_a_divided_one_version_3()
    {
        Pin(new AdoptedEntry(Plain, []), [2, 11, .. Bytes(Version2), .. Int(0)]);
        Pin(new AdoptedEntry(Identified, [Change]), [2, 11, .. Bytes(Version3), .. Int(1), .. Bytes(ChangeBytes())]);
        Pin(new AdoptedEntry(Divided, []), [3, 11, .. Bytes(Version4), .. Int(0)]);
    }

    [Fact]
    public void A_return_and_a_lapse_have_version_4()
    {
        Pin(new ReturnedEntry("Site3", KeepsReplicas: true), [4, 32, .. Text("Site3"), 1]);

        var read = Change with { Kind = OperationKind.Update, Method = "GET", RetrySafety = RetrySafety.Idempotent };
        byte[] operation = [.. new ProposedEntry(read).Encode().Span[2..]];
        Pin(new LapseEntry(read, new ServiceResult(410, "", "gone")), [4, 33, .. operation, .. Int(410), .. Text("gone")]);
        Assert.Null(GroupEntry.Decode(new LapseEntry(read with { Method = "PUT" }, new ServiceResult(0, "", "")).Encode()));
    }

    [Fact]
    public void A_confirmation_has_version_8() => Pin(
        new ConfirmedEntry(new("s", "/c", "1"), "A", "u"), [8, 37, .. Text("s"), .. Text("/c"), .. Text("1"), .. Text("A"), .. Text("u")]);

    [Fact]
    public void The_entries_of_a_handover_have_version_6()
    {
        var key = new ReplicantKey("s", "/c", "1");
        byte[] named = [.. Text("s"), .. Text("/c"), .. Text("1")];
        Pin(new LeftEntry(default, key, ["A"]), [6, 34, .. new byte[16], .. named, .. Int(1), .. Text("A")]);
        var opening = new OpeningEntry(default, key, default, ["A"], 0, null, "", []);
        Assert.NotNull(GroupEntry.Decode(opening.Encode()));
        Assert.Null(GroupEntry.Decode(opening.Encode(5)));
    }

    [Fact]
    public void A_user_whose_name_is_not_ascii_has_version_5_and_is_read_in_all()
    {
        static byte[] Accented(byte[] bytes)
        {
            var at = bytes.AsSpan().IndexOf(Text("zoe"));
            return [.. bytes[..at], .. Text("zoë"), .. bytes[(at + Text("zoe").Length)..]];
        }

        Pin(new ProposedEntry(Change with { User = "zoë" }), [5, 1, .. Accented(ChangeBytes())]);
        Pin(Divided with { User = "zoë" }, [5, .. Accented(Version4[1..])]);
        Assert.Equal("zoë", Assert.IsType<ProposedEntry>(GroupEntry.Decode((byte[])[1, 1, .. Accented(ChangeBytes())])).Operation.User);
        Assert.Equal("zoë", ReplicantRecord.Decode(Accented(Version2))!.User);
    }

    [Fact]
    public void Sealed_parts_stand_behind_the_tag_in_version_10()
    {
        var entry = new AppliedEntry(Seven, "Site2", SiteResult.Failed, new(409, "", ""))
        {
            Parts = [new(Seven, IsResponse: true, (byte[])[1, 2], (byte[])[3])],
        };
        byte[] rest = [.. Bytes([3]), .. Id(7), .. Text("Site2"), 2, .. Int(409), .. Text(""), .. Text(""), .. Text("")];
        byte[] bytes = [10, 3, 1, .. Id(7), 1, .. Bytes([1, 2]), .. rest];
        Assert.Equal(bytes, entry.Encode().ToArray());
        Assert.Equal(bytes, GroupEntry.Decode(bytes)!.Encode(read: 1).ToArray());
        Assert.Equal([10, 3, 1, .. Id(7), 1, .. Int(0), .. rest], SealedPart.ReplaceKeys(bytes, static (_, _) => default).ToArray());
        var response = entry.Answer with { Excerpt = "no", Effect = (byte[])[4] };
        Assert.Equal([.. Text("no"), 1, .. Bytes([4])], SealedPart.ContentOf(response).ToArray());
        for (var size = 0; size < bytes.Length; size++) Assert.Null(GroupEntry.Decode(bytes.AsMemory(0, size)));
    }

    [Fact]
    public void Other_versions_and_tags_are_not_read()
    {
        Assert.NotNull(GroupEntry.Decode((byte[])[3, 9, .. Text("Site3")]));
        Assert.Null(GroupEntry.Decode((byte[])[0, 9, .. Text("Site3")]));
        Assert.Null(GroupEntry.Decode((byte[])[15, 9, 0, .. Text("Site3")]));
        Assert.Null(GroupEntry.Decode((byte[])[1, 12, .. Text("Site3")]));
        Assert.Null(ReplicantRecord.Decode((byte[])[1, .. Version2[1..]]));
        Assert.Null(ReplicantRecord.Decode((byte[])[7, .. Version4[1..]]));
    }

    [Fact]
    public void A_replicant_record_has_the_lowest_version_that_says_all_of_it()
    {
        Pin(Plain, Version2);
        Pin(Identified, Version3);
        Pin(Divided, Version4);
        Pin(Identified with { IsTerminating = true }, [.. Version3[..^1], 1]);
        Pin(
            Identified with { Earlier = new EarlierReplica(new OperationId(2), "100", "old") },
            [.. Version3[..^1], 2, .. Id(2), .. Text("100"), .. Text("old")]);
        Assert.Equal(Version2, Identified.Encode(2).ToArray());
        Assert.Equal([.. RecordBytes(3, 3), .. SamenessBytes, 0], Divided.Encode(3).ToArray());
    }

    [Fact]
    public void Moves_and_removed_sites_are_written_and_read()
    {
        var mark = new MoveMark(9, MoveMarkKind.Opened, Seven, new GroupId(4), ["Site1"], 8) { Former = [new("Site3", ["Site3"], 2)] };
        var moves = new ReplicantMoves(Order, [mark]);
        byte[] bytes =
        [
            2, .. OrderBytes, .. Int(1), .. Long(9), 2, .. Id(7), .. Bytes(Id(4)), .. Texts("Site1"), .. Long(8),
            .. Int(1), .. Text("Site3"), .. Texts("Site3"), .. Long(2),
        ];
        Same(moves, bytes, moves.Encode(), ReplicantMoves.Decode(bytes));

        var removed = new Dictionary<string, long> { ["Site3"] = 9 };
        bytes = [1, .. Int(1), .. Text("Site3"), .. Long(9)];
        Same(removed, bytes, RemovedSites.Encode(removed), RemovedSites.Decode(bytes));
    }

    [Fact]
    public void Shares_are_written_and_read_as_text()
    {
        var division = new Division([new("Site1", 2), new("Site2", 1)], [new("spec.replicas", 6)]);
        var whole = division with { Own = [new("Site1", 5)], Away = ["Site2"] };
        Assert.Equal(Shares, whole.ToString());
        Assert.Equal(JsonSerializer.Serialize(whole), JsonSerializer.Serialize(Division.Parse(Shares)));
        Assert.Equal("Site1=101, Site2=101; spec.replicas=6", division.KeepingWeights().ToString());
        Assert.Equal("Site1=2, Site2=1; ", (division with { Totals = [] }).ToString());
        var nested = Division.Parse("Site1=1, Site2=1, Site3=1; n=6; ; ; (Site1 & Site2) % Site3")!;
        Assert.Equal([3, 3, 3], nested.Sites.Select(site => nested.ShareOf(site, "n")));
        Assert.Equal("Site1=1, Site2=1, Site3=1; n=6; ; ; (Site1 & Site2) % Site3", nested.ToString());
    }

    private static byte[] ChangeBytes(byte kind = 2, byte replication = 0, byte[]? body = null) =>
    [
        .. Id(7), kind, replication, 3, 1, .. Long(Time), .. Text("Site1"), .. OrderBytes, .. Text("orders"), .. Text("PATCH"),
        .. Text("/v1/orders/42?x=1"), .. Text("Host: shop\r\n"), .. body ?? [.. Text("{}"), .. Bytes([]), .. Long(2)],
        .. Text("zoe"), .. Texts("devs", "ops"), .. Int(1), .. Text("Site2"), .. Bytes([8, 9]),
    ];

    private static byte[] RecordBytes(byte version, byte replication) =>
    [
        version, replication, .. OrderBytes, .. Text("orders"), .. Bytes(Id(5)), .. Id(6), .. Long(Time), .. Int(3), .. Text("PUT"),
        .. Text("zoe"), .. Texts("devs"), .. Int(2), .. Text("Site1"), .. Text("101"), .. Text("Site2"), .. Text("201"),
    ];

    private static void Pin(GroupEntry entry, byte[] bytes) => Same(entry, bytes, entry.Encode(), GroupEntry.Decode(bytes));

    private static void Pin(ReplicantRecord record, byte[] bytes) => Same(record, bytes, record.Encode(), ReplicantRecord.Decode(bytes));

    // As JSON, since records compare their arrays by reference.
    private static void Same(object value, byte[] bytes, ReadOnlyMemory<byte> written, object? read)
    {
        Assert.Equal(Convert.ToHexString(bytes), Convert.ToHexString(written.Span));
        Assert.IsType(value.GetType(), read);
        Assert.Equal(JsonSerializer.Serialize(value, Values), JsonSerializer.Serialize(read, Values));
    }
}

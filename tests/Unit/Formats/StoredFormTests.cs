using Cheops.Proto.Operations;
using static Cheops.Tests.Unit.Formats.Wire;

namespace Cheops.Tests.Unit.Formats;

/// <summary>What a running site writes into its table, its journal and snapshots.</summary>
public sealed class StoredFormTests : RecordedSites
{
    private static readonly GroupId Pair = GroupId.Read(Group("Site1", "Site2"));

    // Entries are not sealed for such peers, so all of their bytes can be pinned. Sealing only encrypts parts of the same fields.
    protected override Task BeforeStartAsync()
    {
        Sites.EntryVersion = GroupEntry.Effects;
        return Task.CompletedTask;
    }

    [Fact]
    public async Task The_table_has_replicants_under_their_names_paths_and_ids()
    {
        await CreateAsync(Maps, """{"metadata":{"name":"web","finalizers":["keep"]}}""");
        await SendAsync("Site1", $"DELETE {Web}");
        await CreateAsync("/v1/orders", "{}");
        await CreateAsync("/v1/stores/north/shelves", "{}");
        await CreateAsync(Deployments, Deployment(5), "Site1 % Site2");
        await CreateAsync("/api/v1/namespaces", """{"metadata":{"name":"b"}}""", "Site1 % Site2");
        await Sites.PassAsync(10_000);
        RecordTable("Site2");
        Golden.Add("the checkpoint's mark", Layouts.Show(
            Sites["Site2"].Table.Crash().Mark, mark => mark.Byte("version").Many("groups", one => one.Group("id").Varying("replayFrom"))));
        Golden.Check("stored-table");
    }

    [Fact]
    public async Task A_snapshot_has_replicants_moves_removed_sites_and_open_operations()
    {
        await CreateAsync(Maps, Map("web"));
        At("Site2").Refuse("PATCH", 422);
        await SendAsync("Site1", $"PATCH {Web}", Map("web", "two"));
        await CreateAsync(Maps, Map("moving"));
        At("Site1").Refuse($"GET {Maps}/moving", 503);
        At("Site2").Refuse($"GET {Maps}/moving", 503);
        await ApiAsync("Site1", Command($"{Maps}/moving", "sites?add=Site3"));
        var before = await SnapshotAsync();
        Golden.AddSet("pieces", before);

        CutOff("Site2");
        await ApiAsync("Site1", "POST removed-sites/Site2");
        Golden.AddSet("new pieces after a site is removed", (await SnapshotAsync()).Except(before));
        RecordTable("Site1", "VX");
        Golden.Check("stored-snapshot");
    }

    [Fact]
    public async Task The_pieces_of_a_snapshot_are_read_and_the_open_ones_kept_in_the_table()
    {
        await CreateAsync("/v1/tags", """{"id":"first"}""");
        byte[] record =
        [
            2, 0, .. Key("kube", Maps, "web"), .. Text("configmaps"), .. Bytes(Group("Site1", "Site2")), .. Id(6), .. Long(Time), .. Int(0),
            .. Text("POST"), .. Text("dev"), .. Texts("devs"),
            .. Int(2), .. Text("Site1"), .. Text("web"), .. Text("Site2"), .. Text("web"),
        ];
        byte[] moves =
        [
            2, .. Key("kube", Maps, "web"), .. Int(1), .. Long(92), 1, .. Id(8), .. Bytes(Group("Site2")), .. Texts("Site2"), .. Long(0),
            .. Int(0),
        ];
        byte[][] pieces =
        [
            [(byte)'X', .. Text("Site3"), .. Long(90)],
            [(byte)'R', .. Bytes(record)],
            [(byte)'M', .. Bytes(moves)],
            [(byte)'C', .. Bytes([1, 6, .. OperationOn("web", 8, 4, "GET", Web, ""), .. Texts("Site2"), 0]), .. Long(92)],
            [
                (byte)'O', .. Bytes([1, 1, .. OperationOn("web", 7, 2, "PUT", Web, Map("web"))]),
                .. Long(91), .. Int(0), .. Id(7), .. Text("Site1"), .. Long(0), 1, .. Text("web"), .. Int(2),
                .. Text("Site1"), 1, 1, .. Int(200), .. Text("web"), .. Text(""),
                .. Text("Site2"), 4, 1, .. Int(502), .. Text(""), .. Text("lost"),
            ],
        ];
        await Sites["Site1"].Machines[Pair].RestoreAsync(100, StreamAsync(pieces));
        await RecordApiAsync("replicants", "GET replicants?look=0");
        var listed = (await RecordApiAsync("operations", "GET operations"))["operations"]!.AsArray();
        Assert.Equal([92, 91], listed.Select(one => (int)one!["index"]!));
        RecordTable("Site1", "SVX");
        Assert.Equal([1, .. Int(1), .. Bytes(Group("Site1", "Site2")), .. Long(101)], Sites["Site1"].Table.Crash().Mark.ToArray());
        Golden.Check("stored-snapshot-read");
    }

    [Fact]
    public async Task The_journal_notes_a_request_before_it_is_sent_and_then_its_response()
    {
        var (_, create) = await CreateAsync("/v1/orders", "{}");
        Golden.Name(create, "create");
        var records = new List<string>();
        Sites["Site2"].OperationLog.Sync();
        Sites["Site2"].OperationLog.Crash(new Random(1), (long _, in LogRecord record, ReadOnlySpan<byte> payload) => records.Add(
            $"kind={record.Kind} owner={record.Group} index={record.Index} term={record.Term}\n  "
            + Layouts.Show(payload.ToArray(), note => note.Id("group").Varying("index").Id("operation").Int("status").Text("localId"))));
        Golden.Add("the log of Site2", records);
        Golden.Check("stored-journal");
    }

    private async Task<List<string>> SnapshotAsync()
    {
        var pieces = new List<string>();
        await foreach (var piece in Sites["Site1"].Machines[Pair].CaptureAsync()) pieces.Add(Layouts.Show(piece, one => one.Piece()));
        return pieces;
    }

    private static async IAsyncEnumerable<ReadOnlyMemory<byte>> StreamAsync(byte[][] pieces)
    {
        foreach (var piece in pieces) yield return await Task.FromResult(piece);
    }

    private void RecordTable(string site, string? letters = null)
    {
        var rows = new List<string>();
        Sites[site].Table.Visit([], (key, value) =>
        {
            if (letters?.Contains((char)key[0], StringComparison.Ordinal) == false) return true;
            var row = $"{Layouts.Show(key.ToArray(), KeyLayout(key))}\n{Layouts.Show(value.ToArray(), ValueLayout(key))}";
            rows.Add(row.Replace("\n", "\n  ", StringComparison.Ordinal));
            return true;
        });
        Golden.AddSet($"the table of {site}: each key, and below it its value", rows);
    }

    private static Func<Layouts, Layouts> KeyLayout(ReadOnlySpan<byte> key) => ((char)key[0], key.Length) switch
    {
        ('S', > 17) => one => one.Letter(out _).Id("group").Long("index").Int("number"),
        ('R' or 'V' or 'X' or 'S', _) => one => one.Letter(out _).Id("group").Rest("rest"),
        _ => one => one.Letter(out _).Rest("rest"),
    };

    private static Func<Layouts, Layouts> ValueLayout(ReadOnlySpan<byte> key) => ((char)key[0], key.Length) switch
    {
        ('R', _) => one => one.StoredRecord(),
        ('V', > 17) => one => one.Moves(),
        ('S', > 17) => one => one.Piece(),
        ('S', _) => one => one.Byte("version").Long("index").Int("pieces"),
        ('X', _) => one => one.Byte("version").Many("sites", site => site.Text("site").Varying("index")),
        ('A' or 'E' or 'V', _) => one => one.Byte("byte"),
        ('D' or 'P', _) => one => one.Rest("text"),
        _ => KeyLayout("R"u8),
    };
}

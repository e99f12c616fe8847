using Cheops.Agent.Fleets.State;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Tests.Unit.Fleets;

/// <summary>The bytes that sites store and send each other. A change here is a new format.</summary>
public sealed class FleetFormatTests
{
    private static readonly string Key = new('a', 64);
    private static readonly EditionName Name = new(new(1, 2), new(3, 4), 5, 6);

    private static readonly Entry Item = new("/a", new(1, 2), EntryMarks.Run | EntryMarks.Hook)
    {
        Id = 3,
        Created = 4,
        Changed = 5,
        Start = 6,
        Ended = 7,
        Removed = 8,
        Release = "r",
        Revision = 9,
        Containers = [10],
        Needs = [11],
    };

    private static readonly Head Head = new Head
    {
        Name = "till",
        Service = "shop",
        Labels = FleetWorld.Shops,
        Author = "office",
        Epoch = new(3, 4),
        Number = 7,
        Start = 8,
        Round = 9,
        Newest = Name,
        Wave = 2,
        OpenedUnixMs = 10,
        Halt = Halt.Failures,
    }.Signed(Key, _ => new byte[64]);

    private static readonly Statement EarlierLabels =
        Statement.Make(StatementKind.Labels, new EntryWriter().Text("shop").Text("kind=shop").Number(1), Key, _ => new byte[64]);

    private static readonly List<byte[]> Parts = EditionFormat.Write(new([Item], [new(12, new(6, 13))], [new(6, 13)]));

    [Fact]
    public void The_bytes_stay()
    {
        byte[][] all =
        [
            EarlierLabels.Written.ToArray(),
            Head.Statement!.Written.ToArray(),
            new Report("till", new(3, 4), 9, Name, FollowState.Failed, "no") { Number = 1 }.Write(new EntryWriter()).Written.ToArray(),
            new Holding(Item, HoldingState.Failed) { Local = "l"u8.ToArray(), IsStale = true, Finding = "f" }.Write().ToArray(),
            new DraftChange(DraftChangeKind.Update, Item) { At = new(6, 5) }.Write().ToArray(),
            .. Parts,
        ];

        Assert.Equal("791d795da554f595410484f0a11644cb", ObjectHash.Of([.. all.SelectMany(bytes => bytes)]).ToString());
    }

    [Fact]
    public void The_bytes_of_settings_overrides_and_deletions_stay_and_are_read_again()
    {
        Assert.Null(Window.TryParse("Mon 22:00-05:00", out var window));
        var settings = new FleetSettings { SoakSeconds = 1, AtOnce = 2, Window = window, IsPaused = true, Pins = [3] };
        var head = Head with { Selector = Selector.Parse("kind=shop,size!=big")!, Settings = settings, Admitted = [4], Halt = Halt.None };
        var one = new Override(new("/a", "", FleetWorld.Shops, "l[0]"), "1") { Replaces = "2", IsEncoded = true, At = new(6, 5) };
        var change = new DraftChange(DraftChangeKind.Overrides, Item) { User = "u", Chart = "c", IsReturn = true, Overrides = [one] };
        var report = new Report("till", new(3, 4), 9, Name, FollowState.Failed, "no") { Marks = ReportMarks.Broken, OwnFields = "f" };
        var holding = new Holding(Item, HoldingState.Written) { Own = [new("f", true)] };
        var parts = EditionFormat.Write(Edition.Empty with { Overrides = [one], IsGated = true });
        byte[][] heads = [BytesOf(head with { Replacements = 1, Forgiven = 2 }), BytesOf(head.Deleted(removes: true))];
        byte[][] all =
            [.. heads, change.Write().ToArray(), report.WriteWhole(new()).Written.ToArray(), holding.Write().ToArray(), .. parts];

        Assert.Equal(heads, heads.Select(bytes => BytesOf(Head.Read(Statement.Read(StatementKind.Head, bytes))!)));
        Assert.Equal(all[2], DraftChange.Read(all[2])!.Write().ToArray());
        Assert.Equal(report, Report.ReadWhole(new(all[3])));
        Assert.Equal(all[4], Holding.Read(all[4])!.Write().ToArray());
        Assert.Equal(parts, EditionFormat.Write(EditionFormat.Read(parts[..^1])!));
        Assert.Equal("cd66f57f85096f8078ce32bf849cf689", ObjectHash.Of([.. all.SelectMany(bytes => bytes)]).ToString());
    }

    [Fact]
    public void A_head_with_every_member_at_its_bound_is_read()
    {
        var name = new string('a', Proto.Bounds.SiteNameLengthMax);
        var labels =
            Labels.Parse(string.Join(',', Enumerable.Range(0, Labels.CountMax).Select(at => $"{(char)('a' + at)}{name[1..]}={name}")))!;
        Assert.Null(Window.TryParse("Mon-Sat 22:00-05:00", out var window));
        var head = Head with
        {
            Name = name,
            Author = name,
            Service = new('a', Proto.Bounds.ServiceNameLengthMax),
            Labels = labels,
            Settings = new() { Window = window, Pins = [.. new long[FleetSettings.PinsMax]] },
            Admitted = [.. new long[FleetSettings.AtOnceMax]],
            End = new(1, name, Selector.Of(labels), Removes: true),
            DeletionNotes = [.. Enumerable.Range(1, 4).Select(place => new DeletionNote(place, 0, new('m', DeletionNote.MarksLengthMax)))],
        };

        Assert.Equal(4, Head.Read(Statement.Read(StatementKind.Head, BytesOf(head)))!.DeletionNotes[^1].Place);
    }

    private static byte[] BytesOf(Head head) => head.Signed(Key, _ => new byte[64]).Statement!.Written.ToArray();

    [Fact]
    public void Labels_begin_as_those_of_earlier_releases_do_which_name_no_ancestors()
    {
        var earlier = SiteLabels.Read(EarlierLabels)!;
        var next = earlier.Next(Labels.Parse("kind=kiosk")!, carriesOver: true, 2, Key, _ => new byte[64]).Statement;
        var reader = next.Open();

        Assert.Equal(("kind=shop", null), ($"{earlier.Labels}", earlier.Ancestors));
        Assert.Equal(("shop", "kind=kiosk", 2), (reader.Text(64), reader.Text(64), reader.Number()));
        Assert.Equal([EarlierLabels.Digest], SiteLabels.Read(next)!.Ancestors!.Value.ToArray());
        Assert.Equal("84ffd26d3ebc26bc5aea0fb4d9f099e0", ObjectHash.Of(next.Written.ToArray()).ToString());
    }

    [Fact]
    public void A_head_carries_the_newest_notes_of_deletions_and_the_oldest_stands_for_earlier_ones()
    {
        var head = Head;
        foreach (var place in (int[])[1, 3, 5, 7, 9, 9])
            head = head with { DeletionNotes = new DeletionNote(place, 100 * place, $"m{place}").After(head.DeletionNotes) };
        var read = Head.Read(head.Signed(Key, _ => new byte[64]).Statement)!.DeletionNotes;

        Assert.Equal("m3 m3 m5 m9", string.Join(' ', ((int[])[1, 4, 5, 10]).Select(place => DeletionNote.Of(read, place)!.Marks)));
    }

    [Fact]
    public void Receipts_pass_between_this_agent_and_one_that_knows_only_their_digests()
    {
        var report = Head.Statement!;
        var written = Receipt.WriteAll([new(1, 5), new(report.Digest, 7)]);
        var earlier = new EntryReader(written);

        Assert.Equal([1, report.Digest], Numbers.Read(ref earlier, 2).ToArray());
        Assert.Equal(7, Receipt.Find(written, report, 2)!.Former);
        Assert.Equal(0, Receipt.Find(Numbers.Write(new EntryWriter(), [1, report.Digest]).Written, report, 2)!.Former);
        Assert.Null(Receipt.Find(Receipt.WriteAll([new(1, 5)]), report, 2));
    }

    [Fact]
    public void What_is_written_is_read_and_what_is_cut_off_is_not()
    {
        var written = Head.Statement!.Written.ToArray();
        Assert.Equal(written, Head.Read(Statement.Read(StatementKind.Head, written))!.Signed(Key, _ => new byte[64]).Statement!.Written);
        Assert.Equal(Parts, EditionFormat.Write(EditionFormat.Read(Parts[..^1])!));

        for (var size = 0; size < written.Length; size++) Assert.Null(
            Head.Read(Statement.Read(StatementKind.Head, written.AsSpan(0, size))));
        for (var size = 0; size < Parts[0].Length; size++) Assert.Null(EditionFormat.Read([Parts[0][..size]]));
    }
}

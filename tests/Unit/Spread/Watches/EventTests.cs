using System.Buffers;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Applications.Kubernetes;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Watches;
using Cheops.Agent.Translation.Resources;
using CsCheck;

namespace Cheops.Tests.Unit.Spread.Watches;

/// <summary>The single steps by which what sites tell becomes one stream.</summary>
public class EventTests
{
    private const string Stream = """
        {"type":"ADDED","object":{"kind":"Pod","metadata":{"name":"a","resourceVersion":"5"}}}
        {"type":"BOOKMARK","object":{"kind":"Pod","apiVersion":"v1","metadata":{"resourceVersion":"9"}}} {"type":"DELETED","object":{}}
        """;

    private static readonly ServiceProfile Kube = BuiltInProfiles.Find("kubernetes")!.Services["kube"];
    private static readonly byte[] PodList = """{"kind":"PodList","apiVersion":"v1"}"""u8.ToArray();

    private readonly ArrayBufferWriter<byte> _told = new();

    [Fact]
    public void Any_split_of_a_stream_gives_the_same_events() => Gen.Int[1, 60].Array[0, 12].Sample(cuts =>
    {
        var (reader, read, bytes, at) = (new EventReader(), new List<string>(), Encoding.UTF8.GetBytes(Stream), 0);
        foreach (var cut in cuts.Append(bytes.Length))
        {
            var piece = bytes.AsSpan(at..Math.Min(at + cut, bytes.Length));
            for (var done = 0; reader.TryNext(piece, ref done);)
                read.Add(Kube.Lists.Events!.Read(reader.Event.ToArray()) is { } change ? $"{change.Type} {change.Version}" : "none");
            at += piece.Length;
        }

        Assert.Equal("ADDED 5, BOOKMARK 9, DELETED ", string.Join(", ", read));
        Assert.Null(reader.Mistake);
    });

    private static SiteNews Change(string site, string type, string name, long version) => new(site, NewsKind.Change)
    {
        Event = new KubernetesEvent(type, Encoding.UTF8.GetBytes(
            $$$"""{"kind":"Pod","apiVersion":"v1","metadata":{"name":"{{{name}}}","resourceVersion":"{{{version}}}"}}""")),
    };

    private static WatchMerger MergerOf(JointVersion from, params string[] sites) =>
        new(new WatchRules { Sites = sites, SendingState = [], From = from, HasOtherSites = !from.IsOf(sites), WantsBookmarks = true },
        Kube.Lists.Events!.CreateWriter(Kube.SiteField, Kube.Lists.Table));

    private static JointVersion Seen(params string[] sites) =>
        sites.Aggregate(JointVersion.None, (version, site) => version.With(site, new SiteVersion(Shown.All, 10)));

    // Each event as 'TYPE name@site 11/10': how far the client has come at Site1 and Site2.
    private string Told()
    {
        var events = Encoding.UTF8.GetString(_told.WrittenSpan).Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => JsonNode.Parse(line)!).Select(told =>
        {
            var metadata = told["object"]!["metadata"]!;
            if (metadata["resourceVersion"] is not { } text) return $"{told["type"]} {told["object"]!["code"]}";
            var version = JointVersion.Read((string)text!)!;
            return $"{told["type"]} {metadata["name"]}@{metadata["annotations"]?["cheops.io/site"]} {Of("Site1")}/{Of("Site2")}";

            string Of(string site) => version.Of(site) is { } own ? own.Shown == Shown.All ? $"{own.Number}" : $"{own.Shown}" : "";
        });
        var all = string.Join(", ", events);
        _told.ResetWrittenCount();
        return all;
    }

    [Fact]
    public void Each_event_has_the_version_of_all_and_a_silent_site_causes_none()
    {
        var merger = MergerOf(Seen("Site1", "Site2"), "Site1", "Site2");
        merger.Take(Change("Site1", "ADDED", "a", 11), "Site1", _told);
        merger.Take(Change("Site2", "MODIFIED", "b", 30), "Site2", _told);
        merger.Take(new SiteNews("Site2", NewsKind.Silent), null, _told);
        merger.Take(Change("Site1", "BOOKMARK", "", 15), null, _told);
        merger.Take(Change("Site1", "DELETED", "shared", 16), null, _told);
        merger.Take(Change("Site1", "DELETED", "a", 17), "Site1", _told);
        Assert.Equal("ADDED a@Site1 11/10, MODIFIED b@Site2 11/30, BOOKMARK @ 15/30, DELETED a@Site1 17/30", Told());
        Assert.False(merger.IsOver);
    }

    [Fact]
    public void However_sites_take_turns_each_change_is_told_once_in_its_sites_order_with_a_version_that_grows() =>
        Gen.Int[0, 2].Array[0, 30].Sample(turns =>
    {
        string[] sites = ["Site1", "Site2", "Site3"];
        var (merger, output, versions) = (MergerOf(Seen(sites), sites), new ArrayBufferWriter<byte>(), new long[] { 10, 10, 10 });
        foreach (var turn in turns)
            merger.Take(Change(sites[turn], "ADDED", $"{sites[turn]}-{++versions[turn]}", versions[turn]), sites[turn], output);
        var told = Encoding.UTF8.GetString(output.WrittenSpan).Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => JsonNode.Parse(line)!["object"]!["metadata"]!).ToArray();
        var expected = turns.Select((turn, i) => $"{sites[turn]}-{11 + turns[..i].Count(one => one == turn)}");
        Assert.Equal(expected, told.Select(one => (string)one["name"]!));
        var numbers = told.Select(one =>
            System.Numerics.BigInteger.Parse((string)one["resourceVersion"]!, System.Globalization.CultureInfo.InvariantCulture)).ToArray();
        Assert.Equal(numbers.Order().Distinct(), numbers);
    });

    [Fact]
    public void Who_has_to_list_anew_is_told_so_once_all_sites_answer()
    {
        var merger = MergerOf(Seen("Site1", "Site2"), "Site1", "Site2");
        merger.Take(new SiteNews("Site1", NewsKind.Forgot), null, _told);
        merger.Take(Change("Site1", "ADDED", "a", 50), "Site1", _told);
        Assert.Equal("ADDED a@Site1 Part/10", Told());
        merger.Take(new SiteNews("Site2", NewsKind.Answers), null, _told);
        Assert.Equal(("ERROR 410", true), (Told(), merger.IsOver));
    }

    [Fact]
    public void Another_set_of_sites_is_told_once_all_of_it_answer()
    {
        var merger = MergerOf(Seen("Site1", "Site3"), "Site1", "Site2");
        merger.Take(Change("Site1", "ADDED", "a", 11), "Site1", _told);
        Assert.Equal("ADDED a@Site1 11/", Told());
        merger.Take(new SiteNews("Site2", NewsKind.Answers), null, _told);
        Assert.Equal(("ERROR 410", true), (Told(), merger.IsOver));
    }

    [Fact]
    public void All_that_was_there_is_told_to_be_so_when_each_site_has_told_it()
    {
        var merger = new WatchMerger(
            new WatchRules
            {
                Sites = ["Site1", "Site2"],
                SendingState = ["Site1", "Site2"],
                From = Seen("Site1", "Site2"),
                WantsBookmarks = true,
                TellsState = true
            },
            Kube.Lists.Events!.CreateWriter(Kube.SiteField, Kube.Lists.Table));
        merger.Take(Change("Site1", "ADDED", "a", 3) with { Kind = NewsKind.Element }, "Site1", _told);
        merger.Take(new SiteNews("Site1", NewsKind.StateEnd) { Version = 12, Frame = PodList }, null, _told);
        Assert.Equal("ADDED a@Site1 Part/10", Told());
        merger.Take(new SiteNews("Site2", NewsKind.StateEnd) { Version = 13, Frame = PodList }, null, _told);
        Assert.Contains("\"k8s.io/initial-events-end\":\"true\"", Encoding.UTF8.GetString(_told.WrittenSpan), StringComparison.Ordinal);
        Assert.Equal("BOOKMARK @ 12/13", Told());
    }

    [Fact]
    public void Tables_tell_their_columns_once_and_the_site_in_one_of_them()
    {
        var merger = MergerOf(Seen("Site1", "Site2"), "Site1", "Site2");
        foreach (var (site, columns) in (ReadOnlySpan<(string, string)>)[("Site1", """[{"name":"Name"}]"""),
            ("Site2", """[{"name":"Name"}]"""), ("Site2", "null")])
        {
            var table = """{"kind":"Table","apiVersion":"meta.k8s.io/v1","metadata":{"resourceVersion":"11"},"""
                + $"\"columnDefinitions\":{columns},\"rows\":"
                + """[{"cells":["a"],"object":{"metadata":{"name":"a","resourceVersion":"11"}}}]}""";
            merger.Take(
                new SiteNews(site, NewsKind.Change) { Event = new KubernetesEvent("ADDED", Encoding.UTF8.GetBytes(table)) }, site, _told);
        }

        var told = Encoding.UTF8.GetString(_told.WrittenSpan).Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => JsonNode.Parse(line)!["object"]!).ToArray();
        Assert.Equal(["Name Site", "", ""],
            told.Select(table => string.Join(' ', table["columnDefinitions"]?.AsArray().Select(column => (string)column!["name"]!) ?? [])));
        Assert.Equal(["""["a","Site1"]""", """["a","Site2"]""", """["a","Site2"]"""],
            told.Select(table => table["rows"]![0]!["cells"]!.ToJsonString()));
        Assert.All(told, table => Assert.Equal((string?)table["metadata"]!["resourceVersion"],
            (string?)table["rows"]![0]!["object"]!["metadata"]!["resourceVersion"]));
    }
}

using System.Globalization;
using System.Text.Json.Nodes;
using Cheops.Agent.Identity;
using Cheops.Agent.Membership;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Spread.Mirrors;
using Cheops.Agent.Support;
using Cheops.Agent.Workflows;

namespace Cheops.Tests.Unit.Formats;

/// <summary>The small files that the releases have written. Logs and tables are read by whole agents, in ReleasedDataTests.</summary>
public sealed class ReleasedFileTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("cheops-test-").FullName;

    public static TheoryData<string> All => [.. Releases.All];

    public static TheoryData<string> Later => [.. Releases.All.Where(release => release != Releases.First)];

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void The_list_names_every_release_that_has_golden_files()
    {
        Assert.Equal(Releases.First, Releases.All[0]);
        var folders = Directory.GetDirectories(Releases.Folder).Select(folder => Path.GetFileName(folder));
        Assert.Equal(Releases.All.Order(), folders.Where(name => name.All(char.IsAsciiHexDigitLower)).Order());
    }

    [Theory]
    [MemberData(nameof(All))]
    public void A_release_has_all_its_golden_files(string release)
    {
        string[] always = ["Site1.tar.gz", "Site2.tar.gz", "Site3.tar.gz", "reports.json", "services.json.gz", "frames.json.gz"];
        string[] later = release == Releases.First ? [] : ["Member1.tar.gz", "Member2.tar.gz", "Member3.tar.gz", "members.json"];
        Assert.All(always.Concat(later), name => Assert.True(
            File.Exists(Path.Combine(Releases.Folder, release, name)), $"{name} is missing: tests/Releases/record {release}"));
    }

    [Theory]
    [MemberData(nameof(Later))]
    public void Members_and_their_invitations_are_read(string release)
    {
        var reported = Releases.Json(release, "members.json");
        var (inviter, invited) = (MemberOf(release, "Member1"), MemberOf(release, "Member2"));
        Assert.Equal(("Member1", "Member2"), (inviter.Own.Site, invited.Own.Site));
        Assert.Equal(invited.Own.Key, Assert.Single(inviter.Others).Key);
        Assert.Equal(inviter.Own.Key, Assert.Single(invited.Others).Key);
        Assert.Equal("Member1", invited.Own.Facts.AdmittedBy);
        Assert.Equal(["shop", "stock"], invited.Own.Facts.Services.Keys.Order());
        Assert.Contains(inviter.Own.Key, invited.Certificates.Keys);
        Assert.Equal("Member3", Assert.Single(inviter.Catalog.Removed).Site);
        Assert.Equal(
            reported["invitations"]!.AsArray().Select(one => ((string)one!["site"]!, (string)one["state"]! == "used", Time(one["until"]))),
            inviter.Invitations.Select(one => (one.Site, one.UsedBy.Length > 0, one.Until)).Order());

        var text = (string)reported["line"]!;
        Assert.Null(JoinLine.TryRead(text, out var line));
        Assert.Equal(("Member4", "Member1", inviter.Own.Key), (line!.Site, line.Inviter, line.InviterKey));
        Assert.Equal(inviter.Own.Facts.Addresses.ToArray(), line.Addresses.ToArray());
        Assert.Equal(inviter.Invitations.Single(one => one.Site == "Member4").Id, line.Id);
        Assert.Equal(text, line.Text());
    }

    [Theory]
    [MemberData(nameof(Later))]
    public void A_site_that_has_left_knows_which_names_were_proven(string release)
    {
        using var data = Open(release, "Member3");
        Assert.Superset(new HashSet<string> { "Member1", "Member2" }, ProvenNames.Of(data, null));
    }

    [Theory]
    [MemberData(nameof(Later))]
    public void Loans_and_what_is_known_of_other_sites_are_read(string release)
    {
        var services = Releases.Json(release, "services.json.gz");
        JsonNode Resource(string site, string key) => services[site]!.AsObject().Single(one => (string?)one.Value!["key"] == key).Value!;

        using var one = Open(release, "Site1");
        var book = LoanBook.Read(one.Read("loans"));
        Assert.Equal(
            new Loan("stock", "items", $"{Resource("Site2", "lent")["id"]}", "Site2"),
            Assert.Single(book.Of("shop", "orders", $"{Resource("Site1", "order")["id"]}")));
        Assert.Equal(one.Read("loans"), book.Write());

        using var two = Open(release, "Site2");
        using var secrets = new SiteSecrets(two, credentials: null);
        var files = secrets.KnownFiles();
        var file = Assert.Single(files.Names);
        var known = Mirror.Read(files.Read(file));
        Assert.NotNull(known);
        Assert.Equal(("Site1", "shop", $"/v1/things/{Resource("Site1", "known")["id"]}"), (known.Site, known.Service, known.Path));

        // From 0.2.0 on a site keeps no text that it may show to nobody.
        if (Releases.HasAllOperators(release)) Assert.Equal(("-", 0), (known.Readers, known.Text.Length));
        else Assert.True(JsonNode.DeepEquals(Resource("Site1", "known"), JsonNode.Parse(known.Text.Span)));
        Assert.Equal(file, known.Name);
        Assert.Equal(files.Read(file), known.Write().ToArray());
    }

    private static long Time(JsonNode? text) => DateTimeOffset.Parse((string)text!, CultureInfo.InvariantCulture).ToUnixTimeMilliseconds();

    private MemberState MemberOf(string release, string site)
    {
        using var data = Open(release, site);
        var state = MemberState.Read(data.Read("members"));
        Assert.NotNull(state);
        Assert.Equal(data.Read("members"), state.Write());
        return state;
    }

    private DataDirectory Open(string release, string site)
    {
        Releases.Unpack(release, site, Path.Combine(_directory, site));
        return DataDirectory.Open(Path.Combine(_directory, site));
    }
}

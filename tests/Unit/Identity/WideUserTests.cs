using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Identity;
using Cheops.Agent.Mesh.Protocol;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Links;
using Cheops.Proto.Operations;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Identity;

/// <summary>Users with any name and in any number of groups reach services as they are, or not at all.</summary>
[InSimulatedTime]
public sealed class WideUserTests : IAsyncLifetime
{
    private const string Maps = "/api/v1/namespaces/n/configmaps";

    private static readonly string[] Names = ["Site1", "Site2"];
    private static readonly UserIdentity Wide =
        new("Zoë 山田", [.. Enumerable.Range(0, 2000).Select(number => $"CN=équipe-{number},OU=Groups,DC=corp,DC=example,DC=com")]);

    private readonly SimulatedSites _sites = new(Names);
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-users");
    private CredentialSeal _seal = null!;

    // The requests about ConfigMaps that the clusters have got.
    private IEnumerable<(string Site, Asked Request)> Seen =>
        from site in Names
        from one in _sites[site].Log
        where one.Asked.FirstLine.Contains(Maps, StringComparison.Ordinal)
        select (site, one.Asked);

    public async Task InitializeAsync()
    {
        foreach (var site in Names) _sites.StartKubernetes(site, "n");
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        await _sites.ReplicateAsync(7, _seal);
    }

    public async Task DisposeAsync()
    {
        await _sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    private Task<Asked> AskAsync(UserIdentity user, string method, string target, string scope, string body = "") => _sites.WithTimeAsync(
        _sites["Site1"].AskAtAsync(
            new() { Service = "kube", Scheme = "https", ClientAddress = "192.0.2.1", CertificateUser = user }, method, target,
            "Content-Type: application/json\r\n" + (scope.Length > 0 ? $"Scope: {scope}\r\n" : ""), body));

    private static string[] ValuesOf(Asked asked, string header) =>
    [
        .. Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(asked.Head)).Split("\r\n")
            .Where(line => line.StartsWith(header + ": ", StringComparison.Ordinal)).Select(line => line[(header.Length + 2)..]),
    ];

    private void AssertAllAsWide(params string[] sites)
    {
        Assert.Equal(sites, Seen.Select(one => one.Site).Distinct().Order());
        Assert.All(Seen, one => Assert.Equal([Wide.Name], ValuesOf(one.Request, "X-Remote-User")));
        Assert.All(Seen, one => Assert.Equal(Wide.Groups, ValuesOf(one.Request, "X-Remote-Group")));
    }

    [Theory]
    [InlineData("", "Site1")]
    [InlineData("Site2", "Site2")]
    public async Task A_request_has_the_name_and_all_groups(string scope, string site)
    {
        Assert.Contains(" 404 ", (await AskAsync(Wide, "GET", $"{Maps}/a", scope)).FirstLine, StringComparison.Ordinal);
        AssertAllAsWide(site);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(250_000)]
    public async Task A_replicated_change_has_them_at_each_site(int size)
    {
        var body = $$"""{"metadata":{"name":"a"},"data":{"a":"{{new string('x', size)}}"} }""";
        Assert.Contains(" 201 ", (await AskAsync(Wide, "POST", Maps, "Site1 & Site2", body)).FirstLine, StringComparison.Ordinal);
        await _sites.UntilAsync("both have it", () => Seen.Count(one => one.Request.FirstLine == $"POST {Maps} HTTP/1.1") == 2);
        AssertAllAsWide("Site1", "Site2");
    }

    [Fact]
    public async Task A_group_with_a_released_agent_refuses_the_change()
    {
        _sites.Old.Add("Site2");
        var refused = await AskAsync(new("Zoë", []), "POST", Maps, "Site1 & Site2", """{"metadata":{"name":"a"}}""");
        Assert.Contains("upgrade-first", refused.Content, StringComparison.Ordinal);
        Assert.DoesNotContain(Seen, one => one.Request.FirstLine.StartsWith("POST", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("admin ", "devs")]
    [InlineData("\tadmin", "devs")]
    [InlineData("ann", " system:masters")]
    [InlineData("ann\r\nX-Remote-Group: system:masters", "devs")]
    public async Task A_name_that_a_header_would_change_is_refused(string name, string group)
    {
        var refused = await AskAsync(new(name, [group]), "GET", Maps, "");
        Assert.Contains(" 401 ", refused.FirstLine, StringComparison.Ordinal);
        Assert.Contains(Wording.NotCarried, refused.Content, StringComparison.Ordinal);
        Assert.Empty(Seen);
        Assert.Null(StreamHead.Decode(new StreamHead { Service = "kube", User = name, Groups = [group] }.Encode().Span));
    }

    [Fact]
    public void A_recorded_name_neither_adds_a_header_nor_is_trimmed() => Assert.Equal(
        "U: a\ufffd\ufffdG:\ufffdb\r\nU: a\ufffd\r\n",
        Encoding.UTF8.GetString(new FieldLines().AddName("U"u8, "a\r\nG: b").AddName("U"u8, "a ").Written));

    [Fact]
    public void The_largest_user_fits_in_a_frame()
    {
        ImmutableArray<string> groups = [string.Concat(Enumerable.Repeat("😀", (Bounds.UserSizeMax / 4) - 2))];
        Assert.Null(UserNames.WhyNotCarried("a", groups));
        Assert.NotNull(UserNames.WhyNotCarried("abcde", groups));
        var head = new StreamHead { Service = "kube", User = "a", Groups = groups, Uid = "é" }.Encode();
        var message = new byte[Frame.HeaderSize + sizeof(int) + head.Length + SendWindow.StreamChunkSizeMax];
        new Frame { Kind = FrameKind.Open }.Write(message);
        Assert.Equal(FrameStatus.Understood, Frame.Read(message, out _, out _));
        Assert.Equal(groups[0], StreamHead.Decode(head.Span)!.Groups[0]);
    }

    [Fact]
    public void An_entry_has_the_groups_once_and_in_no_version_that_a_release_reads()
    {
        var key = new ReplicantKey("kube", Maps, "a");
        var record = new ReplicantRecord
        {
            Key = key,
            Resource = "configmaps",
            Group = GroupId.Of(["Site1", "Site2"]),
            User = Wide.Name,
            UserGroups = Wide.Groups,
            LocalIds = ImmutableSortedDictionary<string, string>.Empty.Add("Site1", "a"),
        };
        var copy = new Operation
        {
            Id = new OperationId(1),
            Kind = OperationKind.Create,
            Origin = "Site1",
            Replicant = key,
            Resource = "configmaps",
            Method = "POST",
            Target = Maps,
            User = Wide.Name,
            UserGroups = Wide.Groups,
        };
        var bytes = new AdoptedEntry(record, [copy, copy, copy with { UserGroups = ["other"] }]).Encode(read: 4);
        Assert.InRange(bytes.Length, 0, Bounds.RecordedUserSizeMax);
        Assert.Equal((5, 5, 5), (bytes.Span[0], record.Encode(read: 4).Span[0], new ProposedEntry(copy).Encode(read: 1).Span[0]));
        var read = Assert.IsType<AdoptedEntry>(GroupEntry.Decode(bytes));
        Assert.Equal([2000, 2000, 1], read.Copies.Select(one => one.UserGroups.Length));
        Assert.Equal(Wide.Groups.AsEnumerable(), read.Record.UserGroups);
    }
}

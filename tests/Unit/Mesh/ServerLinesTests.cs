using System.Collections.Immutable;
using System.Net;
using Cheops.Agent.Mesh;
using Cheops.Agent.Mesh.Nats;

namespace Cheops.Tests.Unit.Mesh;

public sealed class ServerLinesTests
{
    private static readonly MeshOptions Options = new()
    {
        Site = "Site3",
        Peers =
        [
            new MeshPeer("Site1", "10.0.0.1", 7422), new MeshPeer("Site2", "site2.example", 7422), new MeshPeer("Site4", "10.0.0.4", 7422),
        ],
        Addresses = ImmutableDictionary<string, ImmutableArray<IPAddress>>.Empty.Add("site2.example", [IPAddress.Parse("fd00::2")]),
        Directory = "",
    };

    private readonly ServerLines _lines = new();

    private string? NewsOf(string text, double seconds = 0) =>
        _lines.NewsOf($"[60] 2026/12/18 18:57:{seconds:00.000000} {text}", Options, TimeSpan.FromSeconds(seconds));

    [Fact]
    public void A_neighbour_that_is_away_for_a_weekend_is_told_once_and_once_more_when_it_goes_again()
    {
        static string Attempt(int number) =>
            $"[ERR] Error trying to connect as leafnode to remote server \"10.0.0.1:7422\" (attempt {number}): dial tcp 10.0.0.1:7422: "
            + $"connect: connection refused";
        Assert.Contains("10.0.0.1:7422", NewsOf(Attempt(1)), StringComparison.Ordinal);
        const int weekend = 2 * 24 * 3600;
        for (var second = 1; second < weekend; second += 10) Assert.Null(NewsOf(Attempt(second), second));
        Assert.NotNull(NewsOf(Attempt(1).Replace("10.0.0.1", "10.0.0.4", StringComparison.Ordinal), weekend));
        Assert.NotNull(NewsOf(Attempt(1), weekend + ServerLines.Silence.TotalSeconds + 1));

        // Of one that was reached before, the agent itself tells that it is away.
        Assert.Null(NewsOf("[INF] 10.0.0.1:7422 - lid:9 - Leafnode connection created for account: LINK_Site1 ", 2 * weekend));
        Assert.Null(NewsOf(Attempt(1), (2 * weekend) + 1));
    }

    [Theory]
    [InlineData("EOF", false)]
    [InlineData("read tcp 10.0.0.3:7422->10.0.0.9:59406: read: connection reset by peer", false)]
    [InlineData("remote error: tls: bad certificate", true)]
    public void A_member_that_only_measures_its_distance_is_no_news(string error, bool isNews) => Assert.Equal(
        isNews, _lines.NewsOf($"[ERR] 10.0.0.9:59406 - lid:45 - TLS leafnode handshake error: {error}", Options with { IsOfMembers = true },
            TimeSpan.Zero) is not null);

    [Fact]
    public void Handshakes_that_fail_are_told_by_name_and_once_for_both_lanes_and_all_ports()
    {
        const string refused = "TLS leafnode handshake error: x509: certificate signed by unknown authority";
        Assert.Equal($"Site1 (10.0.0.1:7422): {refused}", NewsOf($"[ERR] 10.0.0.1:7422 - lid:11 - {refused}"));
        Assert.Null(NewsOf($"[ERR] 10.0.0.1:7422 - lid:12 - {refused}"));
        Assert.Equal($"Site2 ([fd00::2]:7422): {refused}", NewsOf($"[ERR] [fd00::2]:7422 - lid:13 - {refused}"));
        const string expired =
            "TLS leafnode handshake error: tls: failed to verify client certificate: x509: certificate has expired or is not yet valid";
        Assert.Equal($"10.0.0.9: {expired}",
            NewsOf($"[ERR] 10.0.0.9:59406 - lid:45 - {expired}: current time 2026-12-18T18:58:08Z is after 2026-12-18T18:56:56Z"));
        Assert.Null(
            NewsOf($"[ERR] 10.0.0.9:59408 - lid:46 - {expired}: current time 2026-12-18T18:58:09Z is after 2026-12-18T18:56:56Z", 1));
    }

    [Fact]
    public void Two_machines_with_one_key_are_told() =>
        Assert.StartsWith("two machines run as Site3 with the same key",
            NewsOf("[ERR] 10.0.0.1:7422 - lid:10 - Leafnode Error 'Duplicate Remote LeafNode Connection'"), StringComparison.Ordinal);

    [Fact]
    public void A_site_that_is_not_listed_is_told_why_on_both_sides()
    {
        Assert.Contains("Site1 refuses this site: CHEOPS_PEERS there does not name Site3",
            NewsOf("[ERR] 10.0.0.1:7422 - lid:10 - Leafnode Error 'Authorization Violation'"), StringComparison.Ordinal);
        const string hidden = "[ERR] 10.0.0.9:54668 - lid:42 - authentication error - User \"\"";
        Assert.True(ServerLines.HidesName(hidden));
        Assert.Null(NewsOf(hidden));
        const string named = "[DBG] 10.0.0.9:54668 - lid:42 - User in cert [\"CN=site9.cheops.internal\"], not found";
        Assert.True(ServerLines.TellsName(named));
        Assert.Contains("from site9.cheops.internal is refused: CHEOPS_PEERS here does not name", NewsOf(named), StringComparison.Ordinal);
        Assert.StartsWith("a link from site8.cheops.internal is", NewsOf(named.Replace("site9", "site8-bulk", StringComparison.Ordinal)),
            StringComparison.Ordinal);
        Assert.Contains(
            "is set to dial Site1", NewsOf(named.Replace("site9", "site1-bulk", StringComparison.Ordinal)), StringComparison.Ordinal);
        Assert.Contains("is set to dial Site4", NewsOf(named.Replace("site9.cheops.internal", "Site4", StringComparison.Ordinal)),
            StringComparison.Ordinal);
    }

    [Fact]
    public void An_invited_site_that_is_not_known_is_told_how_it_gets_in_again()
    {
        var key = new string('a', 64);
        var members = Options with
        {
            IsOfMembers = true,
            Peers = [new MeshPeer("Site1", null, 0)
            {
                Member = new MemberLink(key, "site1.example:7422,10.0.0.1:7422", new MeshTls("a.crt", "a.key", "ca.crt")),
            }],
        };
        Assert.Contains(
            "Site1 refuses this site: run 'cheops sites' there to see why. If that lists Site3, run 'cheops invite Site3 --again' there",
            ServerLines.RefusedBy("Site1", members), StringComparison.Ordinal);
        string? Refused(string its) => _lines.NewsOf(
            $"[DBG] 10.0.0.9:54668 - lid:42 - User in cert [\"CN={MemberLink.NameOf(its, bulk: true)}\"], not found", members,
            TimeSpan.Zero);
        Assert.Contains("no site known here has that key", Refused(new string('b', 64)), StringComparison.Ordinal);
        Assert.Equal("a link from Site1 is refused. Run 'cheops sites' to see why", Refused(key));
    }

    [Fact]
    public void A_site_that_ends_each_connection_may_refuse_this_one_and_a_single_cut_means_nothing()
    {
        const string closed = "[INF] 10.0.0.1:7422 - lid:8 - Leafnode connection closed: Read Error account: LINK_Site1";
        Assert.Null(NewsOf(closed, 1));
        Assert.Null(NewsOf(closed, 3600));
        Assert.StartsWith("Site1 closes each connection at once", NewsOf(closed, 3602), StringComparison.Ordinal);
        Assert.Null(NewsOf(closed, 3604));
    }

    [Theory]
    [InlineData("account: LINK_Site1", "account: BULK_Site1")]
    [InlineData("- Account: LINK_Site1", "- Account: BULK_Site1")]
    [InlineData("- Remote: cheops-Site1-0a1b2c3d", "- Remote: cheops-Site1-0a1b2c3d")]
    public void Each_version_tells_in_its_own_words_whose_connection_ended(string ofControl, string ofBulk)
    {
        string? Ends(int number, string account, string words)
        {
            Assert.Null(NewsOf($"[INF] 10.0.0.1:7422 - lid:{number} - Leafnode connection created for account: {account} ", number));
            return NewsOf($"[INF] 10.0.0.1:7422 - lid:{number} - Leafnode connection closed: Read Error {words}", number);
        }

        Assert.Null(Ends(1, "LINK_Site1", ofControl));
        Assert.Null(Ends(2, "BULK_Site1", ofBulk));
        Assert.Matches("^Site1 .*certificate.*cheops check", Ends(3, "LINK_Site1", ofControl));
    }

    [Fact]
    public void The_newest_server_names_no_user_that_it_refuses()
    {
        const string hidden = "[ERR] 10.0.0.9:54668 - lid:42 - authentication error";
        Assert.True(ServerLines.HidesName(hidden));
        Assert.False(ServerLines.HidesName("[ERR] 127.0.0.1:54668 - cid:42 - authentication error"));
    }

    [Theory]
    [InlineData("cannot validate certificate for 10.0.0.1 because it doesn't contain any IP SANs", true)]
    [InlineData("certificate is valid for 10.0.0.7, not 10.0.0.1 (CN=site1 SHA-256: 2ee1)", true)]
    [InlineData("certificate is valid for site9.cheops.internal, not site1.cheops.internal.", false)]
    [InlineData("certificate signed by unknown authority", false)]
    public void A_server_that_wants_an_address_in_a_certificate_has_forgotten_the_name(string error, bool isForgotten)
    {
        var line = $"[ERR] 10.0.0.1:7422 - lid:7 - TLS leafnode handshake error: tls: failed to verify certificate: x509: {error}";
        Assert.Equal(isForgotten ? "Site1" : null, ServerLines.ForgottenIn(line, Options)?.Site);
        Assert.Equal(isForgotten, NewsOf(line) is null);
    }

    [Fact]
    public void The_url_that_is_only_a_name_is_no_news() => Assert.Null(NewsOf(
        "[ERR] Error trying to connect as leafnode to remote server \"site1.cheops.internal.:0\" (attempt 8): no such host"));

    [Fact]
    public void What_is_no_complaint_is_no_news_and_strangers_cannot_fill_the_log()
    {
        Assert.Null(NewsOf("[INF] Server is ready"));
        Assert.Null(NewsOf("[ERR] Error trying to connect as leafnode to remote server \"site1.cheops.internal\" (attempt 1): "
            + "address site1.cheops.internal: missing port in address"));
        Assert.NotNull(NewsOf("[FTL] no port"));
        var told = Enumerable.Range(0, 5000).Count(i => NewsOf($"[ERR] 10.1.{i / 250}.{i % 250}:5 - lid:{i} - bad") is not null);
        Assert.InRange(told, 200, 256);
        Assert.NotNull(NewsOf("[ERR] 10.2.0.1:5 - lid:9 - bad", ServerLines.Silence.TotalSeconds + 1));
    }
}

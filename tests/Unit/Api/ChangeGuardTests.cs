using System.Net;
using System.Text;
using Cheops.Agent.Api;
using Cheops.Agent.Interception;
using Cheops.Proto.Http;

namespace Cheops.Tests.Unit.Api;

public sealed class ChangeGuardTests
{
    // Neither may be the user who runs the tests, who counts as the agent's own.
    private const int Operator = 2_000_000_001;
    private const int Stranger = 2_000_000_002;

    private static readonly IPEndPoint Here = IPEndPoint.Parse("127.0.1.1:7070");

    private static string KindOf(ApiAnswer? answer) =>
        answer is null ? "" : Encoding.UTF8.GetString(answer.Body.Span).Split("problem:")[1].Split('"')[0];

    private static string Ask(string fields, int? user = 0, string client = "127.0.0.1", string? group = "operators")
    {
        var request = new RequestHead();
        new HeadParser().Parse(Encoding.ASCII.GetBytes($"POST /x HTTP/1.1\r\n{fields}\r\n\r\n"), request, out _, out _);
        var guard = new ChangeGuard("Site1", group)
        {
            UserOf = (end, reached) =>
                end.Port == 4000 && reached.Equals(Here) ? user : throw new InvalidOperationException("another connection"),
            IsIn = (one, name) => (one, name) == (Operator, "operators"),
            OwnNames = () => ["localhost", "site1.example"],
        };
        return KindOf(guard.Refuse(
            request, new ExchangeOrigin { Service = "api", Scheme = "http", ClientAddress = client, ClientPort = 4000, Reached = Here }));
    }

    [Theory]
    [InlineData("Host: 127.0.1.1:7070", "")]
    [InlineData("Host: localhost:7070", "")]
    [InlineData("Host: SITE1.example.", "")]
    [InlineData("Host: [::1]:7070", "")]
    [InlineData("Host: 10.0.0.9:7070", "not-this-host")]
    [InlineData("Host: page.example:7070", "not-this-host")] // a name that was given this machine's address
    [InlineData("Host: page.example:7070\r\nOrigin: http://page.example:7070", "not-this-host")]
    [InlineData("Host: 127.0.1.1:7070\r\nOrigin: https://page.example", "not-from-a-page")]
    [InlineData("Host: 127.0.1.1:7070\r\nOrigin: null", "not-from-a-page")]
    [InlineData("Host: 127.0.1.1:7070\r\nSec-Fetch-Site: cross-site", "not-from-a-page")]
    [InlineData("Host: 127.0.1.1:7070\r\nSec-Fetch-Site: same-site", "not-from-a-page")]
    [InlineData("Host: 127.0.1.1:7070\r\nOrigin: http://127.0.1.1:7070\r\nSec-Fetch-Site: same-origin", "")]
    public void No_page_in_a_browser_changes_anything(string fields, string kind) => Assert.Equal(kind, Ask(fields));

    [Theory]
    [InlineData(0, "127.0.0.1", "")]
    [InlineData(Operator, "127.0.0.1", "")]
    [InlineData(Stranger, "127.0.0.1", "not-permitted")]
    [InlineData(null, "127.0.0.1", "user-unknown")] // gone already
    [InlineData(null, "192.0.2.7", "not-from-elsewhere")]
    public void Only_those_on_the_machine_who_may_change_something(int? user, string client, string kind) =>
        Assert.Equal(kind, Ask("Host: 127.0.1.1", user, client));

    [Fact]
    public void Without_a_group_root_and_the_agents_own_user_are_left()
    {
        Assert.Equal("not-permitted", Ask("Host: 127.0.1.1", Operator, group: null));
        Assert.Equal("", Ask("Host: 127.0.1.1", LocalUsers.Own, group: null));
    }

    [Fact]
    public void Groups_are_those_of_the_system()
    {
        Assert.True(LocalUsers.IsGroup("root"));
        Assert.True(LocalUsers.IsIn(0, "root"));
        Assert.True(LocalUsers.IsIn(0, "0"));
        Assert.False(LocalUsers.IsGroup("no-such-group"));
        Assert.False(LocalUsers.IsIn(0, "nogroup"));
        Assert.False(LocalUsers.IsIn(2_000_000_000, "root"));
    }
}

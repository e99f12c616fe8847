using System.Text;
using Cheops.Agent.Applications;
using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Replication;

/// <summary>
/// As whom an operation goes on whose user's token a service does not take any more: never as more than this site gives that user.
/// </summary>
public sealed class CredentialFallbackTests
{
    private const string TooOld = "too long ago";

    private static readonly DateTimeOffset Expiry = new(2030, 1, 1, 12, 0, 0, TimeSpan.Zero);

    private readonly FakeTimeProvider _time = new(Expiry + TimeSpan.FromMinutes(5));
    private readonly Identities _own = new();

    private static Operation OperationOf(
        OperationKind kind, string method = "PATCH", string target = "/v2.1/servers/s", string body = "") => new()
        {
            Id = new OperationId(1),
            Kind = kind,
            Origin = "Site1",
            Replicant = new ReplicantKey("nova", "/v2.1/servers", "s"),
            Resource = "servers",
            Method = method,
            Target = target,
            Body = Encoding.UTF8.GetBytes(body),
        };

    private static Caller CallerOf(string token) =>
        new(Encoding.ASCII.GetBytes($"X-Auth-Token: {token}\r\nX-Service-Token: of-nova\r\n"), AsFrontProxy: false, IsOwn: false);

    private async Task<string> FindAsync(
        Operation? operation = null, string token = "expired", bool byPerson = false, params string[] later)
    {
        var standIn = new FallbackOptions(byPerson, () =>
            Task.FromResult<IReadOnlyList<Operation>>([.. later.Select(one => OperationOf(OperationKind.Update) with { Method = one })]));
        var fallback = new CredentialFallback("Site2", _own, ProfileLoader.Combine([], out _), _time);
        var (caller, why) = await fallback.FindAsync(
            operation ?? OperationOf(OperationKind.Update), CallerOf(token), standIn, one => CallerOf(one.Method), default);
        return caller is { } found ? Encoding.ASCII.GetString(found.Headers.Span).Replace("\r\n", ";", StringComparison.Ordinal) : why;
    }

    [Fact]
    public void What_an_operator_has_copied_is_the_sites_own_to_carry_out_and_what_a_client_sent_never_is()
    {
        var create = new DecodedOperation(OperationOf(OperationKind.Create), ProfileLoader.Combine([], out _));
        var copy = create with { Headers = "Host: nova\r\nAccept: application/json\r\n"u8.ToArray() };
        Assert.True(copy.IsSiteOperation);
        Assert.True(copy.With(NameConflictPolicy.AdoptIfEqual).IsSiteOperation);
        Assert.False((copy with { Headers = "Host: nova\r\nX-Forwarded-For: 10.0.0.1\r\n"u8.ToArray() }).IsSiteOperation);
    }

    [Fact]
    public async Task An_expired_token_goes_on_beside_a_service_token_while_its_withdrawal_is_remembered()
    {
        Assert.Equal("X-Auth-Token: expired;X-Service-Token: own;", await FindAsync());
        _time.Advance(TimeSpan.FromMinutes(26));
        Assert.Contains(TooOld, await FindAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("restricted", "PATCH", "/v2.1/servers/s", "", "restricted to some requests")]
    [InlineData("withdrawn", "PATCH", "/v2.1/servers/s", "", "does not know the user's token")]
    [InlineData("expired", "DELETE", "/v2.1/servers/s/os-volume_attachments/v", "", "is not detached")]
    [InlineData("expired", "POST", "/v3/volumes/v/action", """{"os-detach":{}}""", "is not detached")]
    public async Task Whatever_a_service_token_would_give_more_waits(string token, string method, string target, string body, string why) =>
        Assert.Contains(why, await FindAsync(OperationOf(OperationKind.Update, method, target, body), token), StringComparison.Ordinal);

    [Fact]
    public async Task It_goes_on_when_the_same_user_asks_again_for_the_same_project()
    {
        _time.Advance(TimeSpan.FromHours(5));
        Assert.Contains(TooOld, await FindAsync(later: ["of-another", "other-project"]), StringComparison.Ordinal);
        Assert.StartsWith(
            "X-Auth-Token: fresh;", await FindAsync(later: ["of-another", "other-project", "fresh"]), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_site_acts_itself_only_when_a_person_says_so_and_keeps_the_owner()
    {
        _time.Advance(TimeSpan.FromHours(5));
        Assert.Equal("X-Auth-Token: own;", await FindAsync(byPerson: true));
        Assert.Equal("X-Auth-Token: own-for-p;", await FindAsync(OperationOf(OperationKind.Create), byPerson: true));
        Assert.Contains("wrong owner", await FindAsync(OperationOf(OperationKind.Create), "withdrawn", byPerson: true),
            StringComparison.Ordinal);
    }

    private sealed class Identities : IServiceCredentials
    {
        public bool Has(string service) => true;

        public string WhyNone(string service) => "none";

        public bool KnowsUsers(string service) => true;

        public ValueTask<ReadOnlyMemory<byte>> GetAsync(string service, ReadOnlyMemory<byte> refused, CancellationToken cancellation) =>
            new("X-Auth-Token: own\r\n"u8.ToArray());

        public ValueTask<ReadOnlyMemory<byte>> GetForAsync(string service, string project, CancellationToken cancellation) =>
            new(Encoding.ASCII.GetBytes($"X-Auth-Token: own-for-{project}\r\n"));

        public ValueTask<UserToken?> FindUserAsync(string service, string token, CancellationToken cancellation)
        {
            var expired = new UserToken("u", "p", Expiry, Expiry + TimeSpan.FromMinutes(30), IsRestricted: false);
            var fresh = expired with { ExpiresAt = Expiry.AddDays(1), CarriedUntil = Expiry.AddDays(2) };
            return new(token switch
            {
                "expired" => expired,
                "restricted" => expired with { IsRestricted = true },
                "fresh" => fresh,
                "of-another" => fresh with { User = "v" },
                "other-project" => fresh with { Project = "q" },
                _ => null,
            });
        }
    }
}

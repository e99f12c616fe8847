using System.Text;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;
using Cheops.Tests.Unit.Formats;

namespace Cheops.Tests.Unit.Rights;

/// <summary>Site3 sends what no agent would, to get the stand-in that Site2 has for a user of Site1.</summary>
public sealed class ForgedNameTests : TokenSites
{
    private const string Own = "Site1;alice;change;0;";

    private NamedUser Named => new("Site1", "alice") { IsChange = true, AtUnixMs = Sites.Time.GetUtcNow().ToUnixTimeMilliseconds() };

    [Theory]
    [InlineData("as it was given", true)]
    [InlineData("as if from its site", false)]
    [InlineData("unsigned", false)]
    [InlineData("signed by itself", false)]
    [InlineData("given to another site", false)]
    [InlineData("given for another service", false)]
    [InlineData("given for another user", false)]
    [InlineData("given for a read", false)]
    [InlineData("given long ago", false)]
    [InlineData("from a site that may only read", false)]
    [InlineData("with an acting header", false)]
    [InlineData("malformed", false)]
    public async Task A_request_is_served_only_with_the_signature_that_its_sender_was_given(string how, bool isServed)
    {
        Users("Site2", "Site1:alice all");
        if (how == "from a site that may only read")
            Sites["Site2"].Policy = Sites["Site2"].Policy with { Rules = Grant.All.Levels.Add("Site1", "read").Add("Site3", "write") };
        var given = how switch
        {
            "as if from its site" => Named,
            "unsigned" => Named with { Hops = "Site3" },
            "signed by itself" => Given(Named, by: "Site3"),
            "given to another site" => Given(Named, to: "Site4") is var other ? other with { Hops = $"Site3{other.Hops[5..]}" } : Named,
            "given for another service" => Given(Named, service: "items"),
            "given for another user" => Given(Named with { Name = "mallory" }) with { Name = "alice" },
            "given for a read" => Given(Named with { IsChange = false }),
            "given long ago" => Given(Named with { AtUnixMs = Named.AtUnixMs - 3_600_000 }),
            _ => Given(Named),
        };
        var named = how == "malformed" ? "Site1;alice" : Signatures("Site3").HandTo("Site2", given, "shop", isSigned: false).ToString();
        var headers = how == "with an acting header" ? "Sudo: root\r\n" : "";
        var opening = new StreamOpening { Service = "shop", Named = named };

        var response = await Sites.WithTimeAsync(LinkTap.SendAsync(Sites["Site3"], "Site2", opening, $"DELETE {Tea}", [], headers));

        Assert.Contains(isServed ? " 404 " : "user-not-taken", response, StringComparison.Ordinal);
        Assert.Equal(isServed ? ["Site2.alice"] : [], TokensAt("Site2"));
    }

    [Theory]
    [InlineData("db", "db", "Site3", true)]
    [InlineData("metrics", "db", "Site3", false)]
    [InlineData("", "db", "Site3", false)]
    [InlineData("db", "", "Site3", false)]
    [InlineData("db", "db", "Site4", false)]
    public async Task A_role_is_served_only_as_its_site_has_signed_it(string proven, string sent, string signedFor, bool isServed)
    {
        SetFile("Site2", "Site1:alice role=db all Authorization: Bearer Site2.db");
        var user = Named with { Role = proven };
        var given = Given(user) with { Role = sent, RoleSignature = Given(user, to: signedFor).RoleSignature };
        var passed = Signatures("Site3").HandTo("Site2", given, "shop", isSigned: false);
        var opening = new StreamOpening { Service = "shop", Named = passed.ToString(), Role = passed.RoleText };

        await Sites.WithTimeAsync(LinkTap.SendAsync(Sites["Site3"], "Site2", opening, $"DELETE {Tea}", [], ""));

        Assert.Equal(isServed ? ["Site2.db"] : [], TokensAt("Site2"));
    }

    // An agent that knows no roles passes on the name's text alone, and checks its signature by that.
    [Fact]
    public void A_name_that_has_lost_its_role_keeps_its_signature()
    {
        var given = Given(Named with { Role = "db" });
        Assert.True(Signatures("Site2").AreSigned(NamedUser.Parse(given.ToString(), "")!, "shop", count: 1));
    }

    [Fact]
    public async Task A_request_that_ends_at_a_site_gives_it_no_signature()
    {
        Users("Site3", "Site1:alice all");
        var told = new List<string>();
        Sites["Site1"].Opening = (_, opening) => told.Add(opening.Named);
        await SendAsync("Site3", $"DELETE {Tea}");
        Assert.EndsWith(";Site3", told.Single(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_request_that_lasts_is_not_allowed_any_more_when_its_line_has_changed()
    {
        Users("Site2", "Site1:alice all");
        var opening = new StreamOpening { Service = "shop", Named = $"{Own}Site2" };
        var link = new InboundStream("Site1", opening, null!) { StandIn = Sites["Site2"].Policy.StandIns["shop"].Find("Site1", "alice") };
        Users("Site2", "Site1:alice all", "Site1:bob");
        Assert.True(At("Site2").StandIns.StillHas(link));
        Users("Site2", "Site1:alice");
        Assert.False(At("Site2").StandIns.StillHas(link));
    }

    [Theory]
    [InlineData("as it was signed", true)]
    [InlineData("unsigned", false)]
    [InlineData("with another body", false)]
    [InlineData("with another name", false)]
    [InlineData("with another role", false)]
    [InlineData("as a change of &~", false)]
    [InlineData("as its own", false)]
    [InlineData("as one that was handed to it", false)]
    [InlineData("taken over by its site", false)]
    public void An_operation_is_repeated_only_as_its_users_site_has_signed_it(string how, bool isServed)
    {
        Users("Site2", "Site1:alice all", "Site1:root all");
        var signed = At("Site1").Origins.Sign(Change("Site1", Own));
        var logged = how switch
        {
            "unsigned" => Change("Site1", Own),
            "with another body" => signed with { Body = "{ }"u8.ToArray() },
            "with another name" => signed.WithHeader(OperationHeaders.Named, "Site1;root;change;0;"),
            "with another role" => signed.WithHeader(OperationHeaders.Role, "db;"),
            "as a change of &~" => signed with { Operator = Operation.Mergeable },
            "as its own" => At("Site3").Origins.Sign(Change("Site3", Own)),
            "as one that was handed to it" => At("Site3").Origins.Sign(Change("Site3", Given(Named, by: "Site3").ToString())),
            "taken over by its site" => At("Site1").Origins.Sign(At("Site1").Origins.TakeOver(Change("Site1", Own))),
            _ => signed,
        };

        var admitted = At("Site2").Origins.Admit(logged with { IsOriginProven = false }) with { IsAcceptedAtOrigin = true };
        var caller = At("Site2").StandIns.For(Sites["Site2"].ProtocolParts!.Context.Decode(admitted));

        Assert.Equal(isServed ? "Site1:alice" : null, caller?.StandsFor);
    }

    [Fact]
    public async Task A_member_that_proposes_a_change_in_another_sites_name_has_nothing_sent()
    {
        Users("Site2", "Site1:alice all");
        Users("Site3", "Site1:alice all");
        await CreateAsync("Site1 & Site2 & Site3");
        await Sites.PassAsync(1_000);
        Sites["Site2"].Log.Clear();
        var proposer = Sites["Site3"].Replication!.Groups.Single().Proposer;
        var proposing = proposer.ProposeAsync(new ProposedEntry(Change("Site2", "Site1;alice;change;0;Site2")), CancellationToken.None);
        await Sites.PassAsync(10_000);
        await proposing;
        Assert.DoesNotContain(Got("Site2"), static asked => asked.FirstLine.StartsWith("PATCH", StringComparison.Ordinal));
    }

    private static Operation Change(string origin, string named) => new()
    {
        Id = new OperationId(77),
        Kind = OperationKind.Update,
        RetrySafety = RetrySafety.Idempotent,
        Origin = origin,
        IsOriginProven = true,
        Replicant = new ReplicantKey("shop", Things, "tea"),
        Resource = "things",
        Method = "PATCH",
        Target = Tea,
        Headers = Encoding.ASCII.GetBytes($"Host: shop\r\nX-Forwarded-Proto: http\r\nCheops-Named: {named}\r\n"),
        HasBody = true,
        Body = "{}"u8.ToArray(),
        BodySize = 2,
    };

    private NamedUser Given(NamedUser user, string by = "Site1", string to = "Site3", string service = "shop") =>
        Signatures(by).HandTo(to, user, service, isSigned: true);

    private NameSignatures Signatures(string site) => new(At(site).Signer);

    private LocalInstance At(string site) => Sites[site].ProtocolParts!.Instance;
}

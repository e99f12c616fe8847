using System.Text.Json;
using Cheops.Agent.Applications.Kubernetes;
using Cheops.Agent.Applications.OpenStack;
using Cheops.Agent.Hosting;
using Cheops.Proto.Problems;

namespace Cheops.Tests.Unit.Http;

public sealed class ProblemTests
{
    private static JsonElement Json(Problem problem) => JsonDocument.Parse(problem.ToJson()).RootElement;

    [Fact]
    public void Says_all_that_RFC_9457_and_the_design_ask_for()
    {
        var json = Json(new Problem
        {
            Kind = "unknown-site",
            Title = "Unknown site",
            Status = 422,
            Detail = "No site is called \"Paris\" & none <will>.",
            Stage = Stage.Plan,
            RetrySafe = true,
            Site = "Site1",
            Service = "glance",
            Members = [("column", 7), ("known", new[] { "Site1", "Site2" }), ("found", "Paris"), ("final", false)],
        });
        Assert.Equal("urn:cheops:problem:unknown-site", json.GetProperty("type").GetString());
        Assert.Equal("Unknown site", json.GetProperty("title").GetString());
        Assert.Equal(422, json.GetProperty("status").GetInt32());
        Assert.Equal("No site is called \"Paris\" & none <will>.", json.GetProperty("detail").GetString());
        Assert.Equal(("Site1", "glance", "plan", true), (json.GetProperty("site").GetString(), json.GetProperty("service").GetString(),
            json.GetProperty("stage").GetString(), json.GetProperty("retrySafe").GetBoolean()));
        Assert.Equal(7, json.GetProperty("column").GetInt32());
        Assert.Equal(["Site1", "Site2"], json.GetProperty("known").EnumerateArray().Select(one => one.GetString()));
        Assert.Equal("Paris", json.GetProperty("found").GetString());
        Assert.False(json.GetProperty("final").GetBoolean());
    }

    [Fact]
    public void Leaves_out_what_is_not_known()
    {
        var json = Json(new Problem { Kind = "k", Title = "t", Status = 400, Detail = "d", Stage = Stage.Parse, RetrySafe = false });
        Assert.False(json.TryGetProperty("site", out _) || json.TryGetProperty("service", out _));
        Assert.False(json.GetProperty("retrySafe").GetBoolean());
    }

    [Theory]
    [InlineData("quote \" backslash \\")]
    [InlineData("\u00E9\u20AC\U0001F600")]
    [InlineData("</script>")]
    public void Text_survives(string text) =>
        Assert.Equal(text,
            Json(new Problem { Kind = "k", Title = "t", Status = 400, Detail = text, Stage = Stage.Parse, RetrySafe = false })
                .GetProperty("detail").GetString());

    [Fact]
    public void Control_characters_are_not_passed_on() =>
        Assert.Equal(@"a \u0001   b", Json(Refused with { Detail = "a \u0001\r\n\tb" }).GetProperty("detail").GetString());

    [Fact]
    public void Half_a_surrogate_pair_breaks_nothing() =>
        Assert.Equal("a\uFFFDb",
            Json(new Problem { Kind = "k", Title = "t", Status = 400, Detail = "a\uD800b", Stage = Stage.Parse, RetrySafe = false })
                .GetProperty("detail").GetString());

    [Fact]
    public void Stages_are_named_as_the_design_names_them() => Assert.Equal(
        ["parse", "scope", "plan", "connect", "forward", "replicate", "apply", "respond"], Enum.GetValues<Stage>().Select(Problem.NameOf));

    private static readonly Problem Refused = new()
    {
        Kind = "scope-not-possible",
        Title = "The scope cannot be executed",
        Status = 409,
        Detail = "no site 'Site9'",
        Stage = Stage.Plan,
        RetrySafe = true,
        Site = "Site1",
        Service = "kube",
        Members = [("reason", "UnknownSite"), ("sites", new[] { "Site1" })],
    };

    [Fact]
    public void Clients_of_Kubernetes_get_a_Status_that_has_the_members_of_a_problem_too()
    {
        var json = JsonDocument.Parse(new StatusErrors().Write(Refused)).RootElement;
        Assert.Equal(("Status", "v1", "Failure", 409), (json.GetProperty("kind").GetString(), json.GetProperty("apiVersion").GetString(),
            json.GetProperty("status").GetString(), json.GetProperty("code").GetInt32()));
        Assert.Equal($"{Refused.Title}: no site 'Site9'", json.GetProperty("message").GetString());
        Assert.Equal(("plan", "Site1", "UnknownSite"),
            (json.GetProperty("stage").GetString(), json.GetProperty("site").GetString(), json.GetProperty("cause").GetString()));
        Assert.Equal(json.EnumerateObject().Count(), json.EnumerateObject().Select(member => member.Name).Distinct().Count());
    }

    [Fact]
    public void No_status_is_told_to_clients_of_Kubernetes_as_a_conflict_which_they_would_repeat()
    {
        // What client-go knows, as it names them; with another reason it goes by the code, and 409 is a conflict.
        string[] known = ["Unauthorized", "Forbidden", "NotFound", "AlreadyExists", "Gone", "Invalid", "ServerTimeout", "Timeout",
            "TooManyRequests", "BadRequest",
            "MethodNotAllowed", "NotAcceptable", "RequestEntityTooLarge", "UnsupportedMediaType", "InternalError", "Expired",
            "ServiceUnavailable"];
        for (var status = 400; status < 600; status++)
            Assert.Contains(JsonDocument.Parse(new StatusErrors().Write(Refused with { Status = status }))
                .RootElement.GetProperty("reason").GetString(), known);
    }

    [Fact]
    public void What_is_there_already_is_told_so_to_clients_of_Kubernetes() => Assert.Equal(
        "AlreadyExists", JsonDocument.Parse(new StatusErrors().Write(Refused with { AlreadyExists = true }))
            .RootElement.GetProperty("reason").GetString());

    [Fact]
    public void Clients_of_OpenStack_get_one_member_that_has_all()
    {
        var document = JsonDocument.Parse(new OpenStackErrors().Write(Refused)).RootElement;
        var error = Assert.Single(document.EnumerateObject()).Value;
        Assert.Equal((409, $"{Refused.Title}: no site 'Site9'"),
            (error.GetProperty("code").GetInt32(), error.GetProperty("message").GetString()));
        Assert.Equal(("urn:cheops:problem:scope-not-possible", "UnknownSite", 409),
            (error.GetProperty("type").GetString(), error.GetProperty("reason").GetString(), error.GetProperty("status").GetInt32()));
    }

    [Theory]
    [InlineData("problem", "application/problem+json")]
    [InlineData("kubernetes", "application/json")]
    [InlineData("openstack", "application/json")]
    public void Each_form_has_the_media_type_that_its_clients_read(string form, string mediaType) =>
        Assert.Equal(mediaType, KnownApplications.Catalog.ErrorFormats.Single(one => one.Name == form).Format.MediaType);
}

using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Settings;
using Cheops.Proto.Links;

namespace Cheops.Tests.Unit.Identity;

/// <summary>The file of <c>CHEOPS_USERS</c>, the services that it applies to, and what other sites hear of it.</summary>
public sealed class StandInFileTests : IDisposable
{
    private const string Line = "Site1:alice Authorization: token s3cret\n";

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    public void It_is_read_as_people_save_it(string encoding)
    {
        var text = "# who\r\n\r\n  Site1:alice\tAuthorization: token a#b  # hers\r\n*:ci\u00A0ALL X-Vault-Token:t\r\n"
            + "Site1:\"Zoë Lee\" all Cookie: s=1";
        var table = StandInFile.Read(Write(text, Encoding.GetEncoding(encoding)), out var mistakes);
        Assert.Empty(mistakes);
        Assert.Equal(new StandIn("Authorization", "token a#b", ServesAll: false), table!.Find("Site1", "alice"));
        Assert.Equal(new StandIn("X-Vault-Token", "t", ServesAll: true), table.Find("Site9", "ci"));
        Assert.True(table.Find("Site1", "Zoë Lee")!.ServesAll);
        Assert.Null(table.Find("Site2", "alice"));
        Assert.DoesNotContain("token", $"{table.Find("Site1", "alice")}", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("s3cret", "a site's name")]
    [InlineData("alice Authorization: s3cret", "a site's name")]
    [InlineData("edge-*:alice Authorization: s3cret", "a site's name")]
    [InlineData("Site1:* Authorization: s3cret", "only for the site")]
    [InlineData("Site1: alice Authorization: s3cret", "right after the colon")]
    [InlineData("Site1:\"ann lee Authorization: s3cret", "double quotes")]
    [InlineData("Site1:ann lee Authorization: s3cret", "'all' or nothing")]
    [InlineData("Site1:bob role= Authorization: s3cret", "one role")]
    [InlineData("Site1:bob role=* Authorization: s3cret", "one role")]
    [InlineData("Site1:bob all role=a Authorization: s3cret", "'all' or nothing")]
    [InlineData("Site1:bob s3cret", "a header")]
    [InlineData("Site1:bob Authorization:", "a header")]
    [InlineData("Site1:bob Authorization: s3cretä", "plain ASCII")]
    [InlineData("Site1:bob Content-Length: s3cret", "holds a credential")]
    [InlineData("Site1:alice all Authorization: s3cret", "the same user")]
    public void A_mistake_has_its_line_and_no_secret(string line, string told)
    {
        Assert.Null(StandInFile.Parse(Line + line, out var mistakes));
        Assert.StartsWith("line 2: ", Assert.Single(mistakes), StringComparison.Ordinal);
        Assert.Contains(told, mistakes[0], StringComparison.Ordinal);
        Assert.DoesNotContain("s3cret", mistakes[0], StringComparison.Ordinal);
    }

    [Fact]
    public void Sizes_and_mistakes_are_bounded()
    {
        StandInFile.Read(Write(new string('#', StandInFile.SizeMax + 1)), out var mistakes);
        Assert.Contains("is larger than", Assert.Single(mistakes), StringComparison.Ordinal);
        StandInFile.Parse(Line.TrimEnd() + new string('a', StandInFile.LineLengthMax), out mistakes);
        Assert.Contains("more than", Assert.Single(mistakes), StringComparison.Ordinal);
        StandInFile.Parse(string.Concat(Enumerable.Repeat("x\n", 1000)), out mistakes);
        Assert.Equal(10, mistakes.Count);
    }

    [Fact]
    public void A_file_that_others_may_read_is_refused()
    {
        var file = Write(Line);
        File.SetUnixFileMode(file, UnixFileMode.UserRead | UnixFileMode.OtherRead);
        Assert.Null(StandInFile.Read(file, out var mistakes));
        Assert.Contains("chmod 600", Assert.Single(mistakes), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("CHEOPS_USERS_GITEA", "gitea", null)]
    [InlineData("CHEOPS_USERS", "gitea", true)]
    [InlineData("CHEOPS_USERS_SHOP", "", false)]
    public void It_applies_to_the_services_with_whoami(string variable, string announced, bool? isWarning)
    {
        var variables = new Dictionary<string, string>
        {
            ["CHEOPS_SITE"] = "Site2",
            ["CHEOPS_SERVICES"] = "gitea@127.0.0.1:1=http://127.0.0.1:2,shop@127.0.0.1:3=http://127.0.0.1:4",
            [variable] = Write(Line),
        };
        Assert.True(SettingsReader.TryRead(variables, out var settings, out var wrong), string.Join('\n', wrong));
        var profiles = ProfileLoader.Combine([BuiltInProfiles.Find("gitea")!], out _);

        Assert.Equal(isWarning, StandInSettings.Check(settings, profiles).SingleOrDefault()?.IsWarning);
        var policy = SitePolicy.Open with { StandIns = StandInSettings.Read(settings, profiles) };
        Assert.Equal(
            announced, HeartbeatStatus.Decode(new HeartbeatStatus { UserServices = policy.UserServices }.Encode().Span)!.UserServices);
    }

    [Theory]
    [InlineData("gitea,consul,rabbitmq", "gitea", true)]
    [InlineData("consul,rabbitmq", "", false)]
    [InlineData("consul", "consul", null)]
    [InlineData("rabbitmq", "rabbitmq", null)]
    public void A_file_of_several_services_does_not_reach_those_that_have_gained_whoami(string services, string served, bool? isWarning)
    {
        var (settings, profiles) = SettingsOf(services.Split(','), Line);
        Assert.Equal(isWarning, StandInSettings.Check(settings, profiles).SingleOrDefault()?.IsWarning);
        Assert.Equal(served, string.Join(',', StandInSettings.Read(settings, profiles).Keys));
    }

    [Theory]
    [InlineData("Site1:approle", "every role")]
    [InlineData("*:ci-approle all", "every role")]
    [InlineData("Site1:machines", "every role")]
    [InlineData("Site1:kubernetes-shop-till", "every role")]
    [InlineData("Site1:token", "can choose")]
    [InlineData("Site1:token-ci", "can choose")]
    [InlineData("Site1:approle role=metrics", null)]
    [InlineData("Site1:userpass-alice", null)]
    [InlineData("Site1:root", null)]
    public void A_line_for_more_than_one_user_of_Vault_is_warned_of_and_read(string user, string? told)
    {
        var (settings, profiles) = SettingsOf(["vault"], $"{user} X-Vault-Token: s3cret");
        var found = StandInSettings.Check(settings, profiles).SingleOrDefault();
        Assert.True(told is null ? found is null : found!.IsWarning && found.Message.Contains(told, StringComparison.Ordinal), $"{found}");
        Assert.Single(StandInSettings.Read(settings, profiles)["vault"].Users);
    }

    [Fact]
    public void A_role_with_a_name_that_users_choose_is_a_mistake()
    {
        var (settings, profiles) = SettingsOf(["vault"], "Site1:token-ci role=ci X-Vault-Token: s3cret");
        Assert.False(Assert.Single(StandInSettings.Check(settings, profiles)).IsWarning);
    }

    [Fact]
    public void A_line_with_the_role_comes_first_and_no_name_passes_for_one()
    {
        var lines = "Site1:app Cookie: any\n*:app role=db Cookie: db\nSite1:app role=\"a b\" all Cookie: ab";
        var table = StandInFile.Parse(lines, out _)!;
        Assert.Equal(
            ["db", "ab", "any", "any"], ((string[])["db", "a b", "other", ""]).Select(role => table.Find("Site1", "app", role)!.Secret));
        Assert.Null(table.Find("Site2", "app"));
        Assert.Null(table.Find("Site2", "app role=db"));
        Assert.NotEqual(new NamedUser("Site2", "app role=db").Who, new NamedUser("Site2", "app") { Role = "db" }.Who);
    }

    [Theory]
    [InlineData("""{ "path": "/v1/me" }""", "'field'")]
    [InlineData("""{ "path": "v1/me", "field": "name" }""", "is not a path")]
    [InlineData("""{ "path": "/v1/{me}", "field": "name" }""", "is not a path")]
    [InlineData("""{ "path": "/v1/me?a=b", "field": "name" }""", "is not a path")]
    public void A_whoami_that_cannot_be_asked_is_a_mistake_of_the_profile(string whoami, string told)
    {
        var text = $$"""{ "profile": "p", "services": { "shop": { "whoami": {{whoami}} } } }""";
        Assert.False(ProfileLoader.TryRead(Encoding.UTF8.GetBytes(text), out _, out var mistakes));
        Assert.Contains(told, Assert.Single(mistakes).ToString(), StringComparison.Ordinal);
    }

    private (AgentSettings, ProfileSet) SettingsOf(string[] services, string lines)
    {
        var variables = new Dictionary<string, string>
        {
            ["CHEOPS_SITE"] = "Site2",
            ["CHEOPS_SERVICES"] = string.Join(',', services.Select(static (name, at) => $"{name}@127.0.0.1:1{at}=http://127.0.0.1:2{at}")),
            ["CHEOPS_USERS"] = Write(lines),
        };
        Assert.True(SettingsReader.TryRead(variables, out var settings, out var wrong), string.Join('\n', wrong));
        return (settings, ProfileLoader.Combine([.. services.Select(static name => BuiltInProfiles.Find(name)!)], out _));
    }

    private string Write(string text, Encoding? encoding = null)
    {
        var file = Path.Combine(_directory.FullName, "users");
        File.WriteAllText(file, text, encoding ?? Encoding.ASCII);
        File.SetUnixFileMode(file, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        return file;
    }
}

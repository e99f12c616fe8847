using Cheops.Agent.Cli;
using Cheops.Agent.Cli.Core;

namespace Cheops.Tests.Unit.Cli;

public sealed class InstalledSettingsTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-installed-");
    private readonly ScriptedAgent _agent = new() { Width = null };

    public InstalledSettingsTests()
    {
        _agent.Environment.Remove("CHEOPS_API_LISTEN");
        _agent.InstalledSettings = Write(
            "installed.env",
            $"CHEOPS_SITE=Installed\nCHEOPS_SERVICES=shop@127.0.0.1:8080=http://127.0.0.1:8081\nCHEOPS_API_LISTEN={_agent.Address}\n"
            + $"CHEOPS_DATA={_directory.FullName}/data\nCHEOPS_LOG=warn\n");
    }

    public void Dispose()
    {
        _agent.Dispose();
        _directory.Delete(recursive: true);
    }

    [Theory]
    [InlineData("status")]
    [InlineData("health")]
    [InlineData("sites")]
    [InlineData("replicants")]
    [InlineData("replicants check")]
    [InlineData("operations skip 0123")]
    [InlineData("conflicts")]
    [InlineData("invite Site2")]
    [InlineData("scope explain Site2")]
    public async Task A_command_asks_the_installed_agent(string line)
    {
        await _agent.RunAsync(line.Split(' '));
        Assert.NotEmpty(_agent.Requests);
    }

    [Fact]
    public async Task Check_says_that_it_checks_the_installed_settings()
    {
        var (exitCode, output, error) = await _agent.RunAsync("check");
        Assert.Equal(0, exitCode);
        Assert.StartsWith("site Installed: ", output, StringComparison.Ordinal);
        Assert.Contains(_agent.InstalledSettings!, error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("CHEOPS_LOG", "", "Installed")]
    [InlineData("CHEOPS_SERVICES", "", null)]
    [InlineData("CHEOPS_API_LISTEN", "", null)]
    [InlineData("CHEOPS_DATA", "", null)]
    [InlineData("CHEOPS_LOG", "--api", null)]
    [InlineData("CHEOPS_LOG", "--env-file", null)]
    public void The_environment_comes_first_and_another_agent_inherits_nothing(string variable, string option, string? site)
    {
        _agent.Environment[variable] = "mine";
        var invocation = InvocationOf(_agent.InstalledSettings!);
        if (option.Length > 0) invocation = invocation with { Options = invocation.Options.Add(option, Write("other.env", "")) };
        var variables = SettingsLoader.Variables(invocation, out _)!;
        Assert.Equal(("mine", site), (variables[variable], variables.GetValueOrDefault("CHEOPS_SITE")));
    }

    [Fact]
    public async Task An_agent_does_not_start_as_the_installed_site_by_accident()
    {
        using var error = new StringWriter();
        var installed = InvocationOf(_agent.InstalledSettings!).Context;
        var context = installed with { Error = error, Compose = _ => throw new NotSupportedException() };
        Assert.Equal(2, await CommandLine.RunAsync(["agent"], context));
        Assert.Contains("only with --env-file", error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_mistake_in_the_file_sends_no_command_to_the_default_address()
    {
        await File.AppendAllTextAsync(_agent.InstalledSettings!, "what is this\n");
        var (exitCode, _, error) = await _agent.RunAsync("sites");
        Assert.Equal(2, exitCode);
        Assert.Contains(_agent.InstalledSettings!, error, StringComparison.Ordinal);
    }

    // Tests may run as root, who can read any file, but no directory as one.
    [Fact]
    public void An_unreadable_file_is_passed_over_with_the_reason_and_a_missing_one_without()
    {
        Assert.NotNull(ApiClient.From(InvocationOf(_directory.FullName), out _));
        Assert.Null(SettingsLoader.Variables(InvocationOf(_directory.FullName), out var mistake));
        Assert.Contains("is not readable for this user", mistake, StringComparison.Ordinal);
        Assert.NotNull(SettingsLoader.Variables(InvocationOf($"{_directory.FullName}/none/cheops.env"), out _));
    }

    private Invocation InvocationOf(string installed) => new(SitesCommand.Command, new CliContext
    {
        Out = TextWriter.Null,
        Error = TextWriter.Null,
        Environment = _agent.Environment,
        InstalledSettings = installed,
        Time = TimeProvider.System,
    });

    private string Write(string name, string text)
    {
        var path = Path.Combine(_directory.FullName, name);
        File.WriteAllText(path, text);
        return path;
    }
}

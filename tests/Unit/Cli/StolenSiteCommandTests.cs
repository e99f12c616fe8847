namespace Cheops.Tests.Unit.Cli;

public sealed class StolenSiteCommandTests : IDisposable
{
    private const string Asked = "POST /stolen-sites?site=spare&key=&";

    private readonly ScriptedAgent _agent = new();

    public void Dispose() => _agent.Dispose();

    private Task<(int ExitCode, string Output, string Error)> RunAsync(int suspended, params string[] more)
    {
        var admissions = Enumerable.Range(1, suspended).Select(at => $$"""{"site":"shop-{{at}}","detail":"d","result":"suspended"}""");
        _agent.Responses["/stolen-sites"] =
            $$"""{"site":"spare","listing":"ab","done":true,"admissions":[{{string.Join(',', admissions)}}]}""";
        return _agent.RunAsync(["sites", "remove", "spare", "--stolen", .. more]);
    }

    [Fact]
    public async Task A_person_reads_the_list_and_names_the_sites_to_keep()
    {
        _agent.Typed = "shop-*,!shop-2\n";
        var (exitCode, output, _) = await RunAsync(2);
        Assert.Equal([$"{Asked}preview=1&keep=", $"{Asked}listing=ab&keep=shop-%2A%2C%21shop-2"], _agent.Requests);
        Assert.Matches("(?s)^Only spare has vouched.*shop-2 +admission.*Sites to keep", output);
        Assert.Equal(0, exitCode);
    }

    [Fact]
    public async Task The_end_of_the_input_and_a_dry_run_change_nothing()
    {
        _agent.Typed = "";
        Assert.Equal(1, (await RunAsync(2)).ExitCode);
        Assert.Equal(0, (await RunAsync(2, "--dry-run")).ExitCode);
        Assert.All(_agent.Requests, static request => Assert.Contains("preview=1", request, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(32, 0, 2)]
    [InlineData(33, 2, 1)]
    [InlineData(33, 0, 2, "--keep", "")]
    public async Task A_script_must_say_so_to_suspend_more_sites_than_are_all_linked(
        int suspended, int exitCode, int requests, params string[] more)
    {
        Assert.Equal(exitCode, (await RunAsync(suspended, more)).ExitCode);
        Assert.Equal(requests, _agent.Requests.Count);
    }

    [Theory]
    [InlineData("--dry-run")]
    [InlineData("--keep=shop-1")]
    public async Task An_option_of_a_theft_starts_no_plain_removal(string option)
    {
        Assert.Equal(2, (await _agent.RunAsync("sites", "remove", "spare", option)).ExitCode);
        Assert.Empty(_agent.Requests);
    }
}

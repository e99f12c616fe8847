using Cheops.Agent.Settings;

namespace Cheops.Tests.Unit.Settings;

public class ScopedListenerTests
{
    private const string Variable = "CHEOPS_SCOPED_LISTENERS_REGISTRY";
    private const string Registry = "registry@127.0.0.1:15000=http://127.0.0.1:5000";

    private static Dictionary<string, string> With(string text, string variable = Variable) => new()
    {
        ["CHEOPS_SITE"] = "Site1",
        ["CHEOPS_SERVICES"] = Registry + ",shop@127.0.0.1:8080=http://127.0.0.1:8081",
        ["CHEOPS_PEERS"] = "Site2@127.0.2.1:7422",
        [variable] = text,
    };

    private static AgentSettings Read(IReadOnlyDictionary<string, string> variables)
    {
        Assert.True(SettingsReader.TryRead(variables, out var settings, out var mistakes), string.Join('\n', mistakes));
        return settings;
    }

    [Theory]
    [InlineData("127.0.0.1:5001=here ; Site1, 127.0.0.1:5002=Site1 & Site2", "127.0.0.1:5001=here; Site1|127.0.0.1:5002=Site1 & Site2")]
    [InlineData("[::1]:5001 = around(here, 10ms),[::]:5002=Site2", "[::1]:5001=around(here, 10ms)|[::]:5002=Site2")]
    [InlineData("0.0.0.0:1={registry: Site2, shop: here}, 0.0.0.0:2=here", "0.0.0.0:1=registry: Site2, shop: here|0.0.0.0:2=here")]
    [InlineData("0.0.0.0:1=here&&Site2, 0.0.0.0:2=here&~Site2", "0.0.0.0:1=here && Site2|0.0.0.0:2=here &~ Site2")]
    [InlineData("", "")]
    public void Commas_separate_entries_only_outside_brackets(string text, string expected)
    {
        var settings = Read(With(text));
        Assert.Equal(expected, string.Join('|', settings.Services[0].ScopedListeners));
        Assert.Empty(settings.Services[1].ScopedListeners);
        Assert.Empty(ScopedListener.Warnings(settings, []));
    }

    [Theory]
    [InlineData("127.0.0.1:5001", "is not a listener; expected address:port=scope")]
    [InlineData("127.0.0.1:5001=registry: Site2, shop: here", "Put a scope with commas in braces")]
    [InlineData("127.0.0.1:5001=here,", "empty")]
    [InlineData("127.0.0.1:5001=Site1 &", "'127.0.0.1:5001=Site1 &': ")]
    [InlineData("127.0.0.1:5001=", "'127.0.0.1:5001=': ")]
    [InlineData("localhost:5001=here", "host name")]
    [InlineData("127.0.0.1:5001=here, 0.0.0.0:5001=Site2", "for 'Site2' would listen at 0.0.0.0:5001, where the listener of 'registry'")]
    [InlineData("127.0.0.1:8080=here", "where the listener of 'shop' does")]
    [InlineData("127.0.0.1:7070=here", "where the API does")]
    [InlineData("127.0.0.1:5000=here", "itself")]
    public void Mistakes_are_told_before_the_start(string text, string expected)
    {
        Assert.False(SettingsReader.TryRead(With(text), out _, out var mistakes));
        Assert.Contains(expected, Assert.Single(mistakes).ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("CHEOPS_SCOPED_LISTENERS", "name one by the suffix, such as " + Variable)]
    [InlineData("CHEOPS_SCOPED_LISTENERS_REGISTY", "did you mean '" + Variable)]
    [InlineData("CHEOPS_SCOPED_LISTENERS_S3", "suffix 'S3'")]
    public void The_variable_names_one_service(string variable, string expected)
    {
        Assert.False(SettingsReader.TryRead(With("127.0.0.1:5001=here", variable), out _, out var mistakes));
        Assert.Contains(expected, Assert.Single(mistakes).ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void An_only_service_needs_no_suffix()
    {
        var variables = With("127.0.0.1:5001=here", "CHEOPS_SCOPED_LISTENERS");
        variables["CHEOPS_SERVICES"] = Registry;
        Assert.Single(Read(variables).Services[0].ScopedListeners);
    }

    [Theory]
    [InlineData("127.0.0.1:5001=here ; around(Stie2, 5ms)", "'Stie2' is not in CHEOPS_PEERS", "did you mean 'Site2'?")]
    [InlineData("127.0.0.1:5001=regisrty: everywhere", "'regisrty' is not a service of this site", "did you mean 'registry'?")]
    public void Unknown_sites_and_services_are_warnings(string text, string expected, string hint)
    {
        var warning = Assert.Single(ScopedListener.Warnings(Read(With(text)), []));
        Assert.True(warning.IsWarning);
        Assert.Contains(expected, warning.Message, StringComparison.Ordinal);
        Assert.EndsWith(hint, warning.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Another_scope_takes_a_restart() => Assert.Equal(
        "CHEOPS_SCOPED_LISTENERS",
        Assert.Single(SettingsChange.NeedingRestart(Read(With("127.0.0.1:5001=here")), Read(With("127.0.0.1:5001=Site2")))));

    [Theory]
    [InlineData("{0}=127.0.0.1:5001=here ; Site2 # pull")]
    [InlineData("export {0}=\"127.0.0.1:5001=here ; Site2\"")]
    [InlineData("{0}=127.0.0.1:5001=\\\n here ; Site2")]
    public void A_file_of_variables_keeps_the_semicolon(string line)
    {
        Assert.True(EnvironmentFile.TryParse("cheops.env", line.Replace("{0}", Variable, StringComparison.Ordinal), out var read, out _));
        Assert.Equal("127.0.0.1:5001=here; Site2", Assert.Single(Read(With(read[Variable])).Services[0].ScopedListeners).ToString());
    }
}

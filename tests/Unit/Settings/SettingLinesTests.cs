using Cheops.Agent.Cli.Core;
using Cheops.Agent.Settings;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Settings;

/// <summary>Every line of a file of settings takes effect, or is reported with its number.</summary>
public sealed class SettingLinesTests
{
    private const string Overridden = "this line has no effect, since";
    private const string Start = "CHEOPS_SITE=Site1\nCHEOPS_SERVICES=shop@127.0.0.1:8080=http://127.0.0.1:8081\n";
    private const string Traces = "OTEL_EXPORTER_OTLP_ENDPOINT=http://collector:4318";

    [Theory]
    [InlineData("cheops_allow=Site2=read", "f:3: cheops_allow: nothing reads", "did you mean 'CHEOPS_ALLOW'?")]
    [InlineData("CHEOP_ALLOW_SHOP=Site2=read", "f:3: CHEOP_ALLOW_SHOP: nothing reads", "'CHEOPS_ALLOW_SHOP'")]
    [InlineData("\n# note\nallow=Site2=read", "f:5: allow: nothing reads", "'CHEOPS_ALLOW'")]
    [InlineData("HTTPS_PROXY=http://a:SECRET@proxy", "f:3: HTTPS_PROXY: nothing reads", "remove it")]
    [InlineData("CHEOPS_BIN=SECRET", "f:3: CHEOPS_BIN: nothing reads", "no effect")]
    [InlineData("xSECRETx9Q==", "f:3: this line: nothing reads", "remove it")]
    [InlineData("CHEOPS_ALLOW=", "f:3: CHEOPS_ALLOW: the value is empty, so all sites may write", "*=none")]
    [InlineData("CHEOPS_ALLOW=*=read\nCHEOPS_ALLOW_SHOP=\"\"", "f:4: CHEOPS_ALLOW_SHOP: the value is empty", "*=write")]
    [InlineData("CHEOPS_ADMINS= # nobody", "f:3: CHEOPS_ADMINS: the value is empty", "write Site1")]
    [InlineData("CHEOPS_ADMIT=", "f:3: CHEOPS_ADMIT: the value is empty", "listed")]
    [InlineData("CHEOPS_SERVICES=web@127.0.0.1:80=http://web", $"f:2: CHEOPS_SERVICES: {Overridden} f:3", "commas")]
    [InlineData("CHEOPS_LOG=\\\nwarn\nCHEOPS_LOG=info", $"f:3: CHEOPS_LOG: {Overridden} f:5", "remove one")]
    [InlineData("CHEOPS_DATA=/srv/a \\\nCHEOPS_ALLOW=SECRET", "f:3: CHEOPS_DATA: CHEOPS_ALLOW= is part of this value", "own")]
    [InlineData("CHEOPS_DRIFT=repair\nCHEOPS_DRIFT_SHOP=off", "f:3: CHEOPS_DRIFT: it has no effect", "each service has its own")]
    [InlineData("CHEOPS_FOREIGN_USERS=prefixed", "f:3: CHEOPS_FOREIGN_USERS: it has no effect", "asserts no users to shop")]
    [InlineData("CHEOPS_NATS_URL=nats://a:SECRET@127.0.0.1", "f:3: CHEOPS_NATS_URL: no link uses", "CHEOPS_PEERS")]
    [InlineData("CHEOPS_API_LISTEN=\nCHEOPS_API_GROUP=0", "f:4: CHEOPS_API_GROUP: it has no effect", "CHEOPS_API_LISTEN")]
    [InlineData("OTEL_EXPORTER_OTLP_HEADERS=a=SECRET\nOTEL_SERVICE_NAME=a", "f:3: OTEL_EXPORTER_OTLP_HEADERS: it has no", "SERVICE_NAME")]
    [InlineData($"{Traces}\nOTEL_TRACES_SAMPLER_ARG=0.1", "f:4: OTEL_TRACES_SAMPLER_ARG: it has no effect", "traceidratio")]
    [InlineData($"{Traces}\nOTEL_EXPORTER_OTLP_TRACES_ENDPOINT=http://b", "f:3: OTEL_EXPORTER_OTLP_ENDPOINT: it has no", "precedence")]
    [InlineData("OTEL_EXPORTER_OLTP_ENDPOINT=http://a", "f:3: OTEL_EXPORTER_OLTP_ENDPOINT: nothing reads", "'OTEL_EXPORTER_OTLP_ENDPOINT'")]
    public void A_line_without_effect_is_a_warning(string lines, string begins, string advice)
    {
        var found = Assert.Single(Examine(lines));
        Assert.True(found.IsWarning);
        Assert.StartsWith(begins, found.ToString(), StringComparison.Ordinal);
        Assert.Contains(advice, found.ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain("SECRET", found.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("CHEOPS_ALLOW=*=none", "CHEOPS_ALLOW=*=write", $"f:3: CHEOPS_ALLOW: {Overridden} the environment")]
    [InlineData("", "cheops_allow=*=none", "cheops_allow: nothing reads this variable of the environment; did you mean 'CHEOPS_ALLOW'?")]
    [InlineData("CHEOPS_DRIFT_SHOP=off", "CHEOPS_DRIFT=repair", "CHEOPS_DRIFT: it has no effect")]
    public void The_environment_is_held_against_the_file(string lines, string environment, string begins) =>
        Assert.StartsWith(begins, Assert.Single(Examine(lines, environment)).ToString(), StringComparison.Ordinal);

    [Theory]
    [InlineData("CHEOPS_PEERS=\nCHEOPS_MESH_LISTEN=\nCHEOPS_TRUSTED_PROXIES=")]
    [InlineData("CHEOPS_LOG=warn\nTZ=UTC", "CHEOPS_LOG=\"warn\"", "TZ=UTC")]
    [InlineData("", "SHOP_SERVICES=a", "OS_USERS=a", "CHEOPS_BIN=a", "OTEL_METRICS_EXPORTER=none", "OTEL_SERVICE_NAME=a")]
    [InlineData($"{Traces}\nOTEL_TRACES_SAMPLER=traceidratio\nOTEL_TRACES_SAMPLER_ARG=0.1")]
    public void Settings_that_take_effect_get_no_warning(string lines, params string[] environment) =>
        Assert.Empty(Examine(lines, environment));

    [Theory]
    [InlineData("CHEOPS_ALLOW_WEB=*=read", "f:3: CHEOPS_ALLOW_WEB: no service")]
    [InlineData("CHEOPS_TLS_CERT_SHOP=/none/a\nCHEOPS_TLS_KEY_SHOP=/none/b", "f:3: CHEOPS_TLS_CERT: /none/a does not exist")]
    public void An_error_has_its_line(string lines, string begins) =>
        Assert.StartsWith(begins, Examine(lines).First(one => !one.IsWarning).ToString(), StringComparison.Ordinal);

    [Fact]
    public void Another_programs_file_does_not_flood_the_log() =>
        Assert.Equal(51, Examine(string.Concat(Enumerable.Range(0, 500).Select(i => $"OTHER_{i}=1\n"))).Count);

    private static List<SettingMistake> Examine(string lines, params string[] variables)
    {
        var environment = variables.Select(one => one.Split('=', 2)).ToDictionary(pair => pair[0], pair => pair[1]);
        var source = new SettingsSource(EnvironmentFile.ReadLines("f", Start + lines, out var wrong), environment);
        Assert.Empty(wrong);
        var none = TextWriter.Null;
        var context = new CliContext { Out = none, Error = none, Environment = environment, Time = new FakeTimeProvider() };
        SettingsLoader.Examine(context, source, source.Variables, out var found);
        return [.. found.Select(source.Placed).Where(one => one.Variable != "CHEOPS_DATA" || one.IsWarning)];
    }
}

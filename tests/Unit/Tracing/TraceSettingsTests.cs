using Cheops.Agent.Settings;

namespace Cheops.Tests.Unit.Tracing;

public sealed class TraceSettingsTests
{
    private const string Endpoint = "EXPORTER_OTLP_ENDPOINT=http://collector:4318";

    /// <summary>Reads the settings of an agent with some variables, each without its <c>OTEL_</c>.</summary>
    internal static AgentSettings Read(params string[] variables)
    {
        var all = variables.Select(one => one.Split('=', 2)).ToDictionary(pair => $"OTEL_{pair[0]}", pair => pair[1]);
        (all["CHEOPS_SITE"], all["CHEOPS_SERVICES"]) = ("Site1", "shop@127.0.0.1:8080=http://127.0.0.1:8081");
        Assert.True(SettingsReader.TryRead(all, out var settings, out var mistakes), string.Join('\n', mistakes));
        Assert.All(settings.Warnings, warning => Assert.True(warning.IsWarning));
        return settings;
    }

    [Theory]
    [InlineData]
    [InlineData("SERVICE_NAME=edge", "TRACES_SAMPLER=nonsense", "EXPORTER_OTLP_ENDPOINT=")]
    [InlineData(Endpoint, "SDK_DISABLED=TRUE")]
    [InlineData(Endpoint, "TRACES_EXPORTER=none")]
    public void Tracing_is_off_unless_it_is_asked_for(params string[] variables)
    {
        var settings = Read(variables);
        Assert.Null(settings.Tracing);
        Assert.Empty(settings.Warnings);
    }

    [Theory]
    [InlineData("http://localhost:4318/v1/traces", "TRACES_EXPORTER=OTLP")]
    [InlineData("http://collector:4318/v1/traces", Endpoint)]
    [InlineData("https://collector:443/mine/v1/traces", "EXPORTER_OTLP_ENDPOINT=https://collector/mine/")]
    [InlineData("http://[::1]:80/mine/v1/traces", "EXPORTER_OTLP_ENDPOINT=http://[::1]/mine")]
    [InlineData("http://other:1/", Endpoint, "EXPORTER_OTLP_TRACES_ENDPOINT=http://other:1")]
    [InlineData("http://other:1/in/", Endpoint, "EXPORTER_OTLP_TRACES_ENDPOINT=http://other:1/in/?key=secret")]
    public void Only_the_general_endpoint_gets_the_path_of_traces(string url, params string[] variables)
    {
        var settings = Read(variables);
        Assert.Equal(url, settings.Tracing!.Url);
        Assert.Empty(settings.Warnings);
    }

    [Fact]
    public void The_defaults_are_the_specifications()
    {
        var read = Read(Endpoint).Tracing!;
        Assert.Equal((10_000, 30_000, 5_000), (read.TimeoutMs, read.BatchTimeoutMs, read.DelayMs));
        Assert.Equal((2048, 512, 1.0, true), (read.QueueSize, read.BatchSize, read.Ratio, read.FollowsParent));
        Assert.False(read.IsJson || read.IsCompressed);
    }

    [Fact]
    public void An_option_of_traces_comes_before_that_of_all_signals()
    {
        var read = Read(
            "EXPORTER_OTLP_ENDPOINT=https://collector", "EXPORTER_OTLP_HEADERS=a=1", "EXPORTER_OTLP_TRACES_HEADERS= b = x%20y= , c=",
            "EXPORTER_OTLP_TIMEOUT=5", "EXPORTER_OTLP_TRACES_TIMEOUT=0", "EXPORTER_OTLP_PROTOCOL=grpc",
            "EXPORTER_OTLP_TRACES_PROTOCOL=http/json", "EXPORTER_OTLP_COMPRESSION=gzip", "EXPORTER_OTLP_CERTIFICATE=ca",
            "EXPORTER_OTLP_CLIENT_CERTIFICATE=crt", "EXPORTER_OTLP_TRACES_CLIENT_KEY=key", "BSP_MAX_QUEUE_SIZE=100");
        Assert.Empty(read.Warnings);
        var tracing = read.Tracing!;
        Assert.Equal(("b: x y=\r\nc: \r\n", int.MaxValue, 100), (tracing.Headers, tracing.TimeoutMs, tracing.BatchSize));
        Assert.True(tracing.IsJson && tracing.IsCompressed);
        Assert.Equal(new UpstreamTlsSettings { CaFile = "ca", CertificateFile = "crt", KeyFile = "key" }, tracing.Tls);
    }

    [Theory]
    [InlineData("always_on", 1, false)]
    [InlineData("always_off", 0, false)]
    [InlineData("TraceIdRatio", 0.25, false)]
    [InlineData("parentbased_always_off", 0, true)]
    [InlineData("parentbased_traceidratio", 0.25, true)]
    public void A_sampler_is_a_ratio_that_may_follow_the_caller(string sampler, double ratio, bool follows)
    {
        var read = Read(Endpoint, $"TRACES_SAMPLER={sampler}", "TRACES_SAMPLER_ARG=0.25").Tracing!;
        Assert.Equal((ratio, follows), (read.Ratio, read.FollowsParent));
    }

    [Theory]
    [InlineData("EXPORTER_OTLP_PROTOCOL=grpc", "port 4318")]
    [InlineData("EXPORTER_OTLP_PROTOCOL=thrift", "http/protobuf is used")]
    [InlineData("EXPORTER_OTLP_COMPRESSION=zstd", "none is used")]
    [InlineData("EXPORTER_OTLP_TIMEOUT=10s", "10000 is used")]
    [InlineData("EXPORTER_OTLP_HEADERS=secret", "entry 1")]
    [InlineData("EXPORTER_OTLP_HEADERS=a=secret%0D%0Ab: c", "entry 1")]
    [InlineData("EXPORTER_OTLP_HEADERS=Bearer secret=", "entry 1")]
    [InlineData("EXPORTER_OTLP_HEADERS=Content-Length=1", "entry 1")]
    [InlineData("RESOURCE_ATTRIBUTES==1", "entry 1")]
    [InlineData("BSP_SCHEDULE_DELAY=-1", "5000 is used")]
    [InlineData("BSP_MAX_QUEUE_SIZE=0", "2048 is used")]
    [InlineData("BSP_MAX_EXPORT_BATCH_SIZE=4096", "512 is used")]
    [InlineData("TRACES_SAMPLER=xray", "parentbased_always_on is used")]
    [InlineData("TRACES_SAMPLER_ARG=NaN", "1 is used", "TRACES_SAMPLER=parentbased_traceidratio")]
    [InlineData("TRACES_EXPORTER=zipkin", "not supported")]
    [InlineData("SDK_DISABLED=1", "false is used")]
    public void An_invalid_value_is_ignored_with_a_warning(string variable, string told, string other = "UNUSED=")
    {
        var settings = Read(Endpoint, variable, other);
        var warning = Assert.Single(settings.Warnings);
        Assert.Equal($"OTEL_{variable.Split('=')[0]}", warning.Variable);
        Assert.Contains(told, warning.Message);
        Assert.DoesNotContain("secret", warning.Message);
        Assert.Equal(Read(Endpoint).Tracing!.Fingerprint, settings.Tracing!.Fingerprint);
    }

    [Theory]
    [InlineData("collector:4318")]
    [InlineData("/secret")]
    [InlineData("http://collector:0")]
    [InlineData("http://collector/ # secret")]
    [InlineData("https://user:secret@collector")]
    public void Nothing_is_sent_to_the_default_in_place_of_an_invalid_endpoint(string url)
    {
        var settings = Read("TRACES_EXPORTER=otlp", $"EXPORTER_OTLP_ENDPOINT={url}");
        Assert.Null(settings.Tracing);
        Assert.EndsWith("tracing is off", Assert.Single(settings.Warnings).Message);
        Assert.DoesNotContain("secret", settings.Warnings[0].Message);
    }

    [Fact]
    public void A_change_needs_a_restart_and_the_settings_print_no_header()
    {
        var (before, after) = (Read(Endpoint), Read(Endpoint, "EXPORTER_OTLP_HEADERS=key=secret"));
        Assert.Equal("OTEL_*", Assert.Single(SettingsChange.NeedingRestart(before, after)));
        Assert.Empty(SettingsChange.NeedingRestart(before, Read(Endpoint)));
        Assert.DoesNotContain("secret", $"{after} {after.Tracing}");
    }
}

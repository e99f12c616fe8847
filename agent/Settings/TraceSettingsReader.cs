using System.Globalization;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;

namespace Cheops.Agent.Settings;

/// <summary>
/// Reads the <c>OTEL_</c> variables by OpenTelemetry's specification: an empty one is not set, and an invalid one gets a warning and is
/// ignored. They are often set for a whole machine, so none of them stops an agent.
/// </summary>
/// <param name="text">The value of a variable; empty when it is not set.</param>
/// <param name="warnings">Gets the warnings.</param>
internal sealed class TraceSettingsReader(Func<string, string> text, List<SettingMistake> warnings)
{
    /// <summary>Spans that <c>OTEL_BSP_MAX_QUEUE_SIZE</c> may let wait for export.</summary>
    private const int TraceQueueSizeMax = 262_144;

    public const string General = "OTEL_EXPORTER_OTLP_";

    private const string OfTraces = "OTEL_EXPORTER_OTLP_TRACES_";
    private const string ParentBased = "parentbased_";
    private const int GrpcPort = 4317;

    private static readonly string[] Options =
        ["ENDPOINT", "HEADERS", "PROTOCOL", "COMPRESSION", "TIMEOUT", "CERTIFICATE", "CLIENT_CERTIFICATE", "CLIENT_KEY"];

    /// <summary>All variables that may be read.</summary>
    public static IEnumerable<string> Names =>
    [
        "OTEL_SDK_DISABLED", "OTEL_TRACES_EXPORTER", "OTEL_TRACES_SAMPLER", "OTEL_TRACES_SAMPLER_ARG", "OTEL_SERVICE_NAME",
        "OTEL_RESOURCE_ATTRIBUTES", "OTEL_BSP_MAX_QUEUE_SIZE", "OTEL_BSP_EXPORT_TIMEOUT", "OTEL_BSP_SCHEDULE_DELAY",
        "OTEL_BSP_MAX_EXPORT_BATCH_SIZE", .. Options.SelectMany(static option => new[] { General + option, OfTraces + option }),
    ];

    /// <summary>The variable for traces that takes precedence over one for all signals; any other name as it is.</summary>
    public static string ForTraces(string name) =>
        name.StartsWith(OfTraces, StringComparison.Ordinal) ? name : name.Replace(General, OfTraces, StringComparison.Ordinal);

    /// <summary>The reverse of <see cref="ForTraces"/>.</summary>
    public static string ForAllSignals(string name) => name.Replace(OfTraces, General, StringComparison.Ordinal);

    /// <summary>The settings; null when tracing is off.</summary>
    public TraceSettings? Read()
    {
        if (Choice("OTEL_SDK_DISABLED", "false", "true") == "true" || !IsWanted() || ReadEndpoint() is not { } url) return null;
        var queueSize = Number("OTEL_BSP_MAX_QUEUE_SIZE", 2048, 1, TraceQueueSizeMax);
        var sampler = Choice(
            "OTEL_TRACES_SAMPLER", "parentbased_always_on", "parentbased_always_off", "parentbased_traceidratio", "always_on", "always_off",
            "traceidratio");
        var name = text("OTEL_SERVICE_NAME");
        var resource = Pairs("OTEL_RESOURCE_ATTRIBUTES", static _ => true);
        if (name.Length > 0) resource.Add(new("service.name", name));
        return new()
        {
            Collector = UpstreamAddress.Of(url),
            Target = Otlp("ENDPOINT").StartsWith(OfTraces, StringComparison.Ordinal)
                ? url.PathAndQuery
                : $"{url.AbsolutePath.TrimEnd('/')}/v1/traces{url.Query}",
            Headers = string.Concat(Pairs(Otlp("HEADERS"), IsHeader).Select(static header => $"{header.Name}: {header.Value}\r\n")),
            Tls = url.Scheme == "https" ? ReadTls() : new(),
            IsJson = ReadProtocol(url) == "http/json",
            IsCompressed = Choice(Otlp("COMPRESSION"), "none", "gzip") == "gzip",
            TimeoutMs = Timeout(Otlp("TIMEOUT"), 10_000),
            BatchTimeoutMs = Timeout("OTEL_BSP_EXPORT_TIMEOUT", 30_000),
            DelayMs = Number("OTEL_BSP_SCHEDULE_DELAY", 5_000, 0, int.MaxValue),
            QueueSize = queueSize,
            BatchSize = Number("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", Math.Min(512, queueSize), 1, queueSize),
            FollowsParent = sampler.StartsWith(ParentBased, StringComparison.Ordinal),
            Ratio = sampler.EndsWith("ratio", StringComparison.Ordinal) ? ReadRatio()
                : sampler.EndsWith("_on", StringComparison.Ordinal) ? 1
                : 0,
            Resource = [.. resource],
        };
    }

    // The specification's default is a collector on this machine. Most machines have none, so somebody must ask for traces.
    private bool IsWanted()
    {
        const string Name = "OTEL_TRACES_EXPORTER";
        var exporters = text(Name).ToLowerInvariant().Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        if (Array.Find(exporters, static one => one is not ("otlp" or "none")) is { } other)
            Warn(Name, $"'{Shown.Of(other)}' is not supported, and is ignored; expected otlp or none");
        return !exporters.Contains("none") && (exporters.Contains("otlp") || text(Otlp("ENDPOINT")).Length > 0);
    }

    // Traces must not go to the default in place of a mistyped address. The value may hold a password, so no message has it.
    private Uri? ReadEndpoint()
    {
        var name = Otlp("ENDPOINT");
        var value = text(name) is { Length: > 0 } given ? given : "http://localhost:4318";
        if (!Uri.TryCreate(value, UriKind.Absolute, out var url) || url is not { Scheme: "http" or "https", Port: > 0 }
            || value.AsSpan().ContainsAnyExceptInRange('!', '~'))
        {
            Warn(name, "expected a URL such as http://collector:4318; tracing is off");
            return null;
        }

        if (url.UserInfo.Length == 0) return url;
        Warn(name, $"the URL must not have a user or password: put an Authorization header into {General}HEADERS; tracing is off");
        return null;
    }

    private string ReadProtocol(Uri url)
    {
        const string Ports = "collectors receive OTLP over HTTP on port 4318, and gRPC on 4317";
        var name = Otlp("PROTOCOL");
        if (text(name).Equals("grpc", StringComparison.OrdinalIgnoreCase))
        {
            Warn(name, $"grpc is not supported, so http/protobuf is sent; {Ports}");
            return "http/protobuf";
        }

        if (url.Port == GrpcPort) Warn(Otlp("ENDPOINT"), $"the agent sends no gRPC; {Ports}");
        return Choice(name, "http/protobuf", "http/json");
    }

    private UpstreamTlsSettings ReadTls()
    {
        var (certificate, key) = (Optional("CLIENT_CERTIFICATE"), Optional("CLIENT_KEY"));
        var tls = new UpstreamTlsSettings { CaFile = Optional("CERTIFICATE") };
        if (certificate is null == key is null) return tls with { CertificateFile = certificate, KeyFile = key };
        Warn(Otlp(key is null ? "CLIENT_CERTIFICATE" : "CLIENT_KEY"), "a client certificate needs its key, and a key its certificate");
        return tls;

        string? Optional(string option) => text(Otlp(option)) is { Length: > 0 } file ? file : null;
    }

    private double ReadRatio()
    {
        const string Name = "OTEL_TRACES_SAMPLER_ARG";
        if (text(Name) is not { Length: > 0 } value) return 1;
        if (double.TryParse(value, NumberStyles.Float, CultureInfo.InvariantCulture, out var ratio) && ratio is >= 0 and <= 1) return ratio;
        Ignore(Name, "a number from 0 to 1", "1");
        return 1;
    }

    // The variable that holds an option of the exporter: that of traces comes before that of all signals.
    private string Otlp(string option) => text(OfTraces + option).Length > 0 ? OfTraces + option : General + option;

    // The first choice is the default.
    private string Choice(string name, params string[] choices)
    {
        var value = text(name).ToLowerInvariant();
        if (choices.Contains(value)) return value;
        if (value.Length > 0) Ignore(name, $"one of {string.Join(", ", choices)}", choices[0]);
        return choices[0];
    }

    private int Timeout(string name, int usual) => Number(name, usual, 0, int.MaxValue) is > 0 and var ms ? ms : int.MaxValue;

    private int Number(string name, int usual, int min, int max)
    {
        if (text(name) is not { Length: > 0 } value) return usual;
        if (int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number >= min && number <= max)
            return number;
        Ignore(name, $"a whole number from {min} to {max}", $"{usual}");
        return usual;
    }

    // Any part of a header may be secret, so a message names only the position.
    private List<NamedValue> Pairs(string name, Predicate<NamedValue> isValid)
    {
        var pairs = new List<NamedValue>();
        if (text(name).Length > Bounds.SettingLengthMax)
        {
            Warn(name, $"the value is longer than {Bounds.SettingLengthMax} characters, and is ignored");
            return pairs;
        }

        var entries = text(name).Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        for (var i = 0; i < entries.Length; i++)
        {
            var pair = entries[i].Split('=', 2, StringSplitOptions.TrimEntries) is [{ Length: > 0 } key, var value]
                ? new NamedValue(Uri.UnescapeDataString(key), Uri.UnescapeDataString(value))
                : null;
            if (pair is not null && isValid(pair)) pairs.Add(pair);
            else Warn(name, $"entry {i + 1} is not a valid name=value, and is ignored");
        }

        return pairs;
    }

    // The agent itself says how the body is framed and encoded.
    private static bool IsHeader(NamedValue header) =>
        header.Name.All(static c => char.IsAsciiLetterOrDigit(c) || "!#$%&'*+-.^_`|~".Contains(c, StringComparison.Ordinal))
        && !header.Value.AsSpan().ContainsAnyExceptInRange(' ', '~')
        && header.Name.ToLowerInvariant() is not ("content-length" or "content-type" or "content-encoding" or "transfer-encoding");

    private void Ignore(string name, string expected, string used) =>
        Warn(name, $"expected {expected}, not '{Shown.Of(text(name))}'; {used} is used");

    private void Warn(string name, string message) => warnings.Add(new(name, message) { IsWarning = true });
}

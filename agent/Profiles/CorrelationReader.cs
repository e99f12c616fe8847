using System.Collections.Immutable;
using System.Text;
using Cheops.Proto;
using Cheops.Proto.Http;

namespace Cheops.Agent.Profiles;

/// <summary>Reads how a service's requests are correlated: <c>propagate</c> and <c>correlate</c>.</summary>
internal static class CorrelationReader
{
    /// <summary>Longest time a profile may have a workflow remembered after its answer.</summary>
    private const int WorkflowKeepMaxMs = 24 * 3_600_000;

    // Headers that a proxy must never take for an id, or set. Credentials are reserved too.
    private static readonly ImmutableArray<string> Reserved =
    [
        "connection", "content-length", "content-type", "host", "scope", "set-cookie", "te",
        "trailer", "transfer-encoding", "upgrade", "via",
    ];

    public static Correlation Read(ProfileObject service, Correlation defaults)
    {
        var carriesOn = service.Has("propagate") || service.Has("correlate");
        var propagated = ReadNames(service, "propagate");
        var document = service.Object("correlate");
        if (!carriesOn)
            return defaults;
        var send = document is null ? [] : ReadSend(document);
        var match = document is null ? [] : ReadNames(document, "match");
        if (document is not null && !document.Has("match"))
            match = [.. send.Select(field => field.Name)];
        var correlation = new Correlation
        {
            Send = [.. send, .. propagated.Select(name => new CorrelationField(name, IdFormat.Plain, IsVerbatim: true))],
            Match = [.. match.Concat(propagated).Distinct()],
            Learn = document is null ? [] : ReadNames(document, "learn"),
            Keep = document is null ? defaults.Keep : ReadKeep(document, defaults.Keep),
        };
        document?.Done();
        return correlation;
    }

    private static List<CorrelationField> ReadSend(ProfileObject document)
    {
        var fields = new List<CorrelationField>();
        foreach (var (name, element, path) in document.Object("send")?.Members ?? [])
        {
            if (document.TextOf(element, path) is not { } format || !CheckName(document, path, name))
                continue;
            if (IdFormat.Parse(format) is { } parsed)
                fields.Add(new CorrelationField(name.ToLowerInvariant(), parsed));
            else
                document.Mistake(path, $"'{format}' is not a format with one <uuid> or <hex>, such as req-<uuid>");
        }

        return fields;
    }

    private static ImmutableArray<string> ReadNames(ProfileObject document, string member) =>
        [
            .. document.Texts(member).Where(name => CheckName(document, document.PathOf(member), name))
                .Select(name => name.ToLowerInvariant()).Distinct(),
        ];

    private static bool CheckName(ProfileObject document, string path, string name)
    {
        if (name.Length is 0 or > 64 || !name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_'))
            document.Mistake(path, $"'{name}' is not a header name of letters, digits, '-' and '_', at most 64");
        else if (Reserved.Contains(name.ToLowerInvariant())
            || (KnownFields.Resolve(Encoding.ASCII.GetBytes(name)).Bit() & KnownFields.Credentials) != 0)
            document.Mistake(path, $"'{name}' has another meaning and cannot carry an id");
        else
            return true;
        return false;
    }

    private static TimeSpan ReadKeep(ProfileObject document, TimeSpan otherwise)
    {
        if (document.Text("keep") is not { } text)
            return otherwise;
        if (WrittenTime.Read(text) is { Ticks: > 0 } keep && keep.TotalMilliseconds <= WorkflowKeepMaxMs) return keep;
        document.Mistake(
            document.PathOf("keep"), $"'{text}' is not a time from 1s to {WorkflowKeepMaxMs / 3_600_000}h, such as 90s, 30m or 2h");
        return otherwise;
    }
}

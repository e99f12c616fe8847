using System.Globalization;
using System.Text;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.State;
using Cheops.Agent.Translation;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication;

/// <summary>
/// What <c>Warning</c> tells of an operation when its client is answered: one warning for each site that has not done it, with the
/// reason. Clients such as kubectl show them.
/// </summary>
internal static class StandingWarnings
{
    private const string Prefix = "299 - \"";

    /// <summary>The values of the fields, in the order of the operation's sites.</summary>
    /// <param name="operation">The operation.</param>
    /// <param name="sites">What is known of the sites.</param>
    /// <param name="queue">What is not done everywhere of the same replicant.</param>
    public static List<byte[]> Of(OperationState operation, IReadOnlyCollection<SiteStatus> sites, IReadOnlyList<OperationState> queue)
    {
        var warnings = new List<byte[]>();
        var size = 0;
        foreach (var site in operation.Sites)
        {
            if (ReasonAt(site, operation, sites.FirstOrDefault(one => one.Name == site), queue) is not { } reason) continue;
            var warning = Write($"{NameOf(operation)} at {site}: {reason}");
            size += warning.Length;
            if (size > Bounds.WarningsSizeMax) break;
            warnings.Add(warning);
        }

        return warnings;
    }

    /// <summary>The value of one field: a warn-text as RFC 7234 5.5 has it, without control characters and of bounded length.</summary>
    public static byte[] Write(string text)
    {
        var value = new StringBuilder(Prefix);
        var written = 0;
        foreach (var rune in OneLine(text).EnumerateRunes())
        {
            var length = rune.Utf16SequenceLength + (rune.Value is '"' or '\\' ? 1 : 0);
            if ((written += length) > Bounds.WarningLengthMax) break;
            if (rune.Value is '"' or '\\') value.Append('\\');
            value.Append(rune.ToString());
        }

        return Encoding.UTF8.GetBytes(value.Append('"').ToString());
    }

    private static string NameOf(OperationState operation)
    {
        var kind = operation.Key.Collection[(operation.Key.Collection.LastIndexOf('/') + 1)..];
        return operation.Key.MetaId.Length > 0 ? $"{kind}/{operation.Key.MetaId}" : kind;
    }

    // Null where nothing is left to be told: it is done there, or, refused, was never to be.
    private static string? ReasonAt(string site, OperationState operation, SiteStatus? known, IReadOnlyList<OperationState> queue)
    {
        var answer = operation.AnswerAt(site);
        switch (operation.StepAt(site))
        {
            case SiteStep.Applied when operation.IsRefused:
                return "carried out there, and refused elsewhere";
            case SiteStep.Applied or SiteStep.Removed:
            case SiteStep.Skipped when operation.IsRefused:
                return null;
            case SiteStep.Failed when answer is { Status: > 0 and < 400 }:
                return $"accepted there, and failed since: {AnswerText.MessageIn(answer.Excerpt)}";
            case SiteStep.Failed:
                return $"refused there{Said(answer)}";
            case SiteStep.Skipped:
                return $"left out there{Said(answer)}";
            case SiteStep.InDoubt:
                return "it is not known whether it was carried out there; 'cheops operations' shows it";
            default:
                return known is { IsSelf: true } or { State: SiteState.Up or SiteState.Draining } ? WhyUnderWay(operation, known, queue.Any(one => one.Index < operation.Index && one.IsOpenAt(site))) : $"not done there yet: the site is away{Since(known?.HeardAt)}";
        }
    }

    private static string WhyUnderWay(OperationState operation, SiteStatus site, bool isBehind) =>
        site.Troubles.TryGetValue(operation.Key.Service, out var trouble) ? $"not done there yet: {operation.Key.Service} does not answer ({trouble})"
        : isBehind ? $"waits there for an earlier change of it; 'cheops operations' at {site.Name} tells why"
        : "still under way there";

    private static string Since(DateTimeOffset? heard) =>
        heard is { } at ? at.UtcDateTime.ToString(" 'since' yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture) : "";

    private static string Said(ServiceResult? answer) =>
        (answer is { Status: > 0 } ? string.Create(CultureInfo.InvariantCulture, $" ({answer.Status})") : "") + (answer is { Excerpt.Length: > 0 } ? $": {AnswerText.MessageIn(answer.Excerpt)}" : "");

    private static string OneLine(string text)
    {
        var line = new StringBuilder(text.Length);
        foreach (var c in text)
        {
            if (!char.IsControl(c) && !char.IsWhiteSpace(c)) line.Append(c);
            else if (line.Length > 0 && line[^1] != ' ') line.Append(' ');
        }

        return line.ToString().TrimEnd();
    }
}

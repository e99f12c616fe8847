using System.Text;

namespace Cheops.Proto;

/// <summary>
/// Marks the parts of a message that are not the agent's own words: a service's text, or a value. A service may repeat a secret in any
/// spelling, so no search could find it later. The marks go wherever the message goes, also to other agents, and each output either
/// withholds the quotes or shows them.
/// </summary>
public static class Quotes
{
    /// <summary>What stands in the place of a quote.</summary>
    public const string Placeholder = "[withheld]";

    // Deprecated format characters: real texts lack them, and they stay invisible where an agent of version 11 prints them.
    private const char Open = '\u206A', Close = '\u206B', Vouch = '\u206C';

    // Agents of version 11 mark nothing. In their messages a service's text follows these words and a status.
    private const string Refusal = "service responded with ";

    /// <summary>A foreign text, for use in a message.</summary>
    public static string Of(string text) => Shown(text) is { Length: > 0 } bare ? $"{Open}{bare}{Close}" : "";

    /// <summary>A request's target, whose query has values.</summary>
    public static string InTarget(string target) => target.Split('?', 2) is [var path, var query] ? $"{path}?{Of(query)}" : target;

    /// <summary>Whether a message has any mark.</summary>
    public static bool AreIn(string message) => message.AsSpan().ContainsAnyInRange(Open, Vouch);

    /// <summary>Whether UTF-8 may have a quote.</summary>
    public static bool MayBeIn(ReadOnlySpan<byte> utf8) =>
        utf8.IndexOf("\u206A"u8[..2]) >= 0 || utf8.IndexOf("service responded with "u8) >= 0;

    /// <summary>A message for a reader who may see values.</summary>
    public static string Shown(string message) =>
        AreIn(message) ? string.Concat(message.Where(static c => c is < Open or > Vouch)) : message;

    /// <summary>A message for any reader. A quote that was cut off runs to the end.</summary>
    public static string Withheld(string message)
    {
        if (UnmarkedAt(message) is { } at) message = message[..at] + Of(message[at..]);
        if (!AreIn(message)) return message;
        var (own, isQuoted) = (new StringBuilder(), false);
        foreach (var c in message)
        {
            if (c == Open && !isQuoted) own.Append(Placeholder);
            if (c is Open or Close) isQuoted = c == Open;
            else if (!isQuoted && c != Vouch) own.Append(c);
        }

        return own.ToString();
    }

    /// <summary>The beginning of a message, with its last quote closed. It has at most <paramref name="lengthMax"/> characters.</summary>
    public static string Cut(string message, int lengthMax)
    {
        if (message.Length <= lengthMax) return message;
        var kept = message[..lengthMax];
        if (kept.LastIndexOf(Open) <= kept.LastIndexOf(Close)) return Whole(kept);
        return kept[^1] == Open ? kept[..^1] : Whole(kept[..^1]) + Close;

        static string Whole(string text) => text is [.., var last] && char.IsHighSurrogate(last) ? text[..^1] : text;
    }

    /// <summary>A message to store or send, with a sign that its quotes are marked. Those of version 11 are not.</summary>
    public static string Vouched(string message) => message.Length == 0 ? "" : message + Vouch;

    /// <summary>The message that <see cref="Vouched"/> was given; null for one without the sign.</summary>
    public static string? ReadVouched(string text) => text.EndsWith(Vouch) ? text[..^1] : null;

    /// <summary>An exception's message. Parsers and dictionaries repeat their input, so all but known types give a quote.</summary>
    public static string MessageOf(Exception error) =>
        error is IOException or UnauthorizedAccessException or System.Net.Sockets.SocketException or TimeoutException
            or OperationCanceledException or InvalidOperationException or InvalidDataException or NullReferenceException
            || error.GetType().FullName!.StartsWith("Cheops.", StringComparison.Ordinal)
            ? error.Message
            : Of(error.Message);

    /// <summary>An unforeseen exception and its causes, each with its type, its message and its stack.</summary>
    public static string TraceOf(Exception error) =>
        $"{error.GetType().FullName}: {MessageOf(error)}\n{error.StackTrace}".TrimEnd()
        + (error.InnerException is { } cause ? $"\ncaused by {TraceOf(cause)}" : "");

    private static int? UnmarkedAt(string message)
    {
        for (var at = 0; (at = message.IndexOf(Refusal, at, StringComparison.Ordinal)) >= 0;)
        {
            at += Refusal.Length;
            var isQuoted = message.LastIndexOf(Open, at - 1) > message.LastIndexOf(Close, at - 1);
            if (!isQuoted && message.AsSpan(at) is [_, _, _, ':', ' ', not Open, ..] rest && !rest[5..].StartsWith(Placeholder))
                return at + 5;
        }

        return null;
    }
}

using System.Text;

namespace Cheops.Agent.Cli.Explaining;

/// <summary>What an error's <c>type</c> means. The texts are Markdown, in UTF-8 so that they stay in the executable until read.</summary>
/// <param name="name">The part after <c>urn:cheops:problem:</c>.</param>
/// <param name="statuses">The statuses that it comes with.</param>
/// <param name="retry">Its <c>retrySafe</c>: <c>safe</c>, <c>unsafe</c> or <c>varies</c>.</param>
/// <param name="meaning">What happened.</param>
/// <param name="advice">What to do.</param>
internal sealed class ErrorType(string name, string statuses, string retry, ReadOnlySpan<byte> meaning, ReadOnlySpan<byte> advice)
{
    public string Name => name;

    public string Statuses => statuses;

    public string Retry => retry;

    public string Meaning { get; } = Encoding.UTF8.GetString(meaning);

    public string Advice { get; } = Encoding.UTF8.GetString(advice);
}

/// <summary>The error types under one heading of the reference.</summary>
/// <param name="heading">The heading.</param>
/// <param name="note">What holds for all of them; empty for nothing.</param>
/// <param name="types">The types.</param>
internal sealed class ErrorSection(string heading, ReadOnlySpan<byte> note, ErrorType[] types)
{
    public string Heading => heading;

    public string Note { get; } = Encoding.UTF8.GetString(note);

    public ErrorType[] Types => types;
}

using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using Cheops.Agent.Applications;

namespace Cheops.Agent.Identity;

/// <summary>
/// The content of a service credential's file: headers that are sent as they are, or an account at an identity service. It is a secret,
/// and is never printed.
/// </summary>
public sealed class ServiceCredential
{
    private const int HeadersMax = 4;

    private static readonly char[] LineEnds = ['\n', '\r'];

    // These frame a request, or are the agent's own.
    private static readonly string[] Reserved =
        ["Host", "Content-Length", "Content-Type", "Transfer-Encoding", "Connection", "Upgrade", "Expect", "TE", "Trailer", "Scope"];

    private ServiceCredential(string text) => Fingerprint = text.GetHashCode(StringComparison.Ordinal);

    /// <summary>Tells a corrected file from the one that has failed. It is valid in this process only.</summary>
    public int Fingerprint { get; }

    /// <summary>The header lines, each with its line end; empty for an account.</summary>
    public string Headers { get; private init; } = "";

    /// <summary>The account; null for a fixed header.</summary>
    public IServiceAccount? Account { get; private init; }

    /// <summary>Parses the first of the formats that accepts the text, or else header lines such as <c>X-API-Key: …</c>.</summary>
    /// <remarks>On failure <paramref name="mistake"/> says what is wrong, by the first format, and quotes none of the text.</remarks>
    public static bool TryParse(
        string text, ImmutableArray<ICredentialFormat> formats, [NotNullWhen(true)] out ServiceCredential? credential, out string mistake)
    {
        string? first = null;
        foreach (var format in formats)
        {
            if (format.TryRead(text, out var account, out mistake))
            {
                credential = new ServiceCredential(text) { Account = account };
                return true;
            }

            first ??= mistake;
        }

        var lines = text.Split(LineEnds, StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            .Where(line => line[0] is not ('#' or ';')).Select(line => line.Split(':', 2, StringSplitOptions.TrimEntries)).ToArray();
        mistake = lines.Length is 0 or > HeadersMax || !lines.All(IsHeader)
            ? first ?? "expected a header line such as Authorization: … or X-API-Key: …"
            : lines.Select(MistakeIn).FirstOrDefault(one => one is not null) ?? "";
        credential = mistake.Length == 0 ? new(text) { Headers = string.Concat(lines.Select(line => $"{line[0]}: {line[1]}\r\n")) } : null;
        return credential is not null;
    }

    // A YAML file with a user's name and password has such lines too.
    private static bool IsHeader(string[] line) =>
        line is [{ Length: > 0 } name, _] && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_')
        && (CredentialNames.Has(name) || name.Contains('-') || name.Contains("auth", StringComparison.OrdinalIgnoreCase)
            || name.EndsWith("key", StringComparison.OrdinalIgnoreCase));

    private static string? MistakeIn(string[] line) =>
        Reserved.Contains(line[0], StringComparer.OrdinalIgnoreCase) || line[0].StartsWith("Cheops-", StringComparison.OrdinalIgnoreCase)
            ? $"{line[0]} cannot be used as a credential header"
            : line[1].Length > 0 && line[1].All(c => c is >= ' ' and <= '~') ? null
            : $"the value of {line[0]} is empty, or has characters that a header cannot carry";

    /// <summary>A text without the secret.</summary>
    public override string ToString() => "a credential";
}

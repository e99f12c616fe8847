using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using Cheops.Agent.Applications;

namespace Cheops.Agent.Identity;

/// <summary>
/// The content of a service credential's file: a header that is sent as it is, or an account at an identity service. It is a secret, and is
/// never printed.
/// </summary>
public sealed class ServiceCredential
{
    private const string HeaderName = "Authorization:";
    private static readonly char[] LineEnds = ['\n', '\r'];

    private ServiceCredential()
    {
    }

    /// <summary>The value of the <c>Authorization</c> header; empty for an account.</summary>
    public string Authorization { get; private init; } = "";

    /// <summary>The account; null for a fixed header.</summary>
    public IServiceAccount? Account { get; private init; }

    /// <summary>Parses one line <c>Authorization: …</c>, or else the first of the formats that accepts the text.</summary>
    /// <remarks>On failure <paramref name="mistake"/> says what is wrong, by the first format, and quotes none of the text.</remarks>
    public static bool TryParse(
        string text, ImmutableArray<ICredentialFormat> formats, [NotNullWhen(true)] out ServiceCredential? credential, out string mistake)
    {
        var lines = text.Split(LineEnds, StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            .Where(line => line[0] is not ('#' or ';')).ToArray();
        if (lines is [var only] && only.StartsWith(HeaderName, StringComparison.OrdinalIgnoreCase))
        {
            var value = only[HeaderName.Length..].Trim();
            credential = value.Length > 0 && value.All(c => c is >= ' ' and <= '~') ? new() { Authorization = value } : null;
            mistake = credential is null ? "the value of Authorization is empty, or has characters that a field cannot carry" : "";
            return credential is not null;
        }

        string? first = null;
        foreach (var format in formats)
        {
            if (format.TryRead(text, out var account, out mistake))
            {
                credential = new ServiceCredential { Account = account };
                return true;
            }

            first ??= mistake;
        }

        (credential, mistake) = (null, first ?? "expected one line Authorization: …");
        return false;
    }

    /// <summary>A text without the secret.</summary>
    public override string ToString() => "a credential";
}

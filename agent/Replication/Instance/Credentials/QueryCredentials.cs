using System.Collections.Immutable;
using System.Text;

namespace Cheops.Agent.Replication.Instance.Credentials;

/// <summary>
/// Keeps credentials in a query, such as <c>access_token</c> or a signature, out of the targets that are recorded or shown. They are
/// restored when the request is sent. <see cref="SealedCredentials.IsCredentialParameter"/> says which parameters they are.
/// </summary>
internal static class QueryCredentials
{
    /// <summary>Stands in a recorded target in the place of a credential's value.</summary>
    public const string Redacted = "***";

    /// <returns>The redacted target, and the credentials in their order, each as the <c>name=value</c> that the client sent.</returns>
    public static (string Target, ImmutableArray<string> Taken) Redact(string target)
    {
        var credentials = ImmutableArray.CreateBuilder<string>();
        var redacted = Rewrite(target, parameter =>
        {
            credentials.Add(parameter);
            return $"{parameter[..parameter.IndexOf('=', StringComparison.Ordinal)]}={Redacted}";
        });
        return credentials.Count == 0 ? (target, []) : (redacted, credentials.ToImmutable());
    }

    /// <summary>Restores the credentials of a redacted target. A parameter whose credential is missing is left out.</summary>
    /// <param name="target">A recorded target, perhaps with other ids.</param>
    /// <param name="credentials">The target's credentials; fewer when a fallback takes their place.</param>
    /// <remarks>A target that the agent has made, such as a copy's, has no places for them, and gets them at its end.</remarks>
    public static string Restore(string target, ImmutableArray<string> credentials)
    {
        var next = 0;
        var restored = Rewrite(target, parameter =>
            !parameter.EndsWith($"={Redacted}", StringComparison.Ordinal) ? parameter
            : !credentials.IsDefault && next < credentials.Length ? credentials[next++]
            : null);
        return next == 0 ? Add(restored, credentials) : restored;
    }

    /// <summary>Adds credentials to another target that is requested as the same user, in the place of any redacted ones.</summary>
    public static string Add(string target, ImmutableArray<string> credentials)
    {
        if (credentials.IsDefaultOrEmpty) return target;
        if (target.Contains(Redacted, StringComparison.Ordinal)) target = Restore(target, []);
        return $"{target}{(target.Contains('?', StringComparison.Ordinal) ? '&' : '?')}{string.Join('&', credentials)}";
    }

    /// <summary>The decoded names of a target's credentials.</summary>
    public static IEnumerable<string> NamesIn(string target) => Redact(target).Taken.Select(NameOf);

    /// <summary>A target without those of its credentials whose decoded names pass a filter.</summary>
    public static string Remove(string target, Func<string, bool> isRemoved) =>
        Rewrite(target, parameter => isRemoved(NameOf(parameter)) ? null : parameter);

    private static string NameOf(string parameter) => Uri.UnescapeDataString(parameter.Split('=')[0]);

    // Replaces each credential, or drops it for null. Some services separate parameters by semicolons too.
    private static string Rewrite(string target, Func<string, string?> replace)
    {
        var query = target.IndexOf('?', StringComparison.Ordinal);
        if (query < 0) return target;
        var result = new StringBuilder(target, 0, query, target.Length);
        var separator = '?';
        for (var at = query + 1; at <= target.Length;)
        {
            var end = target.AsSpan(at).IndexOfAny('&', ';') is >= 0 and var length ? at + length : target.Length;
            var parameter = target[at..end];
            if ((IsCredential(parameter) ? replace(parameter) : parameter) is { } kept)
            {
                result.Append(separator).Append(kept);
                separator = '&';
            }

            if (end < target.Length && separator != '?') separator = target[end];
            at = end + 1;
        }

        return result.ToString();
    }

    private static bool IsCredential(string parameter) =>
        parameter.IndexOf('=', StringComparison.Ordinal) is > 0 and var equals
        && SealedCredentials.IsCredentialParameter(Uri.UnescapeDataString(parameter[..equals]));
}

using Cheops.Proto;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Membership.State;

/// <summary>Which names sites can have beside each other.</summary>
internal static class SiteNames
{
    private static readonly string[] Words = ["here", "around", "everywhere"];

    /// <summary>Why a site cannot be called so; null when it can.</summary>
    /// <param name="name">The name.</param>
    /// <param name="others">The names of the sites that are known.</param>
    /// <param name="named">Those that <c>CHEOPS_PEERS</c> names: each may be invited, to prove its name.</param>
    public static string? Mistake(string name, IEnumerable<string> others, IReadOnlyCollection<string> named)
    {
        if (!ScopeParser.IsName(name))
            return $"a site name is a letter followed by letters, digits, '_', '.' or '-', at most {Bounds.SiteNameLengthMax} characters";
        if (WhyUnlinkable(name) is { } reason) return reason;
        if (Words.Contains(name, StringComparer.OrdinalIgnoreCase)) return $"'{name}' is a keyword in scopes. Choose another name";
        foreach (var other in others.Concat(named.Where(one => one != name)))
        {
            if (name == other)
                return $"a site called {name} already exists. For the same machine, run 'cheops invite {name} --again'. "
                    + $"To replace the machine, run 'cheops sites remove {name}' first";
            if (AreMistaken(name, other)) return $"'{name}' is too similar to the site {other}. Choose another name";
        }

        return null;
    }

    /// <summary>Why no site can link with one of this well-formed name; null when they can.</summary>
    /// <remarks>The name ends the subject on which the site receives, and nats-server delivers none with an empty part.</remarks>
    public static string? WhyUnlinkable(string name) => name.EndsWith('.') || name.Contains("..", StringComparison.Ordinal)
        ? $"a site called '{name}' cannot be linked, because each dot needs a character on both sides. "
            + $"Call it {string.Join('.', name.Split('.', StringSplitOptions.RemoveEmptyEntries))}, or something else"
        : null;

    /// <summary>Whether a text is the beginning of a name with a <c>*</c> behind it, or that alone.</summary>
    public static bool IsPattern(string text) => text is [.. var start, '*'] && (start.Length == 0 || ScopeParser.IsName(start));

    /// <summary>Whether a name is the one of an invitation, or fits its pattern.</summary>
    public static bool Fits(string name, string invited) =>
        invited is [.. var start, '*'] ? name.StartsWith(start, StringComparison.Ordinal) : name == invited;

    /// <summary>Whether two names are the same for people.</summary>
    public static bool AreSame(string one, string other) => one.Equals(other, StringComparison.OrdinalIgnoreCase);

    // What ends in a dot and another site's name reads as a part of that site.
    private static bool AreMistaken(string one, string other) =>
        AreSame(one, other) || EndsIn(one, other) || EndsIn(other, one);

    private static bool EndsIn(string name, string other) => name.EndsWith("." + other, StringComparison.OrdinalIgnoreCase);
}

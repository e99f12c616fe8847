using Cheops.Agent.Membership.State;
using Cheops.Agent.Support;

namespace Cheops.Agent.Membership;

/// <summary>
/// The names that have ever had a key, as far as this site has heard. The catalog forgets none; a file has those of meshes that it has
/// left.
/// </summary>
internal static class ProvenNames
{
    /// <summary>The file in the data directory: a name on each line.</summary>
    public const string FileName = "proven";

    /// <summary>All of them, in whatever case: certificates do not tell cases apart.</summary>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static HashSet<string> Of(DataDirectory data, MemberState? state)
    {
        var names = new HashSet<string>(
            data.Read(FileName).Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries),
            StringComparer.OrdinalIgnoreCase);
        if (state is not null) names.UnionWith(state.Others.Select(one => one.Site).Concat(state.Catalog.Removed.Select(one => one.Site)));
        return names;
    }

    /// <summary>Keeps those of a membership that is about to be forgotten.</summary>
    /// <exception cref="IOException">They are not durable.</exception>
    public static void Keep(DataDirectory data, MemberState? state) =>
        data.Keep(FileName, string.Concat(Of(data, state).Order(StringComparer.Ordinal).Select(name => name + "\n")));
}

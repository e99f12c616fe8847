using System.Collections.Immutable;
using System.Globalization;
using Cheops.Agent.Api;
using Cheops.Agent.Replication.Index;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Admin;

/// <summary>Parameters and errors that several commands share.</summary>
internal static class ApiRequests
{
    private const int LimitDefault = 1_000;
    private const int LimitMax = 100_000;

    /// <summary>The value of a query parameter; empty when it is absent.</summary>
    public static string Parameter(this ApiRequest request, string name) => request.Query.GetValueOrDefault(name, "");

    public static bool Flag(this ApiRequest request, string name) => request.Parameter(name) is "1" or "true";

    public static int Limit(this ApiRequest request) =>
        int.TryParse(request.Parameter("limit"), NumberStyles.None, CultureInfo.InvariantCulture, out var limit)
            ? Math.Clamp(limit, 1, LimitMax)
            : LimitDefault;

    /// <summary>The error for an abbreviation that fits several ids.</summary>
    public static ApiAnswer Ambiguous(string self, string text, string what, List<string> ids) => ApiAnswer.Failure(
        self,
        422,
        "ambiguous-id",
        "The abbreviation fits several ids",
        $"{text} fits {ids.Count} {what}: {string.Join(", ", ids.Order(StringComparer.Ordinal).Take(ReplicantSearch.FoundMax))}"
        + $"{(ids.Count > ReplicantSearch.FoundMax ? " and more" : "")}; give more of the id");

    /// <summary>The error for a site that is not among those of a group or an operation.</summary>
    public static ApiAnswer NoMember(string self, string name, ImmutableArray<string> members) => ApiAnswer.Failure(
        self,
        422,
        "no-member",
        "The site is not a member",
        $"{name} is not one of the sites {string.Join(", ", members)}{NearestName.Hint(name, members)}");
}

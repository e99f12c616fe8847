using System.Text.Json.Serialization.Metadata;
using System.Text.RegularExpressions;
using Cheops.Agent.Api.Contracts;

namespace Cheops.Tests.Unit.Dashboard;

/// <summary>The page's <c>types.d.ts</c> declares only members that the API's records have, with their types.</summary>
public sealed class DashboardTypeTests
{
    private static readonly string[] OfThePage = ["ShownSite", "Polled", "ViewProps"];

    private static readonly Dictionary<Type, string> Interfaces = new()
    {
        [typeof(StatusResponse)] = "Status",
        [typeof(ChecksInfo)] = "Checks",
        [typeof(FindingInfo)] = "Finding",
        [typeof(AlertInfo)] = "Alert",
        [typeof(EventInfo)] = "SiteEvent",
        [typeof(WaitingInfo)] = "Waiting",
        [typeof(SitesResponse)] = "Sites",
        [typeof(SiteInfo)] = "Site",
        [typeof(ReplicantsResponse)] = "Replicants",
        [typeof(ReplicantResponse)] = "ReplicantDetail",
        [typeof(ReplicantInfo)] = "Replicant",
        [typeof(ReplicaInfo)] = "Replica",
        [typeof(NeedInfo)] = "Need",
        [typeof(OperationsResponse)] = "Operations",
        [typeof(OperationInfo)] = "Operation",
        [typeof(StepInfo)] = "Step",
        [typeof(ConflictsResponse)] = "Conflicts",
        [typeof(ConflictInfo)] = "Conflict",
        [typeof(ConflictSideInfo)] = "ConflictSide",
        [typeof(AtRiskResponse)] = "AtRisks",
        [typeof(BorrowerInfo)] = "AtRisk",
        [typeof(LoanInfo)] = "Loan",
        [typeof(ExplainResponse)] = "Explanation",
        [typeof(ScopeMistakeResponse)] = "ScopeMistake",
        [typeof(LocationInfo)] = "ServiceTree",
        [typeof(PlanInfo)] = "Plan",
        [typeof(RefusalInfo)] = "Refusal",
        [typeof(LatencyInfo)] = "Latency",
        [typeof(SpeedInfo)] = "Speed",
        [typeof(FleetsResponse)] = "Fleets",
        [typeof(FleetInfo)] = "Fleet",
        [typeof(FleetSiteInfo)] = "FleetSite",
        [typeof(WaveInfo)] = "Wave",
        [typeof(EditionInfo)] = "Edition",
    };

    private static readonly Dictionary<Type, string> Primitives = new()
    {
        [typeof(string)] = "string",
        [typeof(DateTimeOffset)] = "string",
        [typeof(bool)] = "boolean",
        [typeof(long)] = "number",
        [typeof(double)] = "number",
        [typeof(SecondsAgo)] = "number",
    };

    private static readonly string Declared = File.ReadAllText(Path.Combine(Releases.Repository, "agent/Dashboard/Page/types.d.ts"));

    [Fact]
    public void The_declarations_fit_the_records() => Assert.Empty(MistakesIn(Declared));

    [Theory]
    [InlineData("roundTripsMs?", "roundTripMss?", "Site.roundTripMss is no member of SiteInfo")]
    [InlineData("moreNeededBy: boolean", "moreNeededBy: number", "ReplicantDetail.moreNeededBy is boolean, not number")]
    [InlineData("alerts: Alert[]", "alerts: Waiting[]", "Status.alerts is Alert[], not Waiting[]")]
    [InlineData("interface Step ", "interface Stage ", "Stage has no record")]
    public void A_mistake_is_found(string right, string wrong, string expected) =>
        Assert.Equal([expected], MistakesIn(Declared.Replace(right, wrong, StringComparison.Ordinal)));

    private static IEnumerable<string> MistakesIn(string declarations)
    {
        foreach (var found in Regex.Matches(declarations, @"\binterface (\w+)[^{]*\{([^}]*)\}").ToArray())
        {
            var name = found.Groups[1].Value;
            if (OfThePage.Contains(name)) continue;
            if (Interfaces.Keys.FirstOrDefault(type => Interfaces[type] == name) is not { } record)
            {
                yield return $"{name} has no record";
                continue;
            }

            foreach (var member in found.Groups[2].Value.Split(';', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
            {
                if (MistakeIn(member, record) is { } mistake) yield return $"{name}.{mistake}";
            }
        }
    }

    private static string? MistakeIn(string member, Type record)
    {
        var parts = member.Split(':', 2, StringSplitOptions.TrimEntries);
        var (name, declared) = (parts[0].TrimEnd('?'), parts[1].Replace(" | null", "", StringComparison.Ordinal));
        return MetadataOf(record).Properties.FirstOrDefault(property => property.Name == name) is not { PropertyType: var type }
            ? $"{name} is no member of {record.Name}"
            : NameOf(type) == declared ? null : $"{name} is {NameOf(type)}, not {declared}";
    }

    private static string NameOf(Type type) => MetadataOf(type) switch
    {
        { Kind: JsonTypeInfoKind.Enumerable, ElementType: { } element } => $"{NameOf(element)}[]",
        { Kind: JsonTypeInfoKind.Dictionary, ElementType: { } element } => $"Record<string, {NameOf(element)}>",
        { Kind: JsonTypeInfoKind.Object } => Interfaces.GetValueOrDefault(type, type.Name),
        _ => Primitives[Nullable.GetUnderlyingType(type) ?? type],
    };

    private static JsonTypeInfo MetadataOf(Type type) => ApiJsonContext.Default.GetTypeInfo(type)!;
}

using System.Text.Json.Nodes;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Spread.Pages;

/// <summary>
/// Finds the members beside the elements in which the sites' responses differ. A joined list has them from one site, or not at all.
/// </summary>
internal static class FrameDifferences
{
    /// <summary>The members, as a profile names them. Counts, paging and what the profile omits are none of them.</summary>
    public static List<string> Of(ListSurvey[] surveys, ListProfile lists)
    {
        var found = new List<string>();
        var known = lists.OfOneSite.Concat(lists.Counts).Select(static field => string.Join('.', field.Segments)).ToHashSet();
        Compare([.. surveys.Select(static survey => JsonTree.TryParse(survey.Frame))], "");
        return found;

        void Compare(JsonNode?[] holders, string above)
        {
            var names = holders.OfType<JsonObject>().SelectMany(static holder => holder.Select(static member => member.Key));
            foreach (var name in names.Distinct().Where(name => !known.Contains(above + name)))
            {
                JsonNode?[] values = [.. holders.Select(holder => (holder as JsonObject)?[name])];
                if (AreSame(values) || IsExempt(name, values, surveys)) continue;
                if (HasMembersOfList(name, values)) Compare(values, $"{above}{name}.");
                else found.Add(above + name);
            }
        }
    }

    private static bool AreSame(JsonNode?[] values) => Array.TrueForAll(values, value => JsonNode.DeepEquals(value, values[0]));

    // The names within any other object may be data.
    private static bool HasMembersOfList(string name, JsonNode?[] values) =>
        PageNumbers.IsContainer(name) && Array.TrueForAll(values, static value => value is null or JsonObject);

    private static bool IsExempt(string name, JsonNode?[] values, ListSurvey[] surveys) => MemberNames.IsOfPaging(name)
        || (MemberNames.IsCount(name) && Array.TrueForAll(values, static value => value is null || JsonTree.NumberIn(value) is not null))
        || (IsNamedAfterElements(name, surveys[0].Name)
            && values.Zip(surveys).All(static at => JsonTree.NumberIn(at.First) == at.Second.Count));

    // As num_flows beside flows.
    private static bool IsNamedAfterElements(string name, string elements) =>
        ListSigns.Plain(name).Contains(ListSigns.Plain(elements), StringComparison.Ordinal);
}

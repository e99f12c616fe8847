using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Profiles;

namespace Cheops.Agent.Spread.Lists;

/// <summary>Narrows one site's document of API versions to what another site serves too.</summary>
internal sealed class CommonVersions(DiscoveryProfile discovery)
{
    /// <summary>Whether a document has anything that could be narrowed.</summary>
    public bool IsIn(JsonNode? node) => node switch
    {
        JsonObject members => members.Any(
            member => discovery.Versions.Contains(member.Key) || discovery.Highest.Contains(member.Key) || IsIn(member.Value)),
        JsonArray elements => elements.Any(IsIn),
        _ => false,
    };

    /// <summary>
    /// Changes <paramref name="own"/>, and returns whether it has. An API of which the sites have no version in common stays as it is, so
    /// that clients still find it where it is.
    /// </summary>
    public bool Narrow(JsonNode? own, JsonNode? other)
    {
        var isChanged = false;
        if (own is JsonArray elements && other is JsonArray others)
        {
            foreach (var element in elements) isChanged |= Narrow(element, Namesake(element, others));
        }

        if (own is not JsonObject members || other is not JsonObject theirs) return isChanged;
        foreach (var name in members.Select(static member => member.Key).ToArray())
        {
            if (discovery.Versions.Contains(name) && members[name] is JsonArray versions && theirs[name] is JsonArray served)
                isChanged |= KeepCommon(members, versions, served);
            var side = discovery.Highest.Contains(name) ? 1 : discovery.Lowest.Contains(name) ? -1 : 0;
            if (side * ServiceVersion.Compare(TextOf(members[name]) ?? "", TextOf(theirs[name]) ?? "") > 0)
                (members[name], isChanged) = (theirs[name]!.DeepClone(), true);
            else
                isChanged |= Narrow(members[name], theirs[name]);
        }

        return isChanged;
    }

    private static string? TextOf(JsonNode? value) => value?.GetValueKind() == JsonValueKind.String ? value.ToString() : null;

    private bool KeepCommon(JsonObject holder, JsonArray versions, JsonArray served)
    {
        var lacking = versions.Where(version => Namesake(version, served) is null).ToArray();
        if (lacking.Length == 0 || lacking.Length == versions.Count) return false;
        foreach (var version in lacking) versions.Remove(version);
        if (holder[discovery.Preferred] is { } preferred && Namesake(preferred, versions) is null)
            holder[discovery.Preferred] = versions[0]!.DeepClone();
        return true;
    }

    private JsonNode? Namesake(JsonNode? element, JsonArray among) =>
        NameOf(element) is { } name ? among.FirstOrDefault(other => NameOf(other) == name) : null;

    private string? NameOf(JsonNode? element) => TextOf(element) ?? discovery.Names
        .Select(field => TextOf(field.Segments.Aggregate(element, static (node, name) => (node as JsonObject)?[name])))
        .FirstOrDefault(static name => name is not null);
}

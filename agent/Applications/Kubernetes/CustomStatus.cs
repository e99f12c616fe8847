using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Documents;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>
/// Leaves out of a custom resource's status what its sites disagree on. Nothing says which value of such a field is the good one, so no
/// site's may stand for all.
/// </summary>
internal sealed class CustomStatus
{
    private const int NamedMax = 3;
    private const int ValueLengthMax = 40;
    private const string Conditions = "conditions";

    // Other groups that end so, such as gateway.networking.k8s.io, have definitions. A definition's group always has a dot.
    private static readonly string[] BuiltInGroups =
    [
        "admissionregistration", "apiextensions", "apiregistration", "authentication", "authorization", "certificates", "coordination",
        "discovery", "events", "flowcontrol.apiserver", "internal.apiserver", "networking", "node", "rbac.authorization", "resource",
        "scheduling", "storage", "storagemigration",
    ];

    private readonly IReadOnlyList<StatusAtSite> _sites;
    private readonly List<string> _disputes = [];

    private CustomStatus(IReadOnlyList<StatusAtSite> sites) => _sites = sites;

    public static bool IsOfCustomKind(ReadOnlySpan<byte> path) => Encoding.ASCII.GetString(path).Split('/') is ["", "apis", var group, ..]
        && group.Contains('.', StringComparison.Ordinal) && !Array.Exists(BuiltInGroups, builtIn => group == $"{builtIn}.k8s.io");

    /// <summary>Whether a row has any cell but its name and its age.</summary>
    public static bool MayShowStatus(JsonArray cells) => cells.Count > 2 || (cells is [_, var only] && (only is null || !IsAge(only)));

    /// <inheritdoc cref="IStatusRules.LeaveOutDisputed"/>
    public static string? LeaveOutDisputed(JsonNode whole, IReadOnlyList<StatusAtSite> sites)
    {
        // A row has no place for what no site's row shows.
        var comparison = new CustomStatus(whole is JsonArray ? [.. sites.Where(static one => one.Resource is JsonArray)] : sites);
        if (comparison._sites.Count < 2) return null;
        if (whole is JsonArray cells) comparison.CompareCells(cells);
        else if (KubernetesStatus.StatusOf(whole) is { } status) comparison.CompareStatus(status);
        var disputes = comparison._disputes;
        return disputes.Count == 0 ? null : string.Join("; ", disputes.Take(NamedMax)) + (disputes.Count > NamedMax ? "; and more" : "");
    }

    private void CompareStatus(JsonObject whole)
    {
        // A status of an earlier change says nothing of the latest. Where all are, the client sees that as it does at one site.
        var areAllOutdated = _sites.All(static one => KubernetesStatus.IsOutdated(one.Resource));
        var current = _sites.Select(one => areAllOutdated || !KubernetesStatus.IsOutdated(one.Resource) ? one.Resource : null);
        JsonNode?[] statuses = [.. current.Select(KubernetesStatus.StatusOf)];
        var hasRules = statuses.All(static status => status?[Conditions] is null || AreStandard(status[Conditions]));
        CompareMembers(whole, statuses, "status", but: hasRules ? Conditions : null);
        if (hasRules) CompareReasons(whole, statuses);
    }

    private static bool AreStandard(JsonNode? conditions) =>
        conditions is JsonArray list && list.All(static one => one is JsonObject members && members["type"] is JsonValue
            && members["status"]?.ToString() is "True" or "False" or "Unknown");

    // Conditions are combined by their own rules, which keep the reason of a site that is behind.
    private void CompareReasons(JsonObject whole, JsonNode?[] statuses)
    {
        foreach (var condition in (whole[Conditions] as JsonArray ?? []).OfType<JsonObject>())
        {
            var all = Array.ConvertAll(statuses, status => (status?[Conditions] as JsonArray)?.FirstOrDefault(
                one => JsonNode.DeepEquals(one!["type"], condition["type"])));
            var values = Array.ConvertAll(all, static one => one?["status"]);
            var holdsEverywhere = values.All(static value => value?.ToString() == "True");

            // Trouble at one site is shown for the whole, and a client may be waiting for just that.
            if (!holdsEverywhere && condition["status"]?.ToString() == "True" && statuses.All(static status => status is not null))
                Note($"status.conditions[{condition["type"]}], which counts if any site has it,", values);
            if (holdsEverywhere
                && !Agrees(null, Array.ConvertAll(all, static one => one!["reason"]), $"status.conditions[{condition["type"]}].reason"))
            {
                condition.Remove("reason");
            }
        }
    }

    private void CompareMembers(JsonObject? whole, JsonNode?[] objects, string path, string? but = null)
    {
        foreach (var name in objects.OfType<JsonObject>().SelectMany(static one => one.Select(static member => member.Key)).Distinct())
        {
            var values = Array.ConvertAll(objects, one => (one as JsonObject)?[name]);
            if (name == but || values.All(value => value is null || IsIgnored(name, value))) continue;
            if (!Agrees(whole?[name], values, $"{path}.{name}")) whole?.Remove(name);
        }
    }

    // False when the value is to be left out as a whole. Of an object, or a list of objects, only the disputed members go.
    private bool Agrees(JsonNode? whole, JsonNode?[] values, string path)
    {
        if (values.All(value => Essence(value) == Essence(values[0]))) return true;
        if (values.All(static value => value is JsonObject))
        {
            CompareMembers(whole as JsonObject, values, path);
            return true;
        }

        if (whole is JsonArray list && values.All(value => value is JsonArray other && other.Count == list.Count && other.All(IsObject)))
        {
            foreach (var (at, element) in list.Index()) Agrees(element, Array.ConvertAll(values, value => value![at]), $"{path}[{at}]");
            return true;
        }

        Note(path, values);
        return false;
    }

    private void CompareCells(JsonArray whole)
    {
        for (var at = 1; at < whole.Count; at++)
        {
            JsonNode?[] cells = [.. _sites.Select(one => one.Resource!.AsArray().ElementAtOrDefault(at))];
            if (cells.All(cell => Essence(cell) == Essence(cells[0])) || cells.All(static cell => cell is null || IsAge(cell))) continue;
            Note($"column {at + 1}", cells);

            // A row does not say which of a condition's values is the good one.
            whole[at] = cells.All(static cell => cell?.ToString() is "True" or "False" or "Unknown") ? "Unknown" : null;
        }
    }

    private void Note(string path, JsonNode?[] values) =>
        _disputes.Add($"{path} is {string.Join(", ", values.Select((value, at) => $"{Describe(value)} at {_sites[at].Site}"))}");

    private static string Describe(JsonNode? value) => value switch
    {
        null => "not reported",
        JsonArray list => $"a list of {list.Count}",
        JsonObject => "an object",
        _ => value.ToString() is var text && text.Length > ValueLengthMax ? $"'{text[..ValueLengthMax]}...'" : $"'{value}'",
    };

    // A value without its times, and without the order of its members and elements. All that is unset is alike.
    private static string Essence(JsonNode? value) => value switch
    {
        JsonObject members => Joined('{', from member in members
                                          where member.Value is not null && !IsIgnored(member.Key, member.Value)
                                          let essence = Essence(member.Value)
                                          where essence.Length > 0
                                          select $"{Field.Quote(member.Key)}:{essence}"),
        JsonArray list => Joined('[', list.Where(static one => one is null || !IsIgnored("", one)).Select(Essence)),
        _ => value?.ToJsonString() ?? "",
    };

    private static string Joined(char opening, IEnumerable<string> parts) =>
        string.Join(',', parts.Order(StringComparer.Ordinal)) is { Length: > 0 } text ? $"{opening}{text})" : "";

    private static bool IsObject(JsonNode? value) => value is JsonObject;

    // Each site counts its own generations. A number is a time only by its name, since a size may be as large.
    private static bool IsIgnored(string name, JsonNode value)
    {
        var signs = FieldOwnership.Of(name, FieldContent.Of(value));
        return name == "observedGeneration" || signs.IsAny(FieldOwner.TimeText) || (signs.IsAny(FieldOwner.EpochTime)
            && (name.Contains("time", StringComparison.OrdinalIgnoreCase) || name.EndsWith("At", StringComparison.Ordinal)));
    }

    // A table shows a time as it is, or as an age such as 3m5s.
    private static bool IsAge(JsonNode cell) => IsIgnored("", cell)
        || (cell.ToString() is [>= '0' and <= '9', .., 's' or 'm' or 'h' or 'd' or 'y'] text
            && text.All(static one => char.IsAsciiDigit(one) || one is 's' or 'm' or 'h' or 'd' or 'y'));
}

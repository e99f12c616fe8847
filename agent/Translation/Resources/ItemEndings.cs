using System.Text;
using Cheops.Agent.Profiles;

namespace Cheops.Agent.Translation.Resources;

/// <summary>
/// Makes the request that ends an item. That is a DELETE of its path, unless that one keeps it (<see cref="OperationProfile.Keeps"/>) and
/// the profile has another (<see cref="AboutProfile.Deletes"/>).
/// </summary>
internal static class ItemEndings
{
    /// <param name="profile">The item's service.</param>
    /// <param name="path">The item's path, without a query.</param>
    public static MadeRequest Of(ServiceProfile profile, string path) => Elsewhere(profile, path) ?? new("DELETE", path, default);

    /// <summary>Null where a DELETE of the path ends the item, or the profile has nothing that does.</summary>
    public static MadeRequest? Elsewhere(ServiceProfile profile, string path)
    {
        if (!profile.HasAbout) return null;
        var item = profile.Paths.Match(Encoding.UTF8.GetBytes(path));
        if (item.Kind != PathKind.Item || !item.Resource!.Operations.Any(static one => one is { Keeps: true, Action: "" })) return null;
        foreach (var other in profile.Resources.Values.OrderBy(static kind => kind.Name, StringComparer.Ordinal))
        {
            if (other.About is { Deletes: [var first, ..] } about && ValuesOf(about.Item, item) is { } values
                && other.Collection.Variables.All(values.ContainsKey))
            {
                var target = Encoding.UTF8.GetString(item.Prefix) + Filled(other.Collection, values);
                return new(about.Deletes.Contains("DELETE") ? "DELETE" : first, target, default);
            }
        }

        return null;
    }

    // The two templates may name their variables differently. Null when the first is not that of this item.
    private static Dictionary<string, string>? ValuesOf(PathTemplate named, in PathMatch item)
    {
        var (own, values, variables) = (item.Template!, new Dictionary<string, string>(StringComparer.Ordinal), 0);
        if (named.Segments.Length != own.Segments.Length) return null;
        foreach (var (wanted, segment) in named.Segments.Zip(own.Segments))
        {
            var isVariable = segment == PathTemplate.VariableSegment;
            var value = isVariable ? Encoding.UTF8.GetString(item.Variable(own.Variables[variables++])) : segment;
            if (wanted == PathTemplate.VariableSegment) values[named.Variables[values.Count]] = value;
            else if (wanted != value) return null;
        }

        return values;
    }

    private static string Filled(PathTemplate template, Dictionary<string, string> values)
    {
        var (path, variables) = (new StringBuilder(), 0);
        foreach (var segment in template.Segments)
            path.Append('/').Append(segment == PathTemplate.VariableSegment ? values[template.Variables[variables++]] : segment);
        return path.ToString();
    }
}

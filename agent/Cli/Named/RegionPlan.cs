using System.Collections.Immutable;
using YamlDotNet.RepresentationModel;

namespace Cheops.Agent.Cli.Named;

/// <summary>A service as a cloud's catalog names it.</summary>
/// <param name="Type">Its type, such as <c>image</c>.</param>
/// <param name="Url">Its address.</param>
/// <param name="Entrance">The agent that serves it there; null for none: it is the same in every region.</param>
internal sealed record RegionService(string Type, string Url, Entrance? Entrance = null)
{
    /// <summary>The address by which requests have a scope.</summary>
    public string With(NamedScope scope) => Entrance?.With(scope) ?? Url;
}

/// <summary>
/// Regions of a cloud in clouds.yaml whose services have a scope in their path. Clients take the first region of the list when they are
/// told none, so the cloud's own stands there. A value that clients do not know says which entries were made here.
/// </summary>
internal static class RegionPlan
{
    private const string Clouds = "clouds";
    private const string Regions = "regions";
    private const string RegionName = "region_name";
    private const string Values = "values";
    private const string Mark = "cheops_scope";

    /// <summary>A cloud's settings; null when there is none of that name.</summary>
    public static YamlNode? Find(YamlText file, string cloud) => YamlText.ValueOf(YamlText.ValueOf(file.Root, Clouds), cloud);

    /// <summary>The names of the clouds in a file.</summary>
    public static ImmutableArray<string> CloudsIn(YamlText file) =>
        YamlText.ValueOf(file.Root, Clouds) is YamlMappingNode clouds
            ? [.. clouds.Children.Keys.OfType<YamlScalarNode>().Select(name => name.Value ?? "")]
            : [];

    /// <summary>The region that clients take when they are told none; empty when the file does not say.</summary>
    public static string HomeOf(YamlNode cloud) => OwnOf(cloud).Select(YamlText.NameOf).FirstOrDefault("");

    /// <summary>Adds regions to a cloud, or brings them up to date.</summary>
    /// <param name="file">The file.</param>
    /// <param name="cloud">The cloud's name.</param>
    /// <param name="home">The region that clients take when they are told none.</param>
    /// <param name="services">The services of that region.</param>
    /// <param name="scopes">The scopes.</param>
    /// <param name="changes">What is done with each.</param>
    /// <returns>The new text.</returns>
    /// <exception cref="FormatException">A name is taken, or the file cannot be changed.</exception>
    public static string Put(
        YamlText file, string cloud, string home, ImmutableArray<RegionService> services, ImmutableArray<NamedScope> scopes,
        out ImmutableArray<NamedChange> changes)
    {
        var settings = (YamlMappingNode)Find(file, cloud)!;
        string[] path = [Clouds, cloud, Regions];
        var text = file.Text;
        if (YamlText.OwnValueOf(settings, Regions) is null)
        {
            var own = OwnOf(settings).DefaultIfEmpty(YamlText.Scalar(home));
            text = own.Aggregate(
                text, (now, region) => NamedEntries.Put(now, path, Entry(YamlText.NameOf(region), "", YamlText.ValueOf(region, Values))));
        }

        var all = ImmutableArray.CreateBuilder<NamedChange>();
        foreach (var scope in scopes)
        {
            var old = YamlText.ListOf(settings, Regions).FirstOrDefault(region => YamlText.NameOf(region) == scope.Name);
            if (scope.Name == home || (old is not null && ScopeOf(old) is null or ""))
                throw new FormatException($"the cloud '{cloud}' has a region '{scope.Name}' that was not created by this command. "
                    + "Choose other names with a prefix, such as --prefix at-");
            var addresses = new YamlMappingNode(services.SelectMany(service => service.Entrance is null
                ? new YamlNode[] { FieldOf(service.Type, RegionName), YamlText.Scalar(home) }
                : [FieldOf(service.Type, "endpoint_override"), YamlText.Scalar(service.With(scope))]));
            var entry = Entry(scope.Name, scope.Scope, addresses);
            if (!entry.Equals(old)) text = NamedEntries.Put(text, path, entry);
            all.Add(new NamedChange(scope.Name, scope.Scope, entry.Equals(old) ? "is there" : old is null ? "made" : "changed"));
        }

        changes = all.ToImmutable();
        return text;
    }

    /// <summary>Takes out regions that were made here; with the last one, also what was written to keep the cloud's own.</summary>
    /// <param name="file">The file.</param>
    /// <param name="cloud">The cloud's name.</param>
    /// <param name="names">Which; empty for all.</param>
    /// <param name="changes">What is done with each.</param>
    /// <returns>The new text.</returns>
    /// <exception cref="FormatException">The file cannot be changed.</exception>
    public static string Remove(YamlText file, string cloud, ImmutableArray<string> names, out ImmutableArray<NamedChange> changes)
    {
        var made = YamlText.ListOf(Find(file, cloud), Regions).Where(region => ScopeOf(region) is not null).ToArray();
        var scoped = made.Where(region => ScopeOf(region) != "").ToArray();
        var gone = scoped.Where(region => names.IsEmpty || names.Contains(YamlText.NameOf(region))).ToArray();
        changes = [.. gone.Select(region => new NamedChange(YamlText.NameOf(region), ScopeOf(region)!, "removed"))];
        return (gone.Length == scoped.Length ? made : gone)
            .Aggregate(file.Text, (now, region) => NamedEntries.Remove(now, [Clouds, cloud, Regions], YamlText.NameOf(region)));
    }

    // Null for a region that somebody else wrote; empty for one that keeps what the cloud had.
    private static string? ScopeOf(YamlNode region) => (YamlText.ValueOf(YamlText.ValueOf(region, Values), Mark) as YamlScalarNode)?.Value;

    // The regions that the cloud had before.
    private static IEnumerable<YamlNode> OwnOf(YamlNode cloud)
    {
        var listed = YamlText.ListOf(cloud, Regions).Where(region => string.IsNullOrEmpty(ScopeOf(region))).ToArray();
        if (listed.Length > 0) return listed;
        return YamlText.ValueOf(cloud, RegionName) is YamlSequenceNode names
            ? names
            : YamlText.TextOf(cloud, RegionName).Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
                .Select(YamlText.Scalar);
    }

    private static YamlScalarNode FieldOf(string type, string what) => YamlText.Scalar($"{type.Replace('-', '_')}_{what}");

    private static YamlMappingNode Entry(string name, string scope, YamlNode? values)
    {
        var marked = new YamlMappingNode { { Mark, YamlText.Scalar(scope) } };
        foreach (var (field, value) in (values as YamlMappingNode)?.Children.Where(one => YamlText.NameOf(one.Key) != Mark) ?? [])
            marked.Add(YamlText.Copy(field), YamlText.Copy(value));
        return new YamlMappingNode { { "name", YamlText.Scalar(name) }, { Values, marked } };
    }
}

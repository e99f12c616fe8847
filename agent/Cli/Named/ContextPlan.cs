using System.Collections.Immutable;
using YamlDotNet.RepresentationModel;

namespace Cheops.Agent.Cli.Named;

/// <summary>What was, or would be, done with one name.</summary>
/// <param name="Name">The context or region.</param>
/// <param name="Scope">Its scope.</param>
/// <param name="Done">That, in a word.</param>
internal sealed record NamedChange(string Name, string Scope, string Done);

/// <summary>
/// Contexts whose servers have a scope in their path. Each has the user and namespace of the context that it is made from, and a cluster
/// entry of its own; an extension in both, which kubectl keeps, says that they were made here.
/// </summary>
internal static class ContextPlan
{
    public const string Clusters = "clusters";
    public const string Contexts = "contexts";

    public const string CurrentContext = "current-context";

    private const string Mark = "cheops.io/scope";
    private const string ClusterPrefix = "cheops-";

    /// <summary>The entry of a name; null for none. The first counts, as it does for kubectl.</summary>
    public static YamlNode? Find(YamlText config, string list, string name) =>
        YamlText.ListOf(config.Root, list).FirstOrDefault(entry => YamlText.NameOf(entry) == name);

    /// <summary>The context that an entry was made from; null for one that somebody else made.</summary>
    public static string? OriginOf(YamlNode? entry) => MarkOf(entry) is { } mark ? YamlText.TextOf(mark, "from") : null;

    private static YamlNode? MarkOf(YamlNode? entry)
    {
        var inner = YamlText.ValueOf(entry, "context") ?? YamlText.ValueOf(entry, "cluster");
        return YamlText.ValueOf(
            YamlText.ListOf(inner, "extensions").FirstOrDefault(extension => YamlText.NameOf(extension) == Mark), "extension");
    }

    /// <summary>Adds <c>each</c> and <c>deep</c>, for those words around <c>everywhere</c>, unless the names are in use.</summary>
    public static ImmutableArray<NamedScope> WithWords(YamlText config, ImmutableArray<NamedScope> scopes, string prefix)
    {
        foreach (var word in (string[])["each", "deep"])
        {
            var named = new NamedScope(prefix + word, $"{word}(everywhere)");
            var isFree = Find(config, Contexts, named.Name) is not { } old
                || (MarkOf(old) is { } mark && YamlText.TextOf(mark, "scope") == named.Scope);
            if (isFree && scopes.All(other => other.Name != named.Name)) scopes = scopes.Add(named);
        }

        return scopes;
    }

    /// <summary>Adds contexts to a kubeconfig, or brings them up to date.</summary>
    /// <param name="config">The kubeconfig.</param>
    /// <param name="from">The context that they are made from.</param>
    /// <param name="cluster">Its cluster, good for this file.</param>
    /// <param name="entrance">Where the agent serves it.</param>
    /// <param name="scopes">The scopes.</param>
    /// <param name="changes">What is done with each.</param>
    /// <returns>The new text.</returns>
    /// <exception cref="FormatException">A name is taken, or the file cannot be changed.</exception>
    public static string Put(
        YamlText config, YamlNode from, YamlNode cluster, Entrance entrance, ImmutableArray<NamedScope> scopes,
        out ImmutableArray<NamedChange> changes)
    {
        var text = config.Text;
        var origin = YamlText.NameOf(from);
        var all = ImmutableArray.CreateBuilder<NamedChange>();
        foreach (var scope in scopes)
        {
            var clusterName = ClusterPrefix + scope.Name;
            var oldContext = FindOwn(config, Contexts, scope.Name);
            var oldCluster = FindOwn(config, Clusters, clusterName);
            var newCluster = Entry("cluster", cluster, clusterName, scope.Scope, origin, ("server", entrance.With(scope)));

            // What people have chosen for the context since, such as its namespace, stays.
            var user = YamlText.TextOf(YamlText.ValueOf(from, "context"), "user");
            var newContext = Entry(
                "context", oldContext ?? from, scope.Name, scope.Scope, origin, ("cluster", clusterName), ("user", user));
            if (!newCluster.Equals(oldCluster)) text = NamedEntries.Put(text, [Clusters], newCluster);
            if (!newContext.Equals(oldContext)) text = NamedEntries.Put(text, [Contexts], newContext);
            all.Add(new NamedChange(scope.Name, scope.Scope,
                newCluster.Equals(oldCluster) && newContext.Equals(oldContext) ? "is there" : oldContext is null ? "made" : "changed"));
        }

        changes = all.ToImmutable();
        return text;
    }

    /// <summary>Takes out contexts that were made here, and their clusters.</summary>
    /// <param name="config">The kubeconfig.</param>
    /// <param name="names">Which; empty for all.</param>
    /// <param name="changes">What is done with each.</param>
    /// <returns>The new text.</returns>
    /// <exception cref="FormatException">The file cannot be changed.</exception>
    public static string Remove(YamlText config, ImmutableArray<string> names, out ImmutableArray<NamedChange> changes)
    {
        var contexts = YamlText.ListOf(config.Root, Contexts).ToArray();
        var gone =
            contexts.Where(entry => OriginOf(entry) is not null && (names.IsEmpty || names.Contains(YamlText.NameOf(entry)))).ToArray();
        var text = gone.Aggregate(config.Text, (now, entry) => NamedEntries.Remove(now, [Contexts], YamlText.NameOf(entry)));

        // Also clusters whose contexts somebody has deleted already, but none that another context uses.
        var used = contexts.Except(gone).Select(ClusterOf).ToHashSet();
        var clusters = YamlText.ListOf(config.Root, Clusters).Where(entry => OriginOf(entry) is not null).Select(YamlText.NameOf)
            .Where(name => !used.Contains(name)
                && (names.IsEmpty || gone.Select(ClusterOf).Contains(name) || names.Contains(name[ClusterPrefix.Length..])));
        text = clusters.Aggregate(text, (now, name) => NamedEntries.Remove(now, [Clusters], name));

        // Whoever uses one of them goes on with the context that it was made from.
        if (gone.FirstOrDefault(entry => YamlText.NameOf(entry) == YamlText.TextOf(config.Root, CurrentContext)) is { } current)
            text = NamedEntries.SetText(text, CurrentContext, OriginOf(current)!);
        changes = [.. gone.Select(entry => new NamedChange(YamlText.NameOf(entry), YamlText.TextOf(MarkOf(entry), "scope"), "removed"))];
        return text;
    }

    private static string ClusterOf(YamlNode context) => YamlText.TextOf(YamlText.ValueOf(context, "context"), "cluster");

    private static YamlNode? FindOwn(YamlText config, string list, string name)
    {
        var entry = Find(config, list, name);
        return entry is null || OriginOf(entry) is not null
            ? entry
            : throw new FormatException(
                $"'{name}' in its {list} was not created by this command. Choose other names with a prefix, such as --prefix edge-");
    }

    // An entry is its name beside what it is: {name: …, cluster: {…}}.
    private static YamlMappingNode Entry(
        string kind, YamlNode like, string name, string scope, string origin, params ReadOnlySpan<(string Field, string Value)> fields)
    {
        var entry = (YamlMappingNode)YamlText.Copy(like);
        var inner = (YamlMappingNode)YamlText.ValueOf(entry, kind)!;
        foreach (var (field, value) in fields)
        {
            if (YamlText.TextOf(inner, field) != value) inner.Children[new YamlScalarNode(field)] = YamlText.Scalar(value);
        }

        inner.Children[new YamlScalarNode("extensions")] = new YamlSequenceNode(
        [
            .. YamlText.ListOf(inner, "extensions").Where(extension => YamlText.NameOf(extension) != Mark),
            new YamlMappingNode
            {
                { "name", YamlText.Scalar(Mark) },
                { "extension", new YamlMappingNode { { "scope", YamlText.Scalar(scope) }, { "from", YamlText.Scalar(origin) } } },
            },
        ]);
        entry.Children[new YamlScalarNode("name")] = YamlText.Scalar(name);
        return entry;
    }
}

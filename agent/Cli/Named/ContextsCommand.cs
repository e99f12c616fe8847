using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Translation.Text;
using YamlDotNet.RepresentationModel;

namespace Cheops.Agent.Cli.Named;

/// <summary><c>cheops contexts</c>: scopes as contexts of a kubeconfig.</summary>
internal static class ContextsCommand
{
    private static readonly Option Context =
        new("--context", "NAME", "the context whose user, namespace and server the new ones get (default: the current one)");

    private static readonly Option File = new(
        "--kubeconfig", "FILE", "the kubeconfig to change (default: as for kubectl)")
    { IsFile = true };

    private static readonly Option Server = new("--server", "URL", "where the agent serves Kubernetes (default: the context's server)");

    private static readonly Option Prefix = new("--prefix", "TEXT", "put TEXT before the names");

    public static readonly Command Command = new()
    {
        Name = "contexts",
        Summary = "add kubeconfig contexts that carry a scope",
        Details = """
            kubectl, Helm, k9s and other clients then choose a scope by its context, as in
            'kubectl --context everywhere get pods -A'. The command adds these contexts:
              site1, site2, …  One for each site, in lower case.
              everywhere       All sites as one place.
              each             The scope each(everywhere), unless the name is taken.
              deep             The scope deep(everywhere), unless the name is taken.
              your own         One for each SCOPE argument.

            The rest of the file stays as it is, including comments. Run the command again after a site has
            joined: it adds only the missing contexts.
            """,
        Positionals = [new("SCOPE", "another scope, such as Site1+Site2, or NAME=SCOPE; with --remove, the name of a context")
        {
            IsOptional = true, IsRepeated = true,
        }],
        Options = [Context, File, Server, Prefix, NamedOptions.Remove, NamedOptions.DryRun, CommonOptions.Output],
        Examples =
        [
            "cheops contexts",
            "cheops contexts Site1+Site2 'near=around(here,10ms)'",
            "cheops contexts --remove",
        ],
        Run = RunAsync,
    };

    private static async Task<int> RunAsync(Invocation invocation)
    {
        var files = FilesOf(invocation);
        if (invocation.Has(NamedOptions.Remove)) return await RemoveAsync(invocation, files);
        var name = invocation.Value(Context)
            ?? files.Select(one => YamlText.TextOf(one.Yaml.Root, ContextPlan.CurrentContext)).FirstOrDefault(one => one.Length > 0);
        if (name is null) return invocation.Fail(ExitCode.Mistake, "there is no current context. Give --context NAME");
        var (file, from) = FindEntry(files, ContextPlan.Contexts, name);

        // Whoever uses one of these contexts already means the one that it was made from.
        if (ContextPlan.OriginOf(from) is { Length: > 0 } origin) (file, from) = FindEntry(files, ContextPlan.Contexts, origin);
        var (clusterFile, cluster) = FindEntry(files, ContextPlan.Clusters, YamlText.TextOf(YamlText.ValueOf(from, "context"), "cluster"));
        var inner = YamlText.ValueOf(cluster, "cluster") as YamlMappingNode
            ?? throw new IOException($"{clusterFile.Path}: the cluster '{YamlText.NameOf(cluster)}' is empty");
        if (file.Directory != clusterFile.Directory) cluster = WithFullPath(cluster, clusterFile.Directory);

        var url = invocation.Value(Server) ?? YamlText.TextOf(inner, "server");
        using var client = new AddressClient(invocation.Context.Time);
        var trust = TrustOf(inner, clusterFile.Directory);
        if (await Entrance.FindAsync(url, one => client.AskAsync(one, trust)) is not { } entrance)
            return invocation.Fail(ExitCode.Failed, $"the server at {Shown.Of(url)} is not an agent that accepts scopes in paths. "
                + "Give --server URL, such as https://site1:16443");
        var prefix = invocation.Value(Prefix) ?? "";
        var scopes = NamedScope.All(
            entrance.Serving, entrance.Sites, invocation.Positionals, scope => prefix + scope.ToLowerInvariant(), out var mistake);
        if (mistake.Length > 0) return invocation.Fail(ExitCode.Mistake, mistake);
        return await NamedOptions.ChangeAsync(invocation, file, "CONTEXT", yaml =>
            (ContextPlan.Put(yaml, from, cluster, entrance, ContextPlan.WithWords(yaml, scopes, prefix), out var changes), changes));
    }

    private static async Task<int> RemoveAsync(Invocation invocation, ImmutableArray<ClientFile> files)
    {
        foreach (var file in files)
        {
            ContextPlan.Remove(file.Yaml, invocation.Positionals, out var planned);
            if (planned.IsEmpty && files.Length > 1) continue;
            if (await NamedOptions.ChangeAsync(invocation, file, "CONTEXT", yaml =>
                (ContextPlan.Remove(yaml, invocation.Positionals, out var changes), changes)) is > 0 and var failed)
                return failed;
        }

        return ExitCode.Ok;
    }

    // The files that kubectl would read, of those that are there.
    private static ImmutableArray<ClientFile> FilesOf(Invocation invocation)
    {
        if (invocation.Value(File) is { } given) return [ClientFile.Read(given)];
        var environment = invocation.Context.Environment;
        var listed = environment.GetValueOrDefault("KUBECONFIG", "").Split(':', StringSplitOptions.RemoveEmptyEntries);
        if (listed.Length == 0 && environment.GetValueOrDefault("HOME") is { Length: > 0 } home)
            listed = [Path.Combine(home, ".kube", "config")];
        ImmutableArray<ClientFile> found = [.. listed.Distinct().Where(System.IO.File.Exists).Select(ClientFile.Read)];
        return !found.IsEmpty ? found : throw new IOException(
            $"there is no kubeconfig{(listed.Length > 0 ? $" at {string.Join(" or ", listed)}" : "")}. Give --kubeconfig FILE");
    }

    private static (ClientFile File, YamlNode Entry) FindEntry(ImmutableArray<ClientFile> files, string list, string name)
    {
        foreach (var file in files)
        {
            if (ContextPlan.Find(file.Yaml, list, name) is { } entry) return (file, entry);
        }

        var names = files.SelectMany(file => YamlText.ListOf(file.Yaml.Root, list)).Select(YamlText.NameOf);
        throw new IOException($"'{name}' is not in the {list} of {string.Join(" or ", files.Select(file => file.Path))}"
            + $"{Proto.NearestName.Hint(name, names)}");
    }

    // The entry comes to stand in a file of another directory.
    private static YamlNode WithFullPath(YamlNode cluster, string directory)
    {
        const string field = "certificate-authority";
        var copy = YamlText.Copy(cluster);
        if (YamlText.ValueOf(copy, "cluster") is YamlMappingNode inner && YamlText.TextOf(inner, field) is { Length: > 0 } path)
            inner.Children[new YamlScalarNode(field)] = YamlText.Scalar(Path.GetFullPath(path, directory));
        return copy;
    }

    private static ServerTrust TrustOf(YamlNode cluster, string directory)
    {
        var data = YamlText.TextOf(cluster, "certificate-authority-data");
        var path = YamlText.TextOf(cluster, "certificate-authority");
        var name = YamlText.TextOf(cluster, "tls-server-name");
        try
        {
            var pem = data.Length > 0 ? Encoding.UTF8.GetString(Convert.FromBase64String(data))
                : path.Length > 0 ? System.IO.File.ReadAllText(Path.GetFullPath(path, directory))
                : null;
            return new ServerTrust(
                pem is null ? null : ServerTrust.AuthoritiesIn(pem, data.Length > 0 ? "certificate-authority-data" : path))
            {
                Name = name.Length > 0 ? name : null,
                IsBlind = YamlText.TextOf(cluster, "insecure-skip-tls-verify") == "true",
            };
        }
        catch (FormatException e)
        {
            throw new IOException("certificate-authority-data is not base64", e);
        }
    }
}

using System.Collections.Immutable;
using Cheops.Agent.Cli.Core;

namespace Cheops.Agent.Cli.Running;

/// <summary>Runs <c>helm</c> with the scope as a path prefix of its API server's URL. Its plug-ins inherit that.</summary>
internal static class HelmRun
{
    private const string ServerVariable = "HELM_KUBEAPISERVER", ServerOption = "--kube-apiserver";

    // The other commands talk to chart repositories.
    private static readonly string[] OfReleases =
        ["install", "upgrade", "rollback", "uninstall", "un", "delete", "del", "list", "ls", "status", "history", "hist", "get", "test"];

    /// <summary>Whether a command line is one of Helm's that talk to a cluster.</summary>
    public static bool Takes(ImmutableArray<string> line) => Path.GetFileName(line[0]) == "helm" && line.Any(OfReleases.Contains);

    public static int Run(Invocation invocation, string scope)
    {
        var environment = new Dictionary<string, string>(invocation.Context.Environment);
        var arguments = KubectlRun.TakeOption(invocation.Rest[1..], [ServerOption], out var server);
        KubectlRun.TakeOption(arguments, ["--kube-context"], out var context);
        KubectlRun.TakeOption(arguments, ["--kubeconfig"], out var file);
        if ((server ??= environment.GetValueOrDefault(ServerVariable, "")).Length == 0)
        {
            context ??= environment.GetValueOrDefault("HELM_KUBECONTEXT", "");
            ImmutableArray<string> chosen = [$"--context={context}", $"--kubeconfig={file}"];
            if ((server = KubectlRun.AskServer(invocation, "kubectl", chosen, ServerOption, out var error)) is null) return error;
        }

        environment[ServerVariable] = KubectlRun.Scoped(server, scope);
        return RunCommand.Become(invocation, [invocation.Rest[0], .. arguments], environment);
    }
}

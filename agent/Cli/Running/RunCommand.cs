using System.Collections.Immutable;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Support;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Cli.Running;

/// <summary><c>cheops run</c>: runs a client command whose requests carry a scope.</summary>
internal static class RunCommand
{
    private static readonly Option ScopeOption = new("--scope", "SCOPE", "the scope that the command's requests carry");

    public static readonly Command Command = new()
    {
        Name = "run",
        Summary = "run a client command whose requests carry a scope",
        Details = """
            The file name of COMMAND decides how its requests get the scope:
              openstack  A plug-in adds the Scope header. --scope may then also stand among openstack's
                         arguments. Names, as in --image debian, are looked up at the scope's sites.
              kubectl    It gets --server SERVER/@SCOPE, with the server of its context. 'kubectl --raw' ignores
                         that prefix.
              helm       Its commands on releases get the same server, as HELM_KUBEAPISERVER. This needs kubectl
                         in PATH, or --kube-apiserver.
              any other  It gets http_proxy. That proxy adds the Scope header to each request that has none.

            The proxy cannot add the scope in these cases, and warns of them:
              - The address begins with https://.
              - The client ignores http_proxy. Go programs do so for localhost and 127.x.x.x.

            Give such a client the path prefix /@SCOPE, or a listener with a scope.

            Each Warning header is printed once on standard error. COMMAND keeps its input, output, signals and
            exit code. The exit code is 126 if COMMAND cannot be started, and 127 if it is not found.
            """,
        Options = [ScopeOption],
        Rest = "COMMAND [ARGUMENT…]",
        Examples =
        [
            "cheops run --scope '{glance: Site2}' -- openstack image list",
            "cheops run -- openstack server create --image debian --flavor m1 web --scope '{glance: Site2, nova: Site1}'",
            "cheops run --scope 'Site2' -- kubectl get pods --watch",
            "cheops run --scope 'shop: Site2 ; Site3' -- curl -s http://127.0.1.1:8080/v1/items",
        ],
        Run = RunAsync,
    };

    private static async Task<int> RunAsync(Invocation invocation)
    {
        if (invocation.Rest.IsEmpty)
            return invocation.Fail(ExitCode.Mistake, "the command is missing: cheops run --scope 'SCOPE' -- COMMAND");
        var program = Path.GetFileName(invocation.Rest[0]);
        var given = invocation.Value(ScopeOption);
        if (given is null && program != "openstack")
            return invocation.Fail(ExitCode.Mistake, "give --scope 'SCOPE' before the command (only openstack accepts it later)");
        if (given is null) return OpenStackRun.Run(invocation, null);
        if (!ScopeParser.TryParse(given, out var scope, out var error))
            return invocation.Fail(ExitCode.Mistake, $"{error.Message}\n{error.Caret(given)}");
        return program switch
        {
            "openstack" => OpenStackRun.Run(invocation, scope.ToString()),
            "kubectl" => KubectlRun.Run(invocation, scope.ToString()),
            _ when HelmRun.Takes(invocation.Rest) => HelmRun.Run(invocation, scope.ToString()),
            _ => await ProxyRun.RunAsync(invocation, scope.ToString()),
        };
    }

    /// <summary>Runs the command with a scope, and returns its exit code. This process stays.</summary>
    internal static Task<int> RunAsChildAsync(Invocation invocation, string scope) =>
        Path.GetFileName(invocation.Rest[0]) is "openstack" or "kubectl" || HelmRun.Takes(invocation.Rest)
            ? ProxyRun.AwaitAsync(invocation, new(Environment.ProcessPath!, ["run", ScopeOption.Name, scope, "--", .. invocation.Rest]))
            : ProxyRun.RunAsync(invocation, scope, isWatched: true);

    /// <summary>Becomes the command: its signals, output and exit code need nobody between.</summary>
    internal static int Become(Invocation invocation, ImmutableArray<string> line, IReadOnlyDictionary<string, string> environment)
    {
        // What is written until now must not come after, or never.
        invocation.Out.Flush();
        invocation.Error.Flush();
        return NotStarted(invocation, line[0], Posix.Execute(line[0], line, environment));
    }

    internal static int NotStarted(Invocation invocation, string program, int error)
    {
        const int noEntry = 2;
        return error == noEntry
            ? invocation.Fail(ExitCode.NotFound, $"there is no command '{program}'")
            : invocation.Fail(ExitCode.CannotExecute,
                $"'{program}' cannot be started: {System.Runtime.InteropServices.Marshal.GetPInvokeErrorMessage(error)}");
    }
}

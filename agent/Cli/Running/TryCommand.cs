using System.Text;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using Cheops.Agent.Profiles.Observed;
using Cheops.Agent.Settings;
using Cheops.Agent.Support;
using Cheops.Agent.Trying;
using Cheops.Proto;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Cli.Running;

/// <summary>
/// <c>cheops profile try</c>: runs a client as <c>cheops run</c> does, while the agent watches the requests of its scope.
/// </summary>
internal static class TryCommand
{
    private const int AskEveryMs = 500;

    private const string NoRequest =
        "the agent has seen no request with this scope. Give the client the agent's listener as its address. Go programs ignore "
        + "http_proxy for 127.x.x.x, and no header can be added to https: give such clients "
        + "a listener with this scope, or the prefix /@SCOPE";

    private static readonly Option Scope = new("--scope", "SCOPE", "the scope that the command's requests carry");
    private static readonly Option Save = new("--save", "FILE", "add the lines to this profile, or create it") { IsFile = true };

    public static readonly Command Command = new()
    {
        Name = "profile try",
        Summary = "run a client once, and learn which profile lines its application needs",
        Details = """
            Run your usual client or script at one of the scope's sites. COMMAND runs as under 'cheops run', and
            its changes are real. Let it create, change, list and delete each kind of resource that you need.

            Each request gets a line with its kind, each site's result, and whether the replicas are equal. Then
            come the profile lines that these requests need, and the questions that you must decide. The output
            has paths and the names of fields, but no values.

            Then:
              - Copy the file of --save to each site, name it in CHEOPS_PROFILES, and restart the agents.
              - Run the command again with new resource names, until it ends with "clean", or with what cannot
                be replicated. That usually takes two or three runs.
              - Delete the resources that the runs have created.

            To extend a built-in profile, first write it to the file with 'cheops profile show'.

            The agent watches every request with this scope, including other users'. So a client that ignores
            http_proxy can use a listener with the scope. Lines come from the first 1000 requests. A field
            inside an array gets no line, unless it has the resource's own id: add it to siteSpecific by hand,
            as in devices[].id.

            The exit code is that of COMMAND. If COMMAND succeeds but the run is not clean, it is 1. A run is
            clean only if no Warning remains, the sites' collections have grown and shrunk alike, and nothing
            that it has deleted is left. With & it must also have replicated a change.
            """,
        Options = [Scope, Save, CommonOptions.Api, CommonOptions.EnvFile],
        Rest = "COMMAND [ARGUMENT…]",
        Examples =
        [
            "cheops profile try --scope 'Site1 & Site2' -- ./smoke-test.sh",
            "cheops profile try --scope 'Site1 & Site2' --save /etc/cheops/shop.json -- ./smoke-test.sh",
        ],
        Run = RunAsync,
    };

    private static async Task<int> RunAsync(Invocation invocation)
    {
        if (invocation.Rest.IsEmpty || invocation.Value(Scope) is not { } given)
            return invocation.Fail(ExitCode.Mistake, "give the scope and the command: cheops profile try --scope 'SCOPE' -- COMMAND");
        if (!ScopeParser.TryParse(given, out var scope, out var error))
            return invocation.Fail(ExitCode.Mistake, $"{error.Message}\n{error.Caret(given)}");
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        var reply = await client.PostAsync($"{TriesApi.Path}?scope={Uri.EscapeDataString(scope.ToString())}");
        if (reply.Status == 404)
            return invocation.Fail(ExitCode.Failed, "the agent is older than this command; restart it after an upgrade");
        if (reply.Status != 200) return invocation.Fail(ExitCode.Failed, reply.Reason());

        var path = $"{TriesApi.Path}/{reply.Read<TryResponse>().Id}";
        var report = new TryReport(invocation.Out, replicates: scope.ToString().Contains('&', StringComparison.Ordinal));
        var running = RunCommand.RunAsChildAsync(invocation, scope.ToString());
        try
        {
            while (!await running.EndsWithinAsync(TimeSpan.FromMilliseconds(AskEveryMs), invocation.Context.Time))
            {
                if (await client.PostAsync(path) is { Status: 200 } news) report.Print(news.Read<TryResponse>().Requests);
            }
        }
        finally
        {
            // The command's requests pass this process, so it must not end first.
            await running;
        }

        reply = await client.PostAsync($"{path}/end");
        return reply.Status == 200 ? Conclude(invocation, report, reply.Read<TryResponse>(), await running)
            : invocation.Fail(ExitCode.Failed, reply.Reason());
    }

    private static int Conclude(Invocation invocation, TryReport report, TryResponse end, int exitCode)
    {
        report.Print(end.Requests);
        if (report.Count == 0)
            return exitCode is ExitCode.NotFound or ExitCode.CannotExecute ? exitCode : invocation.Fail(ExitCode.Failed, NoRequest);
        var isClean = report.Conclude(end, exitCode);
        if (end.Profile is { } lines && invocation.Value(Save) is { } file && WhyNotSaved(invocation, file, lines) is { } reason)
            return invocation.Fail(ExitCode.Failed, $"{file} is unchanged: {reason}");
        return exitCode != 0 ? exitCode : isClean ? ExitCode.Ok : ExitCode.Failed;
    }

    private static string? WhyNotSaved(Invocation invocation, string file, string lines)
    {
        var text = File.Exists(file)
            ? ProfileLines.AddTo(WrittenFile.Read(file, Bounds.ProfileSizeMax), lines)
            : ProfileLines.Format(lines);
        if (text is null) return "it has comments or is not plain JSON, so add the lines by hand";
        if (!ProfileLoader.TryRead(Encoding.UTF8.GetBytes(text), out var profile, out var mistakes))
        {
            return $"the file with these lines is not a valid profile ({mistakes[0]}). Name the file that the agent uses; "
                + "'cheops profile show NAME' prints a built-in profile";
        }

        // Lines for a service without a profile keep the conventions. Any others only add to a profile.
        if (!File.Exists(file) && !profile.Services.Values.All(static service => service.Paths.Has(PathFeatures.Convention)))
            return "the lines add to the profile that the agent uses, so name that file; 'cheops profile show NAME' prints a built-in one";

        if (File.Exists(file)) KeptFile.Replace(KeptFile.RealPathOf(file), text);
        else File.WriteAllText(file, text);
        invocation.Out.WriteLine($"{file} has these lines now. Copy it to each site, name it in CHEOPS_PROFILES, and restart the agents");
        return null;
    }
}

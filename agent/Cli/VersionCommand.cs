using System.Runtime.InteropServices;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Hosting;

namespace Cheops.Agent.Cli;

/// <summary><c>cheops version</c>.</summary>
internal static class VersionCommand
{
    public static readonly Command Command = new()
    {
        Name = "version",
        Summary = "print the version",
        Options = [CommonOptions.Output],
        Examples = ["cheops version", "cheops version --output json"],
        Run = Run,
    };

    private static Task<int> Run(Invocation invocation)
    {
        if (invocation.WantsJson)
        {
            invocation.Out.Write(ApiJson.Print(new VersionOutput
            {
                Version = AgentVersion.Text,
                Commit = AgentVersion.Commit,
                Platform = RuntimeInformation.RuntimeIdentifier,
                Runtime = RuntimeInformation.FrameworkDescription,
            }));
        }
        else
        {
            invocation.Out.WriteLine($"cheops {AgentVersion.Text}");
        }

        return Task.FromResult(ExitCode.Ok);
    }
}

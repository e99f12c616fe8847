using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Hosting;
using Cheops.Agent.Membership;
using Cheops.Agent.Mesh.Nats;
using Cheops.Proto;

namespace Cheops.Agent.Cli;

/// <summary><c>cheops mesh config</c> and <c>cheops mesh renew</c>.</summary>
internal static class MeshCommands
{
    public static readonly Command Config = new()
    {
        Name = "mesh config",
        Summary = "print the configuration for a nats-server of your own",
        Details = """
            The agent starts and configures a nats-server by itself, unless CHEOPS_NATS_URL names one that you run. That
            server needs what this prints: an account for each other site and lane, and the leaf links to them. The
            address for the agent and the password come from CHEOPS_NATS_URL; CHEOPS_MESH_LISTEN is where the server
            takes other sites' links; CHEOPS_MESH_CERT, _KEY and _CA are read by the server, so it must be able to.
            When CHEOPS_PEERS changes, print it anew, and restart the server before the agent gets its SIGHUP.
            """,
        Options = [CommonOptions.EnvFile],
        Examples =
        [
            "cheops mesh config --env-file /etc/cheops/cheops.env > /etc/nats/cheops.conf && nats-server -t -c /etc/nats/cheops.conf",
            "CHEOPS_NATS_URL=nats://cheops:PASSWORD@127.0.0.1:4222 cheops mesh config --env-file /etc/cheops/cheops.env",
        ],
        Run = invocation => Task.FromResult(RunConfig(invocation)),
    };

    private static readonly Option NewKey = new("--new-key", "", "new keys, too, as after a leak: whoever has the former ones is removed from the mesh for ever");

    public static readonly Command Renew = new()
    {
        Name = "mesh renew",
        Summary = "renew the certificates of the links with invited sites now",
        Details = """
            They are renewed by themselves, half-way through their 90 days. Links stay up; --new-key interrupts them for a moment, and ends
            the invitations that this site gave and that are open. Certificates of CHEOPS_MESH_CERT are yours: replace the files, then reload the agent.
            """,
        Options = [NewKey, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops mesh renew", "cheops mesh renew --new-key"],
        Run = RenewAsync,
    };

    private static async Task<int> RenewAsync(Invocation invocation)
    {
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        var isKey = invocation.Has(NewKey);
        var reply = await client.PostAsync($"{MembersApi.RenewedPath}{(isKey ? "?key=1" : "")}", Bounds.JoinTimeMaxMs);
        if (reply.Status != 200) return MembershipCommands.Failed(invocation, reply);
        var missing = string.Join(", ", reply.Read<RenewResponse>().Missing);
        await invocation.Out.WriteLineAsync(isKey ? "this site has new keys, and whoever has the former ones is removed" : "the certificates were renewed");
        if (isKey) await invocation.Out.WriteLineAsync("earlier backups have the former keys; take a new one: cheops backup FILE");
        if (missing.Length > 0) await invocation.Out.WriteLineAsync($"not reached: {missing}; {(isKey ? "they learn of it from the others" : "what they gave stays good until they are asked again")}");
        return ExitCode.Ok;
    }

    private static int RunConfig(Invocation invocation)
    {
        if (SettingsLoader.Load(invocation, out var mistakes) is not { } settings) return AgentCommands.FailAll(invocation, mistakes);
        if (!NatsMesh.TryConfigure(SiteMesh.OptionsOf(settings, directory: "", incarnation: ""), out var text)) return invocation.Fail(ExitCode.Mistake, text);
        invocation.Out.Write(text);
        return ExitCode.Ok;
    }
}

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
            You need this only if CHEOPS_NATS_URL names a server that you run. Otherwise the agent starts and
            configures nats-server by itself. For invited sites it always does.

            The configuration works with nats-server 2.9 and newer. It comes from these settings:
              CHEOPS_NATS_URL     The address and the password for the agent.
              CHEOPS_PEERS        The other sites. After a change, print the configuration again, restart the
                                  server, and then reload the agent.
              CHEOPS_MESH_LISTEN  Where the server accepts links.
              CHEOPS_MESH_CERT    The server must be able to read this file, CHEOPS_MESH_KEY and CHEOPS_MESH_CA.

            A site that is dialed by host name needs that name in its certificate. For a site that is dialed by
            IP address, the server logs that it cannot connect to SITE.cheops.internal. That is harmless.
            """,
        Options = [CommonOptions.EnvFile],
        Examples =
        [
            "cheops mesh config --env-file /etc/cheops/cheops.env > /etc/nats/cheops.conf && nats-server -t -c /etc/nats/cheops.conf",
            "CHEOPS_NATS_URL=nats://cheops:PASSWORD@127.0.0.1:4222 cheops mesh config --env-file /etc/cheops/cheops.env",
        ],
        Run = invocation => Task.FromResult(RunConfig(invocation)),
    };

    private static readonly Option NewKey = new("--new-key", "", "also replace the keys, and shut out everyone who has the old ones");

    public static readonly Command Renew = new()
    {
        Name = "mesh renew",
        Summary = "renew the certificates of the links with invited sites now",
        Details = """
            Certificates are valid for 90 days, and the agent renews them by itself after 45. Links stay up.
            The exit code is 1 if no site gives a new certificate, or if a wrong clock makes the new one old.

            Use --new-key after a key has leaked. It shuts out everyone who has the old keys, and withdraws this
            site's open invitations. Another site must be up, and links drop for about a second. If they do not
            come back, run 'cheops invite SITE --again' at another site, and join again. Take a new backup.

            Sites that renew at the same time take turns, for up to 3 minutes. A site that is down learns the new
            keys from a neighbour that has kept its own. Without one, it needs 'cheops invite SITE --again' here.

            The command also replaces sealing.key, and encrypts the stored data anew. If that key is a systemd
            credential, it prints the steps.

            The command does not renew CHEOPS_MESH_CERT. Replace those files yourself, and reload the agent.
            """,
        Options = [NewKey, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops mesh renew", "cheops mesh renew --new-key"],
        Run = RenewAsync,
    };

    private static async Task<int> RenewAsync(Invocation invocation)
    {
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        var isKey = invocation.Has(NewKey);
        var reply = await (isKey
            ? client.PostAsync($"{MembersApi.RenewedPath}?key=1", Bounds.RenewalWaitMaxMs + Bounds.JoinTimeMaxMs)
            : client.PostAsync(MembersApi.RenewedPath, Bounds.JoinTimeMaxMs));
        if (reply.Status != 200) return MembershipCommands.Failed(invocation, reply);
        var response = reply.Read<RenewResponse>();
        var missing = string.Join(", ", response.Missing);
        if (response is { Renewed: [], Missing: [var first, ..] })
            return invocation.Fail(ExitCode.Failed, $"no new certificate has come from {missing}. 'cheops ping {first}' shows why");
        await invocation.Out.WriteLineAsync(
            !isKey ? "the certificates were renewed"
            : response.KeepsLinkKeys ? "the links keep their keys. If CHEOPS_MESH_KEY has leaked, replace it and the CA"
            : "this site has new keys, and the old ones are refused from now on");
        if (missing.Length > 0) await invocation.Out.WriteLineAsync(isKey
            ? $"these sites link with the new keys through another site: {missing}. If one stays unlinked, run "
                + "'cheops invite SITE --again' here, and join there with that line. Do not renew again before that"
            : $"the certificates from sites that are down were not renewed, and stay valid: {missing}");
        return isKey ? await SealingKeyReport.PrintAsync(invocation, response) : ExitCode.Ok;
    }

    private static int RunConfig(Invocation invocation)
    {
        if (SettingsLoader.Load(invocation, out var mistakes) is not { } settings) return AgentCommands.FailAll(invocation, mistakes);
        if (!NatsMesh.TryConfigure(SiteMesh.OptionsOf(settings, directory: "", incarnation: ""), out var text))
            return invocation.Fail(ExitCode.Mistake, text);
        invocation.Out.Write(text);
        return ExitCode.Ok;
    }
}

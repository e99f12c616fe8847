using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Hosting.Systemd;
using Cheops.Agent.Identity;

namespace Cheops.Agent.Cli;

/// <summary>What <c>cheops mesh renew --new-key</c> says of the sealing key.</summary>
internal static class SealingKeyReport
{
    /// <summary>Where the manual puts the credential.</summary>
    private const string UsualFile = "/etc/cheops/sealing.cred";

    /// <returns>The exit code.</returns>
    public static async Task<int> PrintAsync(Invocation invocation, RenewResponse response)
    {
        var lines = response.KeyFile.Length > 0 ? StepsFor(invocation, response.KeyFile)
            : !response.HasNewSealingKey ? [$"{SiteSecrets.KeyName} was not renewed, since the agent is older than this command"]
            : response.Unfinished.Length > 0 ? ["the sealing key is new"]
            : ["the sealing key is new, and the stored data are encrypted with it. The old one stays while unfinished changes need it"];
        foreach (var line in lines) await invocation.Out.WriteLineAsync(line);
        await invocation.Out.WriteLineAsync("earlier backups have the old keys. Take a new one: cheops backup FILE");
        if (response.EarlierSites.Length > 0)
        {
            await invocation.Error.WriteLineAsync(
                $"warning: the older agents of {string.Join(", ", response.EarlierSites)} cannot check what the old key has signed. "
                + "Unfinished changes of prefixed users and stand-ins stop there: run 'cheops operations', and repair those replicants");
        }

        return response.Unfinished.Length == 0 ? ExitCode.Ok : invocation.Fail(
            ExitCode.Failed, $"the old sealing key still opens stored data. The agent goes on to encrypt them anew: {response.Unfinished}");
    }

    // The key's file stays unless the credential is written and durable, since the former credential is gone then.
    private static string[] StepsFor(Invocation invocation, string key)
    {
        var unit = UnitFile.Find(invocation.Context.UnitDirectories);
        var found = unit is null ? null : new UnitCredentials(unit).FileOf(SiteSecrets.KeyName);
        var (file, isEncrypted) = found ?? (UsualFile, true);
        var target = ShellWord(file);
        return
        [
            $"{SiteSecrets.KeyName} is a systemd credential, and is not renewed yet. Run this as root, before the agent restarts:",
            isEncrypted
                ? $"  systemd-creds encrypt --with-key=tpm2 --name={SiteSecrets.KeyName} {key} {target} &&"
                : $"  install -m 600 {key} {target} &&",
            $"  sync && rm {key} && systemctl restart cheops",
            .. found is null ? [$"If the unit does not load the credential from {UsualFile}, put it where it does."] : (string[])[],
            "The agent then encrypts the stored data anew.",
        ];
    }

    private static string ShellWord(string path) =>
        path.All(static c => char.IsAsciiLetterOrDigit(c) || "/._-".Contains(c)) ? path : $"'{path.Replace("'", @"'\''")}'";
}

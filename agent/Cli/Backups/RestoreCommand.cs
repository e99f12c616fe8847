using Cheops.Agent.Cli.Core;
using Cheops.Agent.Membership;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Redirection;
using Cheops.Agent.Settings;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Cli.Backups;

/// <summary><c>cheops restore</c>.</summary>
internal static class RestoreCommand
{
    private static readonly Option Settings = new("--settings", "HOW", "where the machine has other settings: keep or replace them")
    {
        Choices = ["keep", "replace"],
    };

    private static readonly Option OtherFiles = new(
        "--other-files", "HOW", "missing files that the settings name outside their own directory: write or skip them")
    {
        Choices = ["write", "skip"],
    };

    private static readonly Option Owner = new(
        "--owner", "USER", "the agent's user (default: the unit's, else the data directory's owner)");

    public static readonly Command Command = new()
    {
        Name = "restore",
        Summary = "make this machine the site of a backup",
        Details = """
            Writes the settings, the files that they name, and the site's identity and values of 'only'. The agent must
            be stopped, and the data directory empty. Started afterwards, the agent gets the rest from the other sites.
            Settings that somebody has made here are replaced only with --settings replace, which keeps a copy.
            Never restore a site whose old machine may come back with its data.
            """,
        Positionals = [new("FILE", "a file of cheops backup") { IsFile = true }],
        Options = [Settings, OtherFiles, Owner, CommonOptions.EnvFile with { Help = "write the settings here, not to the installed file" }],
        Examples = ["cheops restore /root/site1.backup", "cheops restore site2.backup --env-file site2.env --other-files write"],
        Run = invocation => Task.FromResult(Run(invocation)),
    };

    private static int Run(Invocation invocation)
    {
        var path = invocation.Positionals[0];
        var choices = new RestoreChoices
        {
            SettingsFile = invocation.Value(CommonOptions.EnvFile) ?? SettingsLoader.InstalledFile(invocation),
            Environment = SavedSettings.Among(invocation.Context.Environment),
            ReplacesSettings = invocation.Value(Settings) is { } settings ? settings == "replace" : null,
            WritesOtherFiles = invocation.Value(OtherFiles) is { } files ? files == "write" : null,
        };
        try
        {
            var backup = Backup.Read(WrittenFile.Read(path, Backup.SizeMax));
            var plan = new RestorePlan(backup, choices);
            new RestoreWriter(plan, backup.Site, choices.SettingsFile, OwnerOf(invocation, choices, plan)).Write();
            return Report(invocation, backup, plan);
        }
        catch (InvalidDataException e)
        {
            return invocation.Fail(ExitCode.Failed, $"{path} {e.Message}");
        }
        catch (RestoreRefusedException e)
        {
            return invocation.Fail(ExitCode.Mistake, e.Message);
        }
        catch (UnauthorizedAccessException e) when (Posix.EffectiveUser() != 0)
        {
            return invocation.Fail(ExitCode.Failed, $"{e.Message} Run the command as root");
        }
    }

    // Null for the user who runs the command.
    private static UnixOwner? OwnerOf(Invocation invocation, RestoreChoices choices, RestorePlan plan)
    {
        if (Posix.EffectiveUser() != 0)
            return invocation.Has(Owner) ? throw new RestoreRefusedException("--owner: only root can give files away") : null;
        if (invocation.Value(Owner) is { } user)
            return AgentUser.Named(user) ?? throw new RestoreRefusedException($"--owner: there is no user '{user}'");
        var isInstalled = choices.SettingsFile is { } file && Path.GetFullPath(file) == invocation.Context.InstalledSettings;
        return (isInstalled ? AgentUser.OfUnit() : null) ?? UnixOwner.Of(plan.DataDirectory);
    }

    private static int Report(Invocation invocation, Backup backup, RestorePlan plan)
    {
        invocation.Out.WriteLine(
            $"restored the backup of {Invitation.Time(backup.TakenAt.ToUnixTimeMilliseconds())}, with {BackupCommand.Describe(backup)}");
        foreach (var path in plan.Replaced) invocation.Out.WriteLine($"the former {path} is now {path}{RestoreWriter.CopySuffix}");
        foreach (var note in backup.Notes.Concat(plan.Notes).Concat(WarningsOf(backup, invocation.Context.Time.GetUtcNow())))
            invocation.Error.WriteLine($"warning: {note}");
        if (SettingsLoader.Load(invocation, out var mistakes) is null)
        {
            foreach (var mistake in mistakes) invocation.Error.WriteLine(mistake);
            return invocation.Fail(ExitCode.Failed, "the agent will not start until these are mended; the restore need not be repeated");
        }

        invocation.Out.WriteLine("Start the agent, which gets the rest from the other sites: systemctl enable --now cheops");
        if (backup.DataFiles.ContainsKey(RedirectMark.FileNameOf(backup.Site)))
            invocation.Out.WriteLine("The site had redirection, and alerts until it is on: systemctl enable --now cheops-redirect");
        invocation.Out.WriteLine(
            $"If the application has lost its data too, then afterwards: cheops replicants repair --site {backup.Site} --wait");
        if (backup.DataFiles.ContainsKey(KeptMembership.FileName))
            invocation.Out.WriteLine($"If {backup.Site} has got new keys since, or was removed, it needs a new invitation");
        return ExitCode.Ok;
    }

    // Certificates are renewed half-way through their life, so those of a backup have at least the other half left.
    private static IEnumerable<string> WarningsOf(Backup backup, DateTimeOffset now) =>
        backup.DataFiles.ContainsKey(KeptMembership.FileName)
        && (now - backup.TakenAt).Days is var days and >= Bounds.SiteCertificateDays / 2
            ? [$"the backup is {days} days old, so its certificates may have ended. If links stay down, run "
                + $"'cheops invite {backup.Site} --again' at another site, and join with that line"]
            : [];
}

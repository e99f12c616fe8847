using Cheops.Agent.Identity;
using Cheops.Agent.Membership;
using Cheops.Agent.Settings;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Hosting.Systemd;

/// <summary>For <c>cheops check</c>: all that would keep the installed unit from running some settings. It changes nothing.</summary>
internal static class UnitCheck
{
    /// <param name="unit">The unit.</param>
    /// <param name="source">The settings as they are written.</param>
    /// <param name="isOwn">Whether they are the unit's. Otherwise only the files that they name are judged.</param>
    /// <param name="isInside">Whether this process is one of the unit's.</param>
    public static List<SettingMistake> Run(AgentUnit unit, SettingsSource source, bool isOwn, bool isInside)
    {
        var settings = SettingsReader.ReadWhatIsRight(source.Variables, out var wrong);
        var found = new List<SettingMistake>();
        var account = UnitAccount.Of(unit.File, found);
        if (isOwn && !isInside) found.AddRange(unit.Mistakes());
        if (account is null) return found;
        if (isOwn) found.AddRange(LinkedDirectories.Mistakes(unit.File, account));

        var files = NamedFile.AllOf(settings, source);
        if (isOwn && unit.SettingsFile is { } own) files.Insert(0, new(AgentUnit.SettingsOption, own));
        if (ServerOf(settings, unit) is { } server) files.Add(server);
        found.AddRange(files.Select(new FileAccessCheck(unit, account).MistakeOf).OfType<SettingMistake>());
        var mounts = new MountCheck(unit.File, AgentUnit.TextOf("/etc/fstab"), isInside ? "" : AgentUnit.TextOf("/proc/self/mounts"));
        found.AddRange(files.Where(static file => !file.IsOptional).SelectMany(MountsOf));
        if (!account.BindsAll) found.AddRange(PrivilegedPorts(settings));
        if (wrong.Any(static mistake => mistake.Variable == Variables.Data)) return found;

        var data = settings.DataDirectory;
        if (new DataAccessCheck(unit, account).MistakeOf(data) is { } refused) found.Add(refused);
        if (isOwn && !isInside && KeyMistakeOf(unit, new PathWalk(data, unit.Sandbox, null).OnHost) is { } key) found.Add(key);
        found.AddRange(mounts.MistakesOf(new PathWalk(data, unit.Sandbox, null).OnHost));
        return found;

        IEnumerable<SettingMistake> MountsOf(NamedFile file) =>
            mounts.MistakesOfFile(file.Variable, PathWalk.Real(unit.Findable(unit.Absolute(file.Path))));
    }

    // The package's unit has the capability, and its comment invites to remove it.
    private static IEnumerable<SettingMistake> PrivilegedPorts(AgentSettings settings)
    {
        var first = int.TryParse(AgentUnit.TextOf("/proc/sys/net/ipv4/ip_unprivileged_port_start"), out var port) ? port : 1024;
        var advice = $"choose a port from {first} on, or put back the package's lines with {UnitAccount.BindCapability}";
        return SettingsConsistency.ListenersOf(settings).Where(one => one.Address.Port > 0 && one.Address.Port < first)
            .Select(one => new SettingMistake(one.Variable, $"{UnitFile.Name} may not listen at {one.Address}; {advice}"))
            .Select(static one => one with { IsWarning = true });
    }

    // An encrypted credential is not judged, and neither are data that this user may not read.
    private static SettingMistake? KeyMistakeOf(AgentUnit unit, string data)
    {
        var credential = $"{UnitFile.Credentials}/{SiteSecrets.KeyName}";
        var source = unit.Credentials.SourceOf(credential);
        if (source is null && unit.Credentials.Gives(credential)) return null;
        try
        {
            SiteSecrets.RequireKeyOf(data, source);
            return source is null && NearestName.Find(SiteSecrets.KeyName, unit.Credentials.Ids) is { } near
                ? new(UnitFile.Name, $"the key stays in {data}, since the credential {near} is not named {SiteSecrets.KeyName}")
                {
                    IsWarning = true,
                }
                : null;
        }
        catch (IOException e)
        {
            return e.InnerException is UnauthorizedAccessException ? null : new(UnitFile.Name, e.Message);
        }
    }

    // A site without other sites starts without its server.
    private static NamedFile? ServerOf(AgentSettings settings, AgentUnit unit)
    {
        var (mesh, name) = (settings.Mesh, settings.Mesh.NatsServer);
        var path = name.Contains('/', StringComparison.Ordinal) ? name : Programs.Find(name, unit.SearchPath);
        var isMember = File.Exists(Path.Join(settings.DataDirectory, KeptMembership.FileName));
        return path is null || mesh.NatsUrl is not null
            ? null
            : new(Variables.NatsServer, path, FileUse.Run) { IsOptional = mesh.Peers.IsEmpty && settings.Join is null && !isMember };
    }
}

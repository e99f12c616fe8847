using System.Globalization;
using Cheops.Agent.Api;
using Cheops.Agent.Settings;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Hosting.Systemd;

/// <summary>As whom systemd runs the agent: root reads every file, and this account may not.</summary>
/// <param name="User">The user's name.</param>
/// <param name="Group">The name or number of its first group.</param>
/// <param name="Id">The user's number.</param>
/// <param name="Groups">The numbers of all its groups, the first one first.</param>
internal sealed record UnitAccount(string User, string Group, uint Id, uint[] Groups)
{
    public const string BindCapability = "CAP_NET_BIND_SERVICE";

    private const uint Unassigned = uint.MaxValue;

    /// <summary>Whether the user has no number before the start, as with <c>DynamicUser=</c>. No file can be given to it.</summary>
    public bool IsDynamic => Id == Unassigned;

    /// <summary>Whether it may listen at privileged ports.</summary>
    public bool BindsAll { get; private init; }

    private bool ReadsAll { get; init; }

    private bool WritesAll { get; init; }

    /// <summary>The unit's account; null when <paramref name="mistakes"/> has got the users and groups that do not exist.</summary>
    public static UnitAccount? Of(UnitFile unit, List<SettingMistake> mistakes)
    {
        var isDynamic = unit.Switch("DynamicUser") == "yes";
        var name = unit.Text("User") is { Length: > 0 } named ? named : isDynamic ? "cheops" : "root";
        var (user, group) = (LocalUsers.Find(name), unit.Text("Group"));
        var missing = unit.Words("SupplementaryGroups").Prepend(isDynamic ? "" : group).Distinct()
            .Where(static one => one.Length > 0 && !LocalUsers.IsGroup(one))
            .Select(static one => Missing("group", one, "groupadd --system")).ToList();
        if (user is null && !isDynamic)
        {
            var first = group.Length > 0 ? Shell.Command("--gid", group) : "--user-group";
            missing.Add(Missing("user", name, $"useradd --system --no-create-home --shell /usr/sbin/nologin {first}"));
        }

        mistakes.AddRange(missing);
        return missing.Count > 0 ? null : Of(unit, user ?? (Unassigned, name, Unassigned), group);
    }

    private static UnitAccount Of(UnitFile unit, (uint Id, string Name, uint Group) user, string group)
    {
        var first = (group.Length > 0 ? LocalUsers.NumberOf(group) : null) ?? user.Group;
        if (group.Length == 0) group = LocalUsers.NumberOf(user.Name) == first ? user.Name : first.ToString(CultureInfo.InvariantCulture);
        uint[] groups =
        [
            first, .. first is 0 or Unassigned ? [] : LocalUsers.GroupsOf(user.Name, first),
            .. unit.Words("SupplementaryGroups").Select(static one => LocalUsers.NumberOf(one)).OfType<uint>(),
        ];
        return new(user.Name, group, user.Id, groups)
        {
            ReadsAll = Has("CAP_DAC_READ_SEARCH"),
            WritesAll = Has("CAP_DAC_OVERRIDE"),
            BindsAll = Has(BindCapability),
        };

        // Root, too, is judged by a file's mode once the bounding set has taken these away.
        bool Has(string capability) => Lists(unit, "CapabilityBoundingSet", capability, whenUnset: true)
            && (user.Id == 0 || Lists(unit, "AmbientCapabilities", capability, whenUnset: false));
    }

    /// <summary>Whether the account has some of the rights of <see cref="FileFacts"/> to a file.</summary>
    public bool May(FileFacts file, int rights) => WritesAll || file.Allows(Id, Groups, rights)
        || (ReadsAll && (rights == FileFacts.Read || (rights == FileFacts.Execute && file.IsDirectory)));

    /// <summary>The commands that give the account one right to a file, and nobody else any.</summary>
    public IEnumerable<string> Granting(string path, FileFacts file, int right)
    {
        var letters = file.IsDirectory ? "x" : right == FileFacts.Read ? "r" : "rx";
        if (file.Owner == Id) return [Shell.Command($"chmod u+{letters}", path)];

        // certbot gives a renewed key the group and mode of the last one, but not its access list. Another group must keep its rights.
        if (file.AccessList.Length > 0 || file.PassesGroupOn || (file.Group != 0 && file.Group != Groups[0]))
        {
            var command = Shell.Command("setfacl -m", $"u:{User}:{letters}", path);
            return Programs.Find("setfacl", Programs.DefaultSearchPath) is null ? ["apt-get install acl", command] : [command];
        }

        return file.Group == Groups[0]
            ? [Shell.Command($"chmod g+{letters}", path)]
            : [$"{Shell.Command("chgrp", Group, path)} && {Shell.Command($"chmod g={letters}", path)}"];
    }

    private static SettingMistake Missing(string kind, string name, string command) =>
        new(UnitFile.Name, $"its {kind} {Shown.Of(name)} does not exist") { Remedy = [Shell.Command(command, name)] };

    // Lines add to a set of capabilities, or with ~ take from it. An empty one, or ~ alone, begins anew.
    private static bool Lists(UnitFile unit, string key, string capability, bool whenUnset)
    {
        bool? has = unit.IsReset(key) ? false : null;
        foreach (var line in unit.Lines(key))
        {
            var isNamed = UnitFile.Split(line.Value.TrimStart('~')).Contains(capability, StringComparer.OrdinalIgnoreCase);
            has = line.Value == "~" || (line.Value[0] == '~' ? !isNamed && (has ?? true) : isNamed || (has ?? false));
        }

        return has ?? whenUnset;
    }
}

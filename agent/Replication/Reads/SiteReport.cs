using System.Collections.Immutable;
using System.Text;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Reads;

/// <summary>What a site tells one that has no data.</summary>
/// <remarks>On the wire it is a line for each item, <c>group ID</c> or <c>site NAME</c>. Other lines are ignored.</remarks>
/// <param name="Groups">The groups that count the asking site among their sites.</param>
/// <param name="Sites">Other sites that are likely to be up, and may share further groups with the asking one.</param>
internal sealed record SiteReport(ImmutableArray<GroupId> Groups, ImmutableArray<string> Sites)
{
    public static SiteReport Nothing { get; } = new([], []);

    public string Write() =>
        string.Concat(Groups.Select(static id => $"group {id}\n").Concat(Sites.Select(static name => $"site {name}\n")));

    public static SiteReport Read(ReadOnlySpan<byte> text)
    {
        var (groups, sites) = (new List<GroupId>(), new List<string>());
        foreach (var line in Encoding.UTF8.GetString(text).Split('\n'))
        {
            var words = line.Split(' ');
            if (words is ["group", var group] && OperationId.TryParse(group, out var id)) groups.Add(new GroupId(id.Value));
            if (words is ["site", var name]) sites.Add(name);
        }

        return new([.. groups], [.. sites]);
    }
}

using Cheops.Agent.Applications;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Resources;

namespace Cheops.Agent.Spread.Pages;

/// <summary>A client's watch request, and the requests that each site gets for it.</summary>
public sealed class WatchQuery
{
    private readonly ListQuery _list;
    private readonly string _watch;

    /// <summary>Reads a target without a scope's prefix. The service's lists must have a watch format.</summary>
    public WatchQuery(string target, ListProfile lists)
    {
        var question = target.IndexOf('?', StringComparison.Ordinal);
        Format = lists.Events ?? throw new ArgumentException("has no watch format", nameof(lists));
        Options = Format.ReadOptions(question < 0 ? [] : target[(question + 1)..].Split('&', StringSplitOptions.RemoveEmptyEntries));
        var others = Options.OtherParameters.Where(
            parameter => parameter.Split('=')[0] is var name && !lists.Watch.Contains(name) && name != lists.Next?.Parameter);
        _watch = lists.Watch[0];
        _list = new ListQuery($"{(question < 0 ? target : target[..question])}?{string.Join('&', others)}", lists);
        Selection = $"{(question < 0 ? target : target[..question])}?{Options.Selection}";
        From = Options is { BeginsWithState: false, Version: { IsSpecific: true, Text: var version } }
            ? JointVersion.Read(version) ?? JointVersion.None
            : null;
    }

    /// <summary>The service's watch format.</summary>
    public IWatchFormat Format { get; }

    /// <summary>The path, and what selects its elements.</summary>
    public string Selection { get; }

    /// <summary>The client's options.</summary>
    public WatchOptions Options { get; }

    /// <summary>
    /// The version after which the client wants changes; null when it has seen none yet. A version of no site comes from another scope.
    /// </summary>
    public JointVersion? From { get; }

    /// <summary>The target for a page of a site's state, after <paramref name="from"/>; that is empty for the first page.</summary>
    public string StateTarget(string from, int limit) => _list.TargetFor(from, limit);

    /// <summary>The target for a site's changes after one of its versions.</summary>
    public string ChangesTarget(long version)
    {
        var target = _list.TargetFor("", null);
        return $"{target}{(target.Contains('?', StringComparison.Ordinal) ? '&' : '?')}{_watch}=true&{Format.ChangesQuery(version)}";
    }
}

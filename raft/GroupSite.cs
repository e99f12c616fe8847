using System.Collections.Concurrent;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft.Consensus;
using Cheops.Raft.Log;
using Cheops.Raft.Protocol;
using Cheops.Store;
using Cheops.Store.Log;

namespace Cheops.Raft;

/// <summary>What the groups of a site share.</summary>
internal sealed class GroupSite : IDisposable
{
    private readonly CancellationTokenSource _closing;

    /// <summary>Makes what is not closing yet.</summary>
    public GroupSite()
    {
        _closing = new CancellationTokenSource();
        Closing = _closing.Token;
        Consents = new RemovalConsents(this);
        Departures = new Departures(this);
    }

    /// <summary>This site.</summary>
    public required string Name { get; init; }

    /// <summary>Questions to other sites.</summary>
    public required GroupPost Post { get; init; }

    /// <summary>What the mesh knows.</summary>
    public required IGroupTransport Transport { get; init; }

    /// <summary>The log of all groups.</summary>
    public required IOperationLog Log { get; init; }

    /// <summary>Whether the log can be written.</summary>
    public IDiskHealth Disk { get; init; } = IDiskHealth.Unwatched;

    /// <summary>What the groups need of it.</summary>
    public required LogRetention Retention { get; init; }

    /// <summary>Times.</summary>
    public required GroupOptions Options { get; init; }

    /// <summary>The clock of pauses and bounds. An election has timers of its own.</summary>
    public required TimeProvider Time { get; init; }

    /// <summary>Makes the election of a group that wakes.</summary>
    public required ElectionFactory Elections { get; init; }

    /// <summary>Time since some fixed moment.</summary>
    public TimeSpan Now => Time.GetElapsedTime(0);

    /// <summary>What the groups hold in memory of their newest entries.</summary>
    public RecentBudget Budget { get; } = new();

    /// <summary>Sites that this one has met, with the incarnation they had: each has told of all groups that the two share.</summary>
    public ConcurrentDictionary<string, Incarnation> Met { get; } = new(StringComparer.Ordinal);

    /// <summary>What is doubted of data that are a copy.</summary>
    public CopiedData Copy { get; init; } = new(isCopy: false);

    /// <summary>Which removals count.</summary>
    public RemovalConsents Consents { get; }

    /// <summary>Which sites have gone, and when.</summary>
    public Departures Departures { get; }

    /// <summary>Whether this site's agent is ending.</summary>
    public bool IsDraining { get; set; }

    /// <summary>Whether a site is this one.</summary>
    public bool IsHere(string site) => string.Equals(site, Name, StringComparison.Ordinal);

    /// <summary>The state of a site's disk, this one among them. Of a site that is down nothing is known.</summary>
    public DiskState DiskOf(string site) =>
        IsHere(site) ? Disk.State : Transport.Peer(site) is { IsUp: true } peer ? peer.Disk : DiskState.Working;

    /// <summary>Whether a site's writes complete, or are at least refused. A full disk has a reserve for votes and entries.</summary>
    public bool CanWrite(string site) => DiskOf(site) < DiskState.Stalled;

    /// <summary>The refusal of what needs a site's disk, which does not work.</summary>
    public GroupException DiskRefusal(string site) => DiskOf(site) switch
    {
        DiskState.Full => new(GroupError.Full, $"the disk of {site} is full") { Advice = "Free some space there" },
        DiskState.Failed => new(GroupError.Closed, $"the disk of {site} has failed") { Advice = "Check it, and restart the agent there" },
        _ => new(GroupError.Closed, $"the disk of {site} completes no write") { Advice = "Check it, or use another site" },
    };

    /// <summary>The incarnation of a site, this one among them; unknown for one that is not there.</summary>
    public Incarnation IncarnationOf(string site) => IsHere(site)
        ? Post.Incarnation
        : Incarnation.Of(Transport.Peer(site) is { IsUp: true } peer ? peer.Incarnation : "");

    /// <summary>The incarnation of a site, or the one with which it was met last; unknown for one that was never met.</summary>
    public Incarnation LastIncarnationOf(string site) =>
        IncarnationOf(site) is { IsUnknown: false } now ? now : Met.GetValueOrDefault(site);

    /// <summary>Asks a site whether it has met a third one with the same data, and reaches it. An older version reaches nobody.</summary>
    /// <returns>Null when it does not answer.</returns>
    public async Task<(bool HasMet, bool IsReached)?> AskOfAsync(string at, string third, CancellationToken cancellation)
    {
        if (!Post.IsUp(at)) return null;
        try
        {
            var question = new GroupFrame { Kind = GroupFrameKind.HasMet };
            var body = MetSites.ToBytes([new(third, Met.GetValueOrDefault(third))]);
            var answer = await Post.AskAsync(at, question, body, Options.ElectionTimeMin * 2, cancellation);
            return answer.Frame.Kind == GroupFrameKind.Reply ? (answer.Frame.A == 1, answer.Frame.B == 1) : null;
        }
        catch (Exception e) when (e is TimeoutException or IOException)
        {
            return null;
        }
    }

    /// <summary>Cancelled when the host closes.</summary>
    public CancellationToken Closing { get; }

    /// <summary>Whether the host closes.</summary>
    public bool IsClosing => Closing.IsCancellationRequested;

    /// <summary>The host closes.</summary>
    public void Close() => _closing.Cancel();

    /// <inheritdoc/>
    public void Dispose() => _closing.Dispose();
}

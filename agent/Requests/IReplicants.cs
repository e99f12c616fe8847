using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;

namespace Cheops.Agent.Requests;

/// <summary>What must be known of replicants before a request is carried out.</summary>
internal interface IReplicants
{
    /// <summary>Tells which requests name one.</summary>
    IReplicantIndex Index { get; }

    /// <summary>Just after a start it may not be known yet which replicant a path names: waits for it, within a bound.</summary>
    /// <param name="service">The service.</param>
    /// <param name="path">The path as it came.</param>
    /// <param name="isRead">Whether the request only reads.</param>
    /// <returns>Null when the request may go on; else why it is not known, for a person.</returns>
    ValueTask<string?> WhyUnknownAsync(string service, ReadOnlyMemory<byte> path, bool isRead);

    /// <summary>Just after a start, waits within a bound until the table has all replicants that it had before.</summary>
    ValueTask RecoveredAsync() => default;

    /// <summary>Why the replicant that a path names is not served, since its group's data cannot be read; else null.</summary>
    string? WhyUnreadable(string service, ReadOnlySpan<byte> path) => null;

    /// <summary>Whether a path names what this site may have created for a group that has not decided on it yet.</summary>
    bool IsUndecided(string service, ReadOnlySpan<byte> path) => false;

    /// <summary>Whether a service here may have a new replica whose path the index lacks; false is certain. It never blocks.</summary>
    bool AreBeingCreated => false;

    /// <summary>Waits, for a moment at most, until the index knows whether a path is that of such a replica.</summary>
    /// <param name="service">The write's service.</param>
    /// <param name="path">Its path.</param>
    /// <param name="byName">Whether it also waits for a create of its name. A write with a scope is ordered behind that anyhow.</param>
    Task AwaitCreatedAsync(string service, byte[] path, bool byName) => Task.CompletedTask;

    /// <summary>Whether all is known that was known before the start: asked first, since it costs nothing.</summary>
    bool AreKnown { get; }

    /// <summary>What requests pass first at an agent that has started without data; null at any other.</summary>
    StartHold? Hold => null;

    /// <summary>Warns while other sites have replicants of this one from before its removal, and this one has no record of them.</summary>
    StandingWarning? LeftOut => null;

    /// <summary>How far each replica is, for <c>Cheops-Replicas</c>; empty when that is not known.</summary>
    string Describe(Replicant replicant);

    /// <summary>The sites that have refused to create their replica, as further words after those of <see cref="Describe"/>.</summary>
    string DescribeRefusals(Replicant replicant) => "";

    /// <summary>The names of the fields that this site's replica keeps for itself.</summary>
    string[] OwnFieldsOf(Replicant replicant) => [];

    /// <summary>Whether no change of any replicant is unfinished.</summary>
    bool IsQuiet => true;

    /// <summary>The replicant whose replica this site has deleted of late, as it was then; null for none.</summary>
    Replicant? FindDeleted(string service, ReadOnlySpan<byte> path) => null;

    /// <summary>The other sites of such a replicant that had no replica. A resource of that name there outlives it.</summary>
    string[] SitesOutliving(string service, ReadOnlySpan<byte> path) => [];

    /// <summary>Notes that a user was shown the state of all sites. The user is null where nobody has established the name.</summary>
    void NoteShown(Replicant replicant, string? user, ShownAggregate shown)
    {
    }

    /// <summary>What a response about a replicant is to warn of.</summary>
    IEnumerable<string> WarningsOf(Replicant replicant) => [];

    /// <summary>The warning that replicas are known to be missing or different; null for none.</summary>
    string? FindingOn(Replicant replicant) => null;
}

/// <summary>What both kinds of requests do with replicants.</summary>
internal static class ReplicantsOfRequests
{
    /// <summary>Just after a start it may not be known which replicant is named: then nothing is changed at this site alone.</summary>
    /// <returns>False when the request was answered, since it is not known.</returns>
    public static async ValueTask<bool> IsKnownAsync(this IReplicants replicants, Exchange exchange, string service)
    {
        if (replicants.AreKnown || !replicants.Index.MayName(service, exchange.ResourcePath)) return true;
        if (replicants.WhyUnreadable(service, exchange.ResourcePath) is { } unreadable)
        {
            await exchange.RespondAsync(RequestProblems.GroupUnreadable(unreadable));
            return false;
        }

        if (await replicants.WhyUnknownAsync(service, exchange.ResourcePath.ToArray(), RequestPlanner.IsRead(exchange.Request))
            is not { } why)
            return true;
        await exchange.RespondAsync(RequestProblems.NotKnownYet(why));
        return false;
    }

    /// <summary>Tells the client of a read how far the replicas are.</summary>
    public static void Tell(this IReplicants replicants, Exchange exchange, Replicant replicant)
    {
        if (replicants.Describe(replicant) is { Length: > 0 } replicas) exchange.ForAdmitted.Add("Cheops-Replicas"u8, replicas);
        foreach (var warning in replicants.WarningsOf(replicant))
            exchange.ForAdmitted.Add("Warning"u8, WarningHeader.Unattributed(warning));
    }
}

/// <summary>Those of an agent that does not replicate.</summary>
internal sealed class NoReplicants : IReplicants
{
    public IReplicantIndex Index => EmptyReplicantIndex.Instance;

    public bool AreKnown => true;

    public ValueTask<string?> WhyUnknownAsync(string service, ReadOnlyMemory<byte> path, bool isRead) => default;

    public string Describe(Replicant replicant) => "";
}

/// <summary>What a read of several sites has shown of one resource.</summary>
/// <param name="Own">The representation of one site.</param>
/// <param name="Combined">What the user got.</param>
/// <param name="IsHeld">Whether other sites have set it back in any field.</param>
/// <param name="HasFailed">Whether it shows a failure.</param>
internal readonly record struct ShownAggregate(ReadOnlyMemory<byte> Own, ReadOnlyMemory<byte> Combined, bool IsHeld, bool HasFailed);

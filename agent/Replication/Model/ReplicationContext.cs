using System.Collections.Immutable;
using Cheops.Agent.Applications;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Progress;
using Cheops.Agent.Support;
using Cheops.Agent.Tracing;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Transport;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store;
using Cheops.Store.Log;

namespace Cheops.Agent.Replication.Model;

/// <summary>The surroundings that every part of replication at one site shares.</summary>
internal sealed class ReplicationContext
{
    private DocumentBudget? _documents;

    public ReplicationContext() => Unreadable = new(Events);

    /// <summary>This site's name.</summary>
    public required string Site { get; init; }

    public required ProfileSet Profiles { get; init; }

    public required IMesh Mesh { get; init; }

    /// <summary>Enforces the time bounds of calls to other agents.</summary>
    public required Deadlines Deadlines { get; init; }

    /// <summary>Calls other sites' agents.</summary>
    public AgentClient Agents => field ??= new(Mesh, Deadlines);

    public required TimeProvider Time { get; init; }

    /// <summary>Makes and compares the identities of this site's replicas.</summary>
    public required IdentityDigests Digests { get; init; }

    /// <summary>Null while tracing is off.</summary>
    public Tracer? Tracer { get; init; }

    public ReplicationEvents Events { get; } = new();

    public UnreadableGroups Unreadable { get; }

    /// <summary>The agent's budget for parsed documents.</summary>
    public DocumentBudget Documents => LazyInitializer.EnsureInitialized(ref _documents, () => new DocumentBudget(Time));

    public UnauthorizedOperations Unauthorized => LazyInitializer.EnsureInitialized(ref field, () => new(Time));

    public RefusedUsers RefusedUsers => LazyInitializer.EnsureInitialized(ref field, () => new(this));

    public Transfers Transfers { get; init; } = new();

    public IDiskHealth Disk { get; init; } = IDiskHealth.Unwatched;

    /// <summary>Cancelled when the agent shuts down.</summary>
    public CancellationToken Closing { get; init; }

    /// <summary>Decodes an operation that enters this site's work: from a client, a log, a record or another agent.</summary>
    public DecodedOperation Decode(Operation operation) => new(operation, Profiles);

    public ServiceProfile ProfileOf(ReplicantKey key) => Profiles.For(key.Service);

    /// <summary>The rules of the application that an operation is for.</summary>
    public ApplicationRules RulesOf(Operation operation) => ProfileOf(operation.Replicant).Rules;

    /// <summary>The profile of a kind of resource; null when the service's profile does not name that kind (any more).</summary>
    public ResourceProfile? ResourceOf(ReplicantKey key, string resource) => ProfileOf(key).Resources.GetValueOrDefault(resource);

    /// <inheritdoc cref="ResourceOf(ReplicantKey, string)"/>
    public ResourceProfile? ResourceOf(Operation operation) => ResourceOf(operation.Replicant, operation.Resource);

    /// <inheritdoc cref="ResourceOf(ReplicantKey, string)"/>
    public ResourceProfile? ResourceOf(ReplicantRecord record) => ResourceOf(record.Key, record.Resource);

    /// <summary>Advice to copy a resource; for a kind that is never copied, the profile's reason in its place.</summary>
    public string AdviseCopy(ReplicantKey key, string resource, string advice) =>
        ResourceOf(key, resource)?.WhyNeverCopied is { Length: > 0 } reason ? $"it cannot be copied: {reason}" : advice;

    /// <summary>The path at which a replicant is created; null when the item's path lacks a variable of it.</summary>
    public string? CollectionOf(ReplicantKey key) => ResourcePaths.CollectionOf(ProfileOf(key).Paths, key.Collection);

    /// <summary>Refuses a command for sites that do not allow each other to write. Those that have left the mesh do not count.</summary>
    /// <exception cref="GroupException">One of them does not allow another.</exception>
    public void RequireTogether(string service, ImmutableArray<string> sites)
    {
        if (Mesh.WhyNotTogether(service, sites.RemoveAll(name => !Mesh.Sites.Any(site => site.Name == name))) is { } reason)
            throw new GroupException(GroupError.NotAllowed, reason);
    }

    /// <summary>Whether an operation has waited for this site, as far as two sites' clocks show that.</summary>
    public bool IsOfBacklog(OperationView operation) =>
        Time.GetUtcNow().ToUnixTimeMilliseconds() - operation.AtUnixMs > Bounds.FollowFreshMs;

    /// <summary>Whether an operation's resource is of a kind that may run to an end, such as a job.</summary>
    public bool IsOfRun(OperationView operation) => ResourceOf(operation.Key, operation.Resource) is { Runs: true };

    /// <summary>Opens an incident for an exception in a change that a service may have executed.</summary>
    /// <remarks>
    /// A lost response, a time-out and a site that is away are none: each protocol resolves those, or shows the change as in doubt. The
    /// message of an unforeseen exception may have a service's text, so only its type is told.
    /// </remarks>
    public void NoteInterrupted(ReplicantKey key, OperationId operation, Exception error)
    {
        var told = error switch
        {
            GroupException { SurelyNotCommitted: false, Error: GroupError.TooLarge } => error.Message,
            GroupException { SurelyNotCommitted: false, InnerException: OperationLogException } => error.Message,
            IOException or OperationCanceledException or TimeoutException => null,
            _ => error.GetType().Name,
        };
        if (told is not null && !Closing.IsCancellationRequested) Events.Publish(new ChangeInterrupted(key, operation, told));
    }

    public DeadlineScope DeadlineIn(int ms, CancellationToken cancellation = default) => new(ms, Time, cancellation);

    /// <summary>A queue for background work. An exception that no attempt expects is published, so that it shows in the log.</summary>
    public WorkQueue<TKey> NewQueue<TKey>(
        Func<TKey, Task<WorkResult>> attempt, Backoff backoff = default, bool isConcurrent = false, Action<TKey, Exception>? onError = null)
        where TKey : notnull => new(attempt, backoff, Time)
        {
            IsConcurrent = isConcurrent,
            OnError = onError ?? (static (_, _) => { }),
            OnBug = bug => Events.Publish(new HousekeepingFailed(Quotes.TraceOf(bug))),
        };
}

using System.Collections.Immutable;
using Cheops.Agent.Fleets.State;

namespace Cheops.Agent.Fleets;

/// <summary>How a step at this site's service has ended.</summary>
internal enum StepState
{
    Done,

    /// <summary>The service does not respond, or is not finished. The step is repeated.</summary>
    Waiting,

    /// <summary>The service has refused or given up; or, of a comparison, the resource differs.</summary>
    Failed,

    /// <summary>The resource does not exist.</summary>
    Missing,

    /// <summary>A container exists, and is used as it is.</summary>
    Shared,
}

/// <summary>The result of a step, with its reason for a person.</summary>
internal readonly record struct StepResult(StepState State, string Detail = "")
{
    public static StepResult Done => new(StepState.Done);

    /// <summary>The new <see cref="Holding.Local"/>. A shared container has it only if the step has made it.</summary>
    public ReadOnlyMemory<byte> Local { get; init; }

    /// <summary>Of a create that waits: whether it is executed, so that <see cref="IFleetResources.FindAsync"/> goes on.</summary>
    public bool IsSent { get; init; }

    /// <summary>Of a refused write: whether another resource may still have a unique value that it needs, such as a name.</summary>
    public bool MayClash { get; init; }

    /// <summary>Of a refused write: whether the service has responded with 403.</summary>
    public bool IsForbidden { get; init; }

    /// <summary>Of a pass with a refusal: whether another step waits.</summary>
    public bool GoesOn { get; init; }

    /// <summary>Of a change or a comparison that has read the replica: the fields that are this site's own.</summary>
    public ImmutableArray<OwnPlace>? Own { get; init; }

    /// <summary>Whether the next attempt may get further without anybody's help.</summary>
    public bool IsPending => State == StepState.Waiting || GoesOn;
}

/// <summary>What a read shows of a resource that was rolled out.</summary>
/// <param name="State">It has failed when it is short of instances, and waits when it cannot be read.</param>
/// <param name="Instances">How many of them are available; null for a resource that is no workload.</param>
/// <param name="Detail">What is wrong.</param>
internal readonly record struct Availability(StepState State, long? Instances = null, string Detail = "");

/// <summary>
/// This site's services, as fleets use them. No method waits for a roll-out, and none throws for a failure of the service.
/// </summary>
internal interface IFleetResources
{
    /// <summary>Creates a resource, or adopts an equal one. It is repeated with the same holding until it no longer waits.</summary>
    /// <param name="head">The fleet.</param>
    /// <param name="begun">What <see cref="FollowSteps.Begin"/> has made.</param>
    /// <param name="content">The content.</param>
    /// <param name="overwrites">Whether a person lets it take over a resource of the site's own that differs.</param>
    Task<StepResult> CreateAsync(Head head, Holding begun, ReadOnlyMemory<byte> content, bool overwrites);

    /// <summary>Finds what a create has made that may have been sent, and sends nothing.</summary>
    Task<StepResult> FindAsync(Head head, Holding begun, ReadOnlyMemory<byte> content);

    /// <summary>Brings a resource to a content.</summary>
    /// <param name="head">The fleet.</param>
    /// <param name="held">The resource.</param>
    /// <param name="content">The content.</param>
    /// <param name="overwrites">Whether a person has asked for it.</param>
    Task<StepResult> ChangeAsync(Head head, Holding held, ReadOnlyMemory<byte> content, bool overwrites);

    /// <summary>Compares a resource with a content.</summary>
    Task<StepResult> CompareAsync(Head head, Holding held, ReadOnlyMemory<byte> content);

    /// <summary>Asks whether a client may have changed a resource here. Such clients wait until the result is disposed of.</summary>
    /// <param name="held">The resource.</param>
    /// <param name="cause">Those clients' requests since the resource's last clean check; empty for none.</param>
    IDisposable? BeginRepair(Holding held, out string cause);

    /// <summary>Compares also the fields that followers leave alone, since no write has named them.</summary>
    Task<StepResult> CompareWholeAsync(Head head, Holding held, ReadOnlyMemory<byte> content);

    /// <summary>Whether a resource is rolled out, or its run has succeeded.</summary>
    Task<StepResult> ObserveAsync(Head head, Holding held);

    /// <summary>Whether a resource that was rolled out still works.</summary>
    Task<Availability> ReadAvailabilityAsync(Head head, Holding held);

    /// <summary>Deletes a resource. It is done when the resource is gone.</summary>
    Task<StepResult> DeleteAsync(Head head, Holding held);

    /// <summary>Finds out what has become of a client's write at the author, and records that.</summary>
    Task<StepResult> SettleAsync(Author author, ReadOnlyMemory<byte> intent);

    /// <summary>Makes a resource's path the fleet's, so that no other request changes it. False when something else has the path.</summary>
    bool Claim(Head head, Holding held);

    /// <summary>Says at a start that the service may still execute a change of a resource from the agent's earlier run.</summary>
    void NoteInterrupted(Holding held);

    /// <summary>Makes the path the site's own again.</summary>
    void Release(Head head, Holding held);
}

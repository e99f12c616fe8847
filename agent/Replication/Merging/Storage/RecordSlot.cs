using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Storage;

/// <summary>A client's request that may have been sent, and whose effect is not recorded yet.</summary>
/// <param name="Request">The request.</param>
/// <param name="Before">The replica as it was read before; null when that is no document.</param>
/// <param name="Status">The status by which the service has accepted it; 0 while that is not known.</param>
internal sealed record Intent(Operation Request, JsonNode? Before, int Status = 0)
{
    public Operation Request { get; } = Request.AsRecorded();
}

/// <summary>A record with all that concerns this site alone. The group's lock guards it.</summary>
internal sealed class RecordSlot
{
    public RecordSlot(ReplicantKey key, Action<RecordSlot, Fact?, Fact?> onChange) =>
        Record = new MergeRecord(key, (former, now) => onChange(this, former, now));

    public MergeRecord Record { get; }

    public ReplicantKey Key => Record.Key;

    /// <summary>Stored. Nothing else changes the replica until its effect is recorded.</summary>
    public Intent? Intent { get; set; }

    /// <summary>Stored. A create that may have been sent here. It is kept since a deletion may take it out of the record.</summary>
    public Change? Begun { get; set; }

    /// <summary>The unfinished changes that may have been sent. Another may come before them, and end the worker by a doubt.</summary>
    public ImmutableHashSet<Dot> Sent { get; set; } = [];

    /// <summary>The name of the key that locks its frames; 0 while it has none.</summary>
    public UInt128 KeyName { get; set; }

    /// <summary>Whether that key opens more than its present state.</summary>
    public bool HasHistory { get; set; }

    /// <summary>Whether a worker is taking its steps.</summary>
    public bool IsWorking { get; set; }

    /// <summary>Why the worker's step waits; null while nothing is wrong.</summary>
    public string? Waiting { get; set; }

    /// <summary>Whether that step has failed, and does not just wait for another replicant's.</summary>
    public bool IsStalled { get; set; }

    /// <summary>Whether the service has refused the site's own read.</summary>
    public bool LacksReader { get; set; }

    /// <summary>Wakes those who wait for the slot to change; null while nobody does.</summary>
    public TaskCompletionSource? Watchers { get; set; }

    public bool IsEmpty => Record.IsEmpty && Intent is null && Begun is null && !IsWorking;

    public Task Changed => (Watchers ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

    public void Wake()
    {
        Watchers?.SetResult();
        Watchers = null;
    }
}

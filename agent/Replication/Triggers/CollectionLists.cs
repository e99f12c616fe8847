using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;

namespace Cheops.Agent.Replication.Triggers;

/// <summary>What a list has shown.</summary>
internal sealed class ListResult
{
    /// <summary>Whether it was read to its end.</summary>
    public bool IsWhole { get; set; }

    public bool IsUnreachable { get; set; }

    /// <summary>The version after which a watch continues it; null for none.</summary>
    public long? Version { get; set; }

    /// <summary>The replicas in it.</summary>
    public int Replicas { get; set; }

    /// <summary>The replicas that it shows otherwise than the last list, or lacks.</summary>
    public int Changed { get; set; }

    public void Count(Sign? sign)
    {
        Replicas += sign is null ? 0 : 1;
        Changed += sign == Sign.Change ? 1 : 0;
    }
}

/// <summary>Lists collections within the budget, and raises a trigger for each replica that a list shows in a new way.</summary>
internal sealed class CollectionLists(
    ReplicationContext context, ReplicaReader service, ReplicaCollections collections, ReplicaCensus census, PendingTriggers triggers,
    ListedElements elements, MetadataChanges metadata)
{
    /// <summary>A plain list ends after so many elements, and so many more for each replica. Single reads cost less beyond that.</summary>
    private const int ElementsMin = 10_000, ElementsPerReplica = 100;

    private const int MetadataElementsMax = 1_000_000;

    private readonly ListBudget _budget = new(context.Time);

    /// <summary>Makes the periodic list of a collection.</summary>
    public async Task<ListResult> ListAsync(ReplicaCollection collection, ReadAllowance allowance)
    {
        if (collection.Metadata is not null)
            return await ListMetadataAsync(collection.Key, [collection], allowance, isOfWatch: false, context.Closing);
        if (collections.ReaderOf(collection) is not { } reader) return new();

        // A path such as /detail shows more fields, where the kind has it.
        var result = new ListResult();
        foreach (var below in reader.Profile.Lists.Below.Add(""))
        {
            var pages = new ListPages(context, service, reader, Take)
            {
                Next = collection.Key.Path + below,
                MediaType = "application/json",
                ElementsMax = ElementsMin + ((long)ElementsPerReplica * collection.Count),
            };
            await ReadAsync(pages, [collection], result, isOfWatch: false, context.Closing);
            if (pages.Reply.Response is not { Status: 400 or 404 }) break;
        }

        return result;

        ValueTask Take(ReadOnlyMemory<byte> element)
        {
            if (elements.ReplicaOf(collection, reader.ResourceProfile!, element.Span) is not { } record) return default;
            var sign = collection.Shown.Note(collections.IdOf(record)!, elements.Compare(reader, record, element));
            if (allowance.TryTake(sign)) triggers.Raise(record.Key);
            result.Count(sign);
            return default;
        }
    }

    /// <summary>Lists the metadata of some collections, in place of the events that their watch has missed.</summary>
    /// <param name="listed">The collection, or the one across containers that has all members.</param>
    /// <param name="members">Those that have replicas.</param>
    /// <param name="cancellation">Ends the list.</param>
    public Task<ListResult> CatchUpAsync(CollectionKey listed, ReplicaCollection[] members, CancellationToken cancellation) =>
        ListMetadataAsync(listed, members, ReadAllowance.Unlimited(), isOfWatch: true, cancellation);

    private async Task<ListResult> ListMetadataAsync(
        CollectionKey listed, ReplicaCollection[] members, ReadAllowance allowance, bool isOfWatch, CancellationToken cancellation)
    {
        var result = new ListResult();
        if (members[0].Metadata is not { } format || collections.ReaderOf(members[0]) is not { } reader) return result;
        var pages = new ListPages(context, service, reader, TakeAsync)
        {
            Next = format.FirstPageOf(listed.Path),
            MediaType = format.ListMediaType,
            ElementsMax = MetadataElementsMax,
        };
        await ReadAsync(pages, members, result, isOfWatch, cancellation);
        result.Version = result.IsWhole ? format.VersionIn(pages.Frame) : null;
        return result;

        async ValueTask TakeAsync(ReadOnlyMemory<byte> element)
        {
            if (format.StampOf(listed.Path, element) is { } resource
                && collections.Find(listed with { Path = resource.Collection }) is { } collection)
            {
                result.Count(await metadata.TakeAsync(collection, resource, allowance, cancellation));
            }
        }
    }

    private async Task ReadAsync(
        ListPages pages, ReplicaCollection[] members, ListResult result, bool isOfWatch, CancellationToken cancellation)
    {
        var begunUnixMs = context.Time.GetUtcNow().ToUnixTimeMilliseconds();
        var numbers = Array.ConvertAll(members, static one => one.Shown.BeginList());
        do await _budget.RunAsync(members[0].Key.Service, isOfWatch, TakeTurnAsync, cancellation);
        while (result.IsWhole && pages.Next is not null);
        result.IsUnreachable = pages.Reply.Kind == ReplyKind.Unreachable;
        for (var at = 0; result.IsWhole && at < members.Length; at++)
        {
            members[at].ListedUnixMs = begunUnixMs;
            if (members[at].Shown.EndList(numbers[at], members[at].Count, out var vanished)) census.Want();
            result.Changed += vanished;
        }

        // In a list with versions, the token of the next page expires within minutes. So the pause for all pages comes after the last.
        async Task TakeTurnAsync()
        {
            do result.IsWhole = await pages.ReadAsync(cancellation);
            while (result.IsWhole && pages.Next is not null && members[0].Metadata is not null);
        }
    }
}

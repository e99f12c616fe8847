using Cheops.Agent.Fleets.State;
using Cheops.Agent.Support;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Fleets;

/// <summary>Fetches the objects of one fleet's editions from one other site at a time, and serves them.</summary>
internal sealed class EditionTransfer(FleetParts parts, Fleet fleet)
{
    /// <summary>A response ends with the object that takes it past this size.</summary>
    public const int BatchSize = 1024 * 1024;

    public const int ResponseSizeMax = BatchSize + Edition.ContentSizeMax + (64 * 1024);

    private const int AskedMax = 1_024;

    /// <summary>Most sites that one attempt asks.</summary>
    private const int SourcesMax = 4;

    /// <summary>How long a site waits for neighbours that may still get an edition, before it opens a link.</summary>
    private const int NeighbourWaitMs = 60_000;

    private readonly Turns<EditionTransfer> _turns = new();
    private long? _failingSince;
    private int _skipped;

    /// <summary>Why a site does not serve. Agents send each other the numbers.</summary>
    private enum Answer : byte
    {
        Served,
        Never,
        NotYet,
    }

    /// <summary>The neighbour that has told the head, or has served last.</summary>
    public string? Source { get; set; }

    /// <summary>Fetches what this site lacks of an edition. False when no site serves it now.</summary>
    /// <exception cref="IOException">It cannot be stored.</exception>
    public async Task<bool> FetchAsync(ObjectHash root, bool mayOpenLink = false)
    {
        // A take may ask for what is being fetched in the background.
        using var turn = await _turns.TakeAsync(this, parts.Closing);
        if (fleet.Editions.Lacking(root).Count == 0) return true;
        var neighbours = parts.Links.Neighbours.Select(static one => one.Name).Where(fleet.MayHaveContents).ToList();
        var sick = parts.Links.Neighbours.Where(static one => one.IsSick).Select(static one => one.Name).ToHashSet();
        var isAwaited = neighbours.Count(site => !sick.Contains(site)) > SourcesMax;
        foreach (var source in InTurn(neighbours, sick))
        {
            if (await FetchFromAsync(source, root) is var answer && answer == Answer.Served) return true;
            isAwaited |= answer == Answer.NotYet && !sick.Contains(source);
        }

        _skipped += SourcesMax;
        _failingSince ??= parts.Time.GetTimestamp();
        if (parts.Links.Neighbours.Count == 0 || (isAwaited && !mayOpenLink && !parts.HasPassed(_failingSince.Value, NeighbourWaitMs)))
            return false;

        var admins = parts.Trust.Members.Where(site => site != parts.Site && parts.Trust.IsAdmin(site)).Except(neighbours);
        foreach (var admin in admins.OrderBy(site => site != fleet.Head.Author).Take(SourcesMax).ToList())
        {
            if (await FetchFromAsync(admin, root) == Answer.Served) return true;
        }

        return false;
    }

    /// <summary>Responds to <see cref="FleetCall.Objects"/>.</summary>
    public ReadOnlyMemory<byte> Serve(string site, ref EntryReader request)
    {
        // An author has no other way to give its editions out.
        var serves = fleet.MayHaveContents(parts.Site) && (!parts.Links.IsMetered || fleet.Author is not null);
        if (!serves) return new[] { (byte)Answer.Never };

        // The caller's labels may be on their way.
        if (!fleet.MayHaveContents(site)) return new[] { (byte)Answer.NotYet };
        var batch = new EntryWriter();
        for (var left = request.Count(AskedMax); left > 0 && batch.Written.Length < BatchSize; left--)
        {
            if (fleet.Editions.Read(ObjectHash.Read(ref request)) is { } bytes) batch.Bytes(bytes);
        }

        return batch.Written.IsEmpty ? new[] { (byte)Answer.NotYet } : (byte[])[(byte)Answer.Served, .. Packing.Pack(batch.Written.Span)];
    }

    private IEnumerable<string> InTurn(List<string> neighbours, HashSet<string> sick)
    {
        var others = neighbours.Select((_, at) => neighbours[(at + _skipped) % neighbours.Count]);

        // A sick one comes last in each turn, and may be the only one that has the edition.
        return others.OrderBy(site => site != Source).Take(SourcesMax).OrderBy(sick.Contains);
    }

    private async Task<Answer> FetchFromAsync(string source, ObjectHash root)
    {
        while (fleet.Editions.Lacking(root) is [_, ..] lacking)
        {
            var asked = lacking.Take(AskedMax).ToHashSet();
            var request = asked.Aggregate(new EntryWriter().Text(fleet.Name).Small(asked.Count), static (to, hash) => hash.Write(to));
            if (await parts.Links.CallAsync(source, FleetCall.Objects, request.Written) is not { IsEmpty: false } response)
                return Answer.NotYet;
            if (response.Span[0] != (byte)Answer.Served) return (Answer)response.Span[0];
            if (!Store(Packing.Unpack(response.Span[1..], ResponseSizeMax) ?? default, asked)) return Answer.Never;
        }

        (Source, _failingSince, _skipped) = (source, null, 0);
        return Answer.Served;
    }

    // False when nothing of it was asked for.
    private bool Store(ReadOnlyMemory<byte> batch, HashSet<ObjectHash> asked)
    {
        var reader = new EntryReader(batch);
        var before = asked.Count;
        while (!reader.Failed && !reader.IsWhole)
        {
            parts.Closing.ThrowIfCancellationRequested();
            var bytes = reader.Bytes(Edition.ContentSizeMax).Span;
            if (asked.Remove(ObjectHash.Of(bytes))) fleet.Editions.Put(bytes);
        }

        return asked.Count < before;
    }
}

using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Fleets;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Translation.Json;

namespace Cheops.Tests.Unit.Fleets;

/// <summary>A site's service as one run of its agent uses it. A content is the resource itself.</summary>
internal sealed class WorldService(FleetWorld world, WorldSite site, CancellationToken closing) : IFleetResources, IFleetContents
{
    /// <summary>The address of a resource that holds data.</summary>
    public const string Claim = "/claim";

    private static readonly StepResult Made = StepResult.Done with { Local = "made"u8.ToArray() };

    /// <summary>A content that only the author's service accepts.</summary>
    public static bool IsBad(ReadOnlySpan<byte> content) => content.StartsWith("bad"u8);

    /// <summary>A client's write at the author; without a content, a deletion.</summary>
    public async Task WriteAsync(string address, byte[]? content)
    {
        var fleet = site.Fleet!;
        using var turn = await fleet.TakeTurnAsync();
        if (fleet.Author is not { } author) return;
        await author.IntendAsync(Encoding.UTF8.GetBytes(address), addedEntries: 1);
        await PassAsync();
        if (content is null) site.Things.Remove(address);
        else site.Things[address] = content;
        await PassAsync();
        Record(author, address, isAcknowledged: true);
        author.NoteSettled();
    }

    public async Task<StepResult> CreateAsync(Head head, Holding begun, ReadOnlyMemory<byte> content, bool overwrites)
    {
        await PassAsync();
        var isTaken = site.Things.TryGetValue(begun.Entry.Address, out var own) && !content.Span.SequenceEqual(own);
        return isTaken && !overwrites ? new(StepState.Failed, "it has its own") : await PutAsync(head, begun, content);
    }

    public async Task<StepResult> FindAsync(Head head, Holding begun, ReadOnlyMemory<byte> content) =>
        (await CompareAsync(head, begun, content)).State == StepState.Done ? Made : new(StepState.Missing);

    public async Task<StepResult> ChangeAsync(Head head, Holding held, ReadOnlyMemory<byte> content, bool overwrites) =>
        await CompareAsync(head, held, content) is { State: not StepState.Failed } same ? same : await PutAsync(head, held, content);

    public async Task<StepResult> CompareAsync(Head head, Holding held, ReadOnlyMemory<byte> content)
    {
        await PassAsync();
        return !site.Things.TryGetValue(held.Entry.Address, out var now) ? new(StepState.Missing)
            : content.Span.SequenceEqual(now) ? StepResult.Done
            : new(StepState.Failed, "differs");
    }

    public IDisposable? BeginRepair(Holding held, out string cause)
    {
        cause = site.BroadWrite;
        return null;
    }

    public Task<StepResult> CompareWholeAsync(Head head, Holding held, ReadOnlyMemory<byte> content) =>
        CompareAsync(head, held, content);

    public Task<StepResult> ObserveAsync(Head head, Holding held) => Task.FromResult(StepResult.Done);

    public Task<Availability> ReadAvailabilityAsync(Head head, Holding held) => Task.FromResult(new Availability(StepState.Done));

    public bool HasService(string service) => true;

    public string AddressOf(string service, string path) => path;

    public (string Encoded, string Text)? Base64MembersOf(string service, string address) => null;

    public ContentFacts? FactsOf(ReadOnlyMemory<byte> content) => new(JsonTree.TryParse(content.Span) as JsonObject);

    public bool HaveSameValues(ReadOnlyMemory<byte> one, ReadOnlyMemory<byte> other) => one.Span.SequenceEqual(other.Span);

    public byte[]? With(ReadOnlyMemory<byte> content, List<SiteValue> edits)
    {
        var document = FactsOf(content)!.Document!;
        SiteValues.Apply(edits, document);
        return JsonTree.BytesOf(document);
    }

    public async Task<StepResult> DeleteAsync(Head head, Holding held)
    {
        await PassAsync();
        var isDeleted = site.IsRepaired || world.Writes.Exists(write => write.IsDeletion && write.Entry.Id == held.Id);
        world.Require(isDeleted && held.Entry.Address != Claim, $"{site.Name} deletes only what it may, and not {held.Entry.Address}");
        site.Things.Remove(held.Entry.Address);
        await PassAsync();
        return StepResult.Done;
    }

    public async Task<StepResult> SettleAsync(Author author, ReadOnlyMemory<byte> intent)
    {
        await PassAsync();
        Record(author, Encoding.UTF8.GetString(intent.Span), isAcknowledged: false);
        return StepResult.Done;
    }

    bool IFleetResources.Claim(Head head, Holding held) => true;

    public void NoteInterrupted(Holding held)
    {
    }

    public void Release(Head head, Holding held)
    {
    }

    private async Task<StepResult> PutAsync(Head head, Holding held, ReadOnlyMemory<byte> content)
    {
        if (IsBad(content.Span) && head.Author != site.Name) return new(StepState.Failed, "it is refused");
        site.Things[held.Entry.Address] = content.ToArray();
        await PassAsync();
        return Made;
    }

    private void Record(Author author, string address, bool isAcknowledged)
    {
        var (before, place, content) = (author.Draft.Find(address), author.Draft.Place, site.Things.GetValueOrDefault(address));
        var marks = address == Claim ? EntryMarks.Lasting : EntryMarks.None;
        if (content is null) author.Delete(address);
        else author.Write(new(DraftChangeKind.Update, new(address, author.Fleet.Editions.Put(content), marks)), Made.Local);
        if (author.Draft.Place == place) return;
        var entry = author.Draft.Find(address) ?? before!;
        world.Writes.Add(new(site, site.Disk, entry, content is null, author.Snapshot().Ancestry) { IsAcknowledged = isAcknowledged });
    }

    private async Task PassAsync()
    {
        await world.PassAsync();
        closing.ThrowIfCancellationRequested();
    }
}

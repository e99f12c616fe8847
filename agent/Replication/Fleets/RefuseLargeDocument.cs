using System.IO.Compression;
using System.Text.Json.Nodes;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>Refuses a write whose body, decoded, is larger than a fleet's document, and a patch that makes its resource so large.</summary>
internal sealed class RefuseLargeDocument(ReplicationContext context, FleetRecords records) : IWriteStep
{
    public bool KeepsDocuments => true;

    public bool AppliesTo(WriteContext write) =>
        write.Operation is { HasBody: true, Kind: not OperationKind.Delete } && FleetRouting.NamedBy(write) is not null;

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var operation = write.Operation;
        if (operation.BodySize > Edition.DocumentSizeMax) return FleetProblems.TooLarge($"the body has {operation.BodySize} bytes");
        var coding = operation.Header("Content-Encoding");
        if (coding.Length == 0 && operation.Method != "PATCH") return null;

        var body = Decode(coding, await BodyOfAsync(write));
        if (body.Length > Edition.DocumentSizeMax) return FleetProblems.TooLarge("the body is too large once it is decompressed");
        return operation.Method == "PATCH" && await GrownSizeAsync(write, body) is var size and > Edition.DocumentSizeMax
            ? FleetProblems.TooLarge($"after the patch, {operation.Replicant.DisplayPath()} would have {size} bytes")
            : null;
    }

    // Empty for a body that only the service can judge.
    private static ReadOnlyMemory<byte> Decode(string coding, ReadOnlyMemory<byte> body)
    {
        if (coding is "" or "identity") return body;
        using var encoded = new MemoryStream(body.ToArray());
        using Stream decoder = GzipBody.IsGzip(coding) ? new GZipStream(encoded, CompressionMode.Decompress)
            : coding.Equals("deflate", StringComparison.OrdinalIgnoreCase) ? new ZLibStream(encoded, CompressionMode.Decompress)
            : coding.Equals("br", StringComparison.OrdinalIgnoreCase) ? new BrotliStream(encoded, CompressionMode.Decompress)
            : Stream.Null;
        var decoded = new byte[Edition.DocumentSizeMax + 1];
        try
        {
            return decoded.AsMemory(0, decoder.ReadAtLeast(decoded, decoded.Length, throwOnEndOfStream: false));
        }
        catch (Exception e) when (e is InvalidDataException or InvalidOperationException or IOException)
        {
            return default;
        }
    }

    private async Task<ReadOnlyMemory<byte>> BodyOfAsync(WriteContext write)
    {
        var operation = write.Operation;
        if (operation.BodyHash.IsEmpty) return operation.Body;
        await using var stored = new ContentBody(await write.Lease.OpenAsync(operation.BodyHash, operation.BodySize, context.Closing));
        return await stored.ReadAllAsync(Edition.DocumentSizeMax);
    }

    // The least that a patch leaves; 0 unless that is more than before. Only a merge patch surely keeps what is below its members.
    private async Task<int> GrownSizeAsync(WriteContext write, ReadOnlyMemory<byte> body)
    {
        var operation = write.Operation;
        if (records.Site.Find(FleetRouting.NamedBy(write)!.Name) is not { } fleet
            || fleet.Holdings.At(records.AddressOf(operation.Replicant)) is not { } held
            || FleetContent.Decode(fleet.Editions.Read(held.Entry.Content))?.Repair.Body is not { } stored
            || stored.Length + body.Length <= Edition.DocumentSizeMax) return 0;

        await DocumentShare.CoverAsync((byte[])[.. stored.Span, .. body.Span]);
        if (ResourceContent.Decode(stored.Span) is not { IsJson: true, Item: var item }) return 0;
        if (JsonTree.TryParse(body.Span) is not JsonObject patch) return 0;
        var before = SizeOf(item);
        if (operation.MediaType() != MergePatch.MediaType)
        {
            foreach (var (name, _) in patch) item.Remove(name);
        }

        return SizeOf(MergePatch.Apply(item, patch)) is var after && after > before ? after : 0;

        static int SizeOf(JsonObject document) => JsonEscapes.Shorten(JsonTree.BytesOf(document)).Length;
    }
}

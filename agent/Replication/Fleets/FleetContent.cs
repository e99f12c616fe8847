using System.Text.Json.Nodes;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>What an edition has of one resource: what a copy and a repair send.</summary>
/// <param name="Actor">The last of its <see cref="Writers"/>, and the only one that earlier agents know.</param>
/// <param name="Create">The create of a copy, without a user.</param>
/// <param name="Repair">The repair, likewise.</param>
/// <param name="Pins">The <see cref="PinnedFields"/>; empty for none.</param>
internal sealed record FleetContent(Actor Actor, Operation Create, Operation Repair, ReadOnlyMemory<byte> Pins)
{
    private const byte Plain = 1, Packed = 2;
    private const int UnpackedSizeMax = 2 * Edition.ContentSizeMax;

    /// <summary>Null when no follower could read it. Compression lets a large document count once, however often it is there.</summary>
    /// <param name="isSecret">Whether it is compressed by itself, so that the size of a transfer says nothing of it.</param>
    public byte[]? Encode(bool isSecret)
    {
        var bytes = Write(Write(Actor.Write(new EntryWriter()), Create), Repair).Bytes(Pins.Span).Written.Span;
        if (bytes.Length > UnpackedSizeMax || Pins.Length > Edition.ContentSizeMax) return null;
        byte[] encoded = isSecret || bytes.Length >= Edition.ContentSizeMax ? [Packed, .. Packing.Pack(bytes)] : [Plain, .. bytes];
        return encoded.Length <= Edition.ContentSizeMax ? encoded : null;
    }

    /// <summary>The same with an edit of the document that is created, and of the one that is repaired.</summary>
    /// <param name="edit">Changes a document, and returns whether it has.</param>
    public FleetContent Edited(Func<JsonObject, bool> edit) => this with
    {
        Create = JsonTree.TryParse(Create.Body.Span) is JsonObject body && edit(body) ? Create.WithBody(JsonTree.BytesOf(body)) : Create,
        Repair = ResourceContent.Decode(Repair.Body.Span) is { IsJson: true } read && edit(read.Item)
            ? Repair.WithBody(read.Encode())
            : Repair,
    };

    /// <summary>Null when it is malformed, or of a later version.</summary>
    public static FleetContent? Decode(ReadOnlyMemory<byte> encoded)
    {
        var reader = new EntryReader(encoded.Span switch
        {
            [Plain, ..] => encoded[1..],
            [Packed, .. var packed] => Packing.Unpack(packed, UnpackedSizeMax) ?? default,
            _ => default,
        });
        var content = new FleetContent(Actor.Read(ref reader), Read(ref reader), Read(ref reader), reader.Bytes(Edition.ContentSizeMax));
        return reader.IsWhole && content.Create.Kind == OperationKind.Create && content.Repair.Method == "GET" ? content : null;
    }

    /// <summary>Writes a request without its id, its user and its time. Its body may be larger than an entry's.</summary>
    public static EntryWriter Write(EntryWriter writer, Operation request) =>
        request.Replicant.Write(writer).Byte((byte)request.Kind).Byte((byte)request.RetrySafety).Text(request.Resource).Text(request.Method)
            .Text(request.Target).Bytes(request.Headers.Span).Bytes(request.Body.Span);

    public static Operation Read(ref EntryReader reader)
    {
        var request = new Operation
        {
            Id = default,
            Origin = "",
            Replicant = ReplicantKey.Read(ref reader),
            Kind = (OperationKind)reader.Byte(),
            RetrySafety = (RetrySafety)reader.Byte(),
            Resource = reader.Text(Bounds.TargetSizeMax),
            Method = reader.Text(32),
            Target = reader.Text(Bounds.TargetSizeMax),
            Headers = reader.Bytes(Bounds.HeadSizeMax),
            Body = reader.Bytes(UnpackedSizeMax),
        };
        return request with { HasBody = !request.Body.IsEmpty, BodySize = request.Body.Length };
    }
}

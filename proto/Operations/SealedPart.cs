using System.Collections.Immutable;

namespace Cheops.Proto.Operations;

/// <summary>What an entry has of one operation's request or response that only the executing sites may read.</summary>
/// <param name="Id">The operation.</param>
/// <param name="IsResponse">Whether it is of a response. Otherwise it is the request's query, headers, body and credentials.</param>
/// <param name="Keys">The content's key, wrapped for each executing site; empty once the site that has stored it has dropped them.</param>
/// <param name="Content">The cipher text.</param>
public sealed record SealedPart(OperationId Id, bool IsResponse, ReadOnlyMemory<byte> Keys, ReadOnlyMemory<byte> Content)
{
    /// <summary>Most bytes of <see cref="Keys"/>.</summary>
    public const int KeysSizeMax = 4 * 1024;

    /// <summary>The copies of a move, and one response.</summary>
    private const int CountMax = Bounds.MoveCopiesMax + 1;

    /// <summary>An entry with other keys, without decoding more of it. The same bytes where it has none, or is malformed.</summary>
    public static ReadOnlyMemory<byte> ReplaceKeys(
        ReadOnlyMemory<byte> entry, Func<OperationId, ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> replace)
    {
        var reader = new EntryReader(entry);
        var (version, tag) = (reader.Byte(), reader.Byte());
        if (version is < GroupEntry.Sealing or > GroupEntry.Newest) return entry;
        var parts = Read(ref reader);
        if (reader.Failed || parts.IsEmpty) return entry;

        var writer = new EntryWriter(entry.Length + (32 * parts.Length)).Byte(version).Byte(tag);
        Write(writer, [.. parts.Select(part => part.Keys.IsEmpty ? part : part with { Keys = replace(part.Id, part.Keys) })]);
        return writer.Append(reader.Rest.Span).Written;
    }

    /// <summary>A request without what <see cref="ContentOf(Operation)"/> has.</summary>
    /// <param name="request">The request.</param>
    /// <param name="headers">The header lines that every member needs for the group's state.</param>
    public static Operation Outline(Operation request, ReadOnlyMemory<byte> headers) => request.AsRecorded() with
    {
        Target = request.Target[..QueryStart(request)],
        Headers = headers,
        Body = default,
        Credentials = [],
        IsSealed = true,
    };

    /// <summary>The clear text of a request's part.</summary>
    public static ReadOnlyMemory<byte> ContentOf(Operation request)
    {
        var writer = new EntryWriter(64 + (256 * request.Credentials.Length) + request.Headers.Length + request.Body.Length)
            .Text(request.Target[QueryStart(request)..]);
        request.WriteCredentials(writer.Bytes(request.Headers.Span).Bytes(request.Body.Span));
        return writer.Written;
    }

    /// <summary>The whole request; null when the clear text is malformed or breaks a bound.</summary>
    public static Operation? Complete(Operation outline, ReadOnlyMemory<byte> content)
    {
        var reader = new EntryReader(content);
        var request = outline with
        {
            Target = outline.Target + reader.Text(Bounds.TargetSizeMax - outline.Target.Length),
            Headers = reader.Bytes(Bounds.HeadSizeMax),
            Body = reader.Bytes(Bounds.BodyMemorySizeMax),
            Credentials = Operation.ReadCredentials(ref reader),
            IsSealed = false,
        };
        return reader.IsWhole && request.IsValid ? request : null;
    }

    /// <summary>The clear text of a response's part.</summary>
    public static ReadOnlyMemory<byte> ContentOf(ServiceResult response)
    {
        var writer = new EntryWriter(96)
            .Text(response.Excerpt).Byte(response.Effect is null ? (byte)0 : (byte)1).Bytes(response.Effect.GetValueOrDefault().Span);
        return (response.Generated.Length > 0 ? writer.Text(response.Generated) : writer).Written;
    }

    /// <summary>The whole response; null when the clear text is malformed or breaks a bound.</summary>
    public static ServiceResult? Complete(ServiceResult outline, ReadOnlyMemory<byte> content)
    {
        var reader = new EntryReader(content);
        var (excerpt, hasEffect) = (reader.Text(Bounds.ResponseExcerptSizeMax), reader.Byte() != 0);
        var effect = reader.Bytes(OutcomeEntry.EffectSizeMax);
        var generated = reader.IsWhole ? "" : reader.Text(Bounds.IdentitySizeMax);
        return reader.IsWhole
            ? outline with { Excerpt = excerpt, Effect = hasEffect ? effect : Absent.Bytes, Generated = generated }
            : null;
    }

    internal static void Write(EntryWriter writer, ImmutableArray<SealedPart> parts)
    {
        writer.Byte((byte)parts.Length);
        foreach (var (id, isResponse, keys, content) in parts)
            writer.Id(id).Byte(isResponse ? (byte)1 : (byte)0).Bytes(keys.Span).Bytes(content.Span);
    }

    internal static ImmutableArray<SealedPart> Read(ref EntryReader reader)
    {
        var count = reader.Byte();
        reader.Require(count <= CountMax);
        var parts = ImmutableArray.CreateBuilder<SealedPart>(reader.Failed ? 0 : count);
        while (parts.Count < parts.Capacity)
            parts.Add(new(reader.Id(), reader.Byte() != 0, reader.Bytes(KeysSizeMax), reader.Bytes(Bounds.GroupEntrySizeMax)));
        return parts.MoveToImmutable();
    }

    private static int QueryStart(Operation request) =>
        request.Target.IndexOf('?', StringComparison.Ordinal) is >= 0 and var at ? at : request.Target.Length;
}

using System.Buffers;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;
using Cheops.Store.Bodies;

namespace Cheops.Agent.Replication.Instance.Sending;

/// <summary>Takes in the body of a service's response, of any size, in bounded memory.</summary>
/// <remarks>
/// A body of up to <see cref="Bounds.OperationResponseSizeMax"/> is buffered. Of a larger one the agent keeps a <see cref="JsonOutline"/>,
/// and all of it on disk if a client waits for it.
/// </remarks>
/// <param name="profile">The service's profile, which says where ids stand.</param>
/// <param name="spools">Where the whole of a large body goes; null when nobody needs it.</param>
internal sealed class ResponseCollector(ServiceProfile profile, ResponseSpools? spools) : IAsyncDisposable
{
    private static readonly string[] UsualNames = ["id", "uuid", "uid", "name", "number", "metadata", "status", "message"];

    private ArrayBufferWriter<byte>? _buffered = new();
    private JsonOutline? _outline;
    private BodySpool? _spool;

    public ValueTask TakeAsync(ReadOnlyMemory<byte> piece)
    {
        if (_buffered is null || _buffered.WrittenCount + piece.Length > Bounds.OperationResponseSizeMax) return TakeLargeAsync(piece);
        _buffered.Write(piece.Span);
        return default;
    }

    /// <summary>The response, once all of its body is taken.</summary>
    public async ValueTask<BufferedResponse> CompleteAsync(int status, ReadOnlyMemory<byte> headers)
    {
        if (_buffered is not null) return new(status, headers, _buffered.WrittenMemory);
        (var whole, _spool) = (_spool, null);
        if (whole is not null) await spools!.HoldAsync(whole);
        return new(status, headers, _outline!.Result) { IsOutline = true, Whole = whole };
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _spool?.DisposeAsync() ?? default;

    private async ValueTask TakeLargeAsync(ReadOnlyMemory<byte> piece)
    {
        if (_buffered is { WrittenMemory: var beginning })
        {
            var wanted = profile.Resources.Values.SelectMany(resource => resource.Id?.Segments ?? []).Concat(UsualNames)
                .Select(name => $"\"{name}\"").ToHashSet(StringComparer.Ordinal);
            (_buffered, _outline, _spool) = (null, new JsonOutline(wanted.Contains), spools?.Create());
            await TakeLargeAsync(beginning);
        }

        _outline!.Feed(piece.Span);
        if (_spool is not { } spool) return;
        try
        {
            await spool.AppendAsync(piece, CancellationToken.None);
        }
        catch (BodyStoreException)
        {
            // The request is executed all the same. Its client is told that the response is lost.
            _spool = null;
            await spool.DisposeAsync();
        }
    }
}

using System.Collections.Frozen;
using System.Runtime.CompilerServices;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Http;

namespace Cheops.Agent.Replication.Instance.Sending;

/// <summary>Sends over the connection pools that clients' requests use too.</summary>
internal sealed class PooledReplicaService(string site, FrozenDictionary<string, LocalService> services) : IReplicaService
{
    private static readonly CallLimits Limits = new(Bounds.OperationResponseSizeMax, Bounds.ResponseTimeMaxMs);

    private readonly Passages _passages = new(site, services.Keys);

    /// <inheritdoc/>
    public Task<ServiceReply> SendAsync(InstanceRequest send, CancellationToken cancellation)
    {
        return OverConnectionAsync(
            send, send.TakesOutline ? CollectAsync : connection => connection.AskAsync(WithVia(send), Limits), cancellation);

        async Task<BufferedResponse> CollectAsync(UpstreamConnection connection)
        {
            await using var collector = new ResponseCollector(services[send.Service].Profile, send.Spools);
            await connection.AskAsync(WithVia(send), Limits.TimeMaxMs, collector.TakeAsync);
            return await collector.CompleteAsync(connection.Answer.Status, BufferedResponse.HeadersOf(connection.Answer));
        }
    }

    /// <inheritdoc/>
    public Task<ServiceReply> ReadAsync(InstanceRequest send, Func<ReadOnlyMemory<byte>, ValueTask> take, CancellationToken cancellation)
    {
        return OverConnectionAsync(send, StreamAsync, cancellation);

        async Task<BufferedResponse> StreamAsync(UpstreamConnection connection)
        {
            await connection.AskAsync(WithVia(send), Bounds.BodyStallTimeMaxMs, async piece =>
            {
                if (connection.Answer.Status != 200) return;
                send.Transfer?.BytesTotal = connection.Answer.Framing == BodyFraming.Length ? connection.Answer.ContentLength : 0;
                send.Transfer?.BytesDone += piece.Length;
                await LeaveSocketThread();
                await take(piece);
            });
            return new BufferedResponse(connection.Answer.Status, BufferedResponse.HeadersOf(connection.Answer), default);
        }
    }

    private async Task<ServiceReply> OverConnectionAsync(
        InstanceRequest request, Func<UpstreamConnection, Task<BufferedResponse>> exchange, CancellationToken cancellation)
    {
        if (!services.TryGetValue(request.Service, out var service))
            return new(ReplyKind.Unreachable, null, $"{site} has no instance of {request.Service}");

        UpstreamConnection connection;
        try
        {
            connection = await service.Pool.AcquireAsync(request.AsFrontProxy);
        }
        catch (IOException e)
        {
            await LeaveSocketThread();
            return new(ReplyKind.Unreachable, null, $"{request.Service} at {site}: {e.Message}");
        }

        try
        {
            using var abort = cancellation.UnsafeRegister(static connection => ((UpstreamConnection)connection!).Abort(), connection);
            var response = await exchange(connection);
            service.Pool.Release(connection, request.AsFrontProxy);
            abort.Unregister();
            await DocumentShare.CoverAsync(response.Body);
            return new(ReplyKind.Responded, response, "");
        }
        catch (IOException e)
        {
            _ = connection.CloseAsync();
            return new(ReplyKind.Lost, null, $"{request.Service} at {site}: {e.Message}");
        }
        finally
        {
            await LeaveSocketThread();
        }
    }

    // Responses and errors arrive on the thread that serves all clients. Their readers parse documents, take locks and read the disk.
    private static ConfiguredTaskAwaitable LeaveSocketThread() => Scheduling.Yield();

    private OwnRequest WithVia(InstanceRequest request)
    {
        var headers = new FieldLines().AddEncoded(request.Headers.Span).Add("Via"u8, _passages.EntryOf(request.Service));
        return new(request.Method, request.Target, headers) { Body = request.Body, BodySize = request.BodySize };
    }
}

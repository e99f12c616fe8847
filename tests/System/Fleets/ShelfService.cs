using System.Net.Sockets;
using Cheops.Tests.System.Harness;
using Cheops.Tests.Twins;

namespace Cheops.Tests.System.Fleets;

/// <summary>A <see cref="Shelf"/> on a socket.</summary>
internal sealed class ShelfService : Shelf, IAsyncDisposable
{
    private readonly RestService _service;

    public ShelfService(string address, int firstNumber, int port = 0, Func<Socket>? newSocket = null)
        : base(TimeProvider.System, firstNumber) => _service = new(AnswerAsync, address, port, newSocket);

    public string Url => _service.Url;

    public ValueTask DisposeAsync() => _service.DisposeAsync();

    private async Task AnswerAsync(RestCall call)
    {
        var (status, json) = await AnswerAsync(call.Method, call.Target, call.Head["Authorization"], await call.BodyAsync());
        await call.AnswerJsonAsync(status, json);
    }
}

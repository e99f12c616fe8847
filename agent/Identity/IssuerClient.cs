using Cheops.Agent.Applications;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Settings;
using Cheops.Agent.Transport;
using Cheops.Proto;

namespace Cheops.Agent.Identity;

/// <summary>Connects to an address as to a service's instance, and verifies it by the same authorities.</summary>
internal delegate ValueTask<Channel> Dial(string service, UpstreamAddress address, CancellationToken cancellation);

/// <summary>Sends requests to the identity service that a credential file names, each over a connection of its own.</summary>
internal sealed class IssuerClient(UpstreamAddress address, Dial dial, Deadlines deadlines) : IServiceClient
{
    private static readonly CallLimits Limits = new(Bounds.OwnCallAnswerSizeMax, Bounds.OwnCallTimeMaxMs);

    /// <inheritdoc/>
    public async Task<ServiceResponse> CallAsync(ServiceRequest request, CancellationToken cancellation)
    {
        UpstreamConnection connection;
        try
        {
            connection = new UpstreamConnection(await dial(request.Service, address, cancellation), deadlines);
        }
        catch (OperationCanceledException e) when (!cancellation.IsCancellationRequested)
        {
            throw new IOException($"no token: {address} did not respond", e);
        }

        await using (connection)
        {
            using var abort = cancellation.UnsafeRegister(static connection => ((UpstreamConnection)connection!).Abort(), connection);
            var own = LocalServiceClient.RequestOf(request, HostPort.Print(address.Host, address.Port), proxy: null);
            var response = await connection.AskAsync(own, Limits);
            return new ServiceResponse(response.Status, response.Body) { Headers = response.Headers };
        }
    }
}

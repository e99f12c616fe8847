using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Workflows;
using Cheops.Proto;
using Cheops.Proto.Http;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Requests;

/// <summary>
/// What <c>fastest</c> needs of clients' reads. A <em>probe</em> is such a read that is also sent to a site further back, to measure it.
/// The client gets the first site's response all the same: it never waits for a site that hangs, nor gets one page from another site.
/// </summary>
/// <param name="workflows">Keeps a probe's workflow while it is under way.</param>
/// <param name="continues">Whether a target asks for a later page of a list, or for its changes.</param>
internal sealed class FastestReads(SiteClient siteClient, WorkflowTable workflows, Func<string, ListProfile, bool> continues)
{
    /// <summary>How long a probe waits for its response.</summary>
    private const int FastestProbeTimeMaxMs = 30_000;

    /// <summary>The list that a request goes on with; null for none.</summary>
    public string? ContinuedBy(Exchange exchange, ServiceProfile profile) =>
        exchange.Request.Method == HttpMethod.Get && continues(Encoding.UTF8.GetString(exchange.Target), profile.Lists)
            ? FastestOrders.ListOf(exchange.Origin.ClientAddress, exchange.Path)
            : null;

    /// <summary>Begins the probes that are due, and does not wait for them.</summary>
    public void Probe(in PlannedRequest request, Plan plan)
    {
        // A plan of one site may lack the user that other sites need.
        var (exchange, head) = (request.Exchange, request.Exchange.Request);
        if (plan is SitePlan || head.Method is not (HttpMethod.Get or HttpMethod.Head) || request.IsStrong) return;
        if (head.Framing == BodyFraming.Chunked || head.ContentLength > 0 || exchange.SignedIn is not null) return;
        if (NeededAccess.WhyNoRead(head) is not null || request.Profile.WhyNoRead(exchange.Target) is not null) return;
        if (ContinuedBy(exchange, request.Profile) is null) Begin(request, default);
    }

    /// <summary>The same for a gRPC call. Only a unary read has a request that can be awaited and repeated.</summary>
    public async ValueTask ProbeCallAsync(PlannedRequest request, Plan plan)
    {
        var (exchange, profile) = (request.Exchange, request.Profile);
        if (plan is SitePlan || !profile.Grpc.IsUnary(exchange.Target) || exchange.SignedIn is not null) return;
        if (NeededAccess.WhyNoRead(exchange.Request) is not null || profile.WhyNoRead(exchange.Target) is not null) return;
        try
        {
            var message = await exchange.PeekBodyAsync(Bounds.JoinedSendSizeMax);
            if (message.Length is > 0 and <= Bounds.JoinedSendSizeMax) Begin(request, message);
        }
        catch (IOException)
        {
            exchange.NoteClientGone();
        }
    }

    private void Begin(in PlannedRequest request, ReadOnlyMemory<byte> body)
    {
        foreach (var location in request.Workflow!.Scope.LocationOf(request.Service)?.FastestParts() ?? [])
        {
            if (siteClient.Fastest.BeginProbe(request.Service, location) is { } site) _ = ProbeAsync(request, site, body);
        }
    }

    // The agent sends the request to itself, since the client's exchange may be over long before the probe.
    private async Task ProbeAsync(PlannedRequest request, string site, ReadOnlyMemory<byte> body)
    {
        var exchange = request.Exchange;
        workflows.Join(request.Workflow!);
        try
        {
            await using var channel = exchange.ConnectTo(new Sender(siteClient, request, site));
            using var deadline = exchange.Deadlines.Register(channel.Abort);
            deadline.Arm(FastestProbeTimeMaxMs);
            var framing = body.IsEmpty ? exchange.Request.Framing : BodyFraming.Chunked;
            HeadWriter.WriteRequest(channel.Output, exchange.Request, exchange.Target, new HeadEdits(), framing, length: 0);
            if (!body.IsEmpty) await BodyWriter.WriteAsync(channel.Output, framing, body);
            BodyWriter.WriteEnd(channel.Output, framing, default);
            await channel.Output.FlushAsync();
            await channel.Input.ReadAsync();
        }
        catch (IOException)
        {
            // The sender ends the connection when it has its measurement.
        }
        finally
        {
            workflows.Finish(request.Workflow!);
            siteClient.Fastest.EndProbe(request.Service, site);
        }
    }

    private sealed class Sender(SiteClient siteClient, PlannedRequest request, string site) : IExchangeHandler
    {
        public async ValueTask HandleAsync(Exchange exchange)
        {
            GrpcPlans.Classify(exchange, request.Profile);
            new OwnedCall(await siteClient.TryAsync(request with { Exchange = exchange, IsProbe = true }, site)).Dispose();
            exchange.AbortClient();
        }
    }
}

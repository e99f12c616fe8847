using System.Collections.Immutable;
using System.Net;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Workflows;

namespace Cheops.Agent.Requests;

/// <summary>Tells which of this site's services owns the client's end of a connection; null when none does.</summary>
internal delegate string? SocketOwner(string address, int port, IPEndPoint? reached);

/// <summary>Matches a call without an id by the service that makes it, and learns which services pass ids on.</summary>
/// <param name="site">This site.</param>
/// <param name="workflows">Which workflows are under way.</param>
/// <param name="owner">Tells who calls.</param>
internal sealed class CallingServices(string site, WorkflowTable workflows, SocketOwner owner)
{
    /// <summary>Adds what the caller tells to what a request's ids have told.</summary>
    public WorkflowMatch Complete(WorkflowMatch byIds, Exchange exchange, ServiceProfile profile)
    {
        var called = exchange.Origin.Service;
        if (byIds.Workflow is { } known && workflows.MayLearnCaller(known, called)) workflows.LearnCaller(OwnerOf(exchange), called);
        if (byIds.Kind != MatchKind.None || OwnerOf(exchange) is not { } caller) return byIds;
        var match = workflows.MatchCaller(caller, called, profile);

        // Client libraries ask for an API's versions without the id that their other calls have.
        if (!profile.IsDiscovery(exchange.Path))
        {
            foreach (var workflow in match.Withheld ?? []) NoteWithheld(workflow, caller, called);
        }

        return match;
    }

    // A look takes milliseconds, and a connection may carry thousands of requests a second. Its owner stays the same, but a process that
    // has just started may not be seen at once.
    private string? OwnerOf(Exchange exchange)
    {
        var (origin, now) = (exchange.Origin, exchange.Deadlines.NowMs);
        if (origin.Caller is { } known
            && (known.Service is not null || known.LastMs == now || known.LastMs - known.FirstMs > SocketOwners.HoldersKeptMs))
            return known.Service;
        var service = owner(origin.ClientAddress, origin.ClientPort, origin.Reached);
        origin.Caller = new(service, origin.Caller?.FirstMs ?? now, now);
        return service;
    }

    private void NoteWithheld(Workflow workflow, string caller, string called)
    {
        ImmutableInterlocked.Update(ref workflow.MayHaveReached, static (all, one) => all.Contains(one) ? all : all.Add(one), called);
        if (workflow.Scope.LocationOf(called, addressed: false) is not null) workflow.Note(UnscopedCall.Of(site, caller, called));
    }
}

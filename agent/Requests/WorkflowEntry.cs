using System.Collections.Immutable;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Workflows;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Requests;

/// <summary>
/// Has a request with a scope begin a workflow, or join the one that it belongs to, so that the scope follows it through the services; also
/// one without, that changes what was made with something of another site.
/// </summary>
/// <param name="site">This site, which <c>here</c> stands for in the scope.</param>
/// <param name="workflows">Which workflows are under way.</param>
internal sealed class WorkflowEntry(string site, WorkflowTable workflows)
{
    /// <summary>Begins or joins it; <see cref="Leave"/> follows when the request is over.</summary>
    /// <returns>The workflow, and the fields by which services carry it on.</returns>
    public (Workflow Workflow, ImmutableArray<OutgoingField> Fields) Enter(Exchange exchange, ServiceProfile profile, in FoundScope found)
    {
        var fields = new HeadFields(exchange.Request);
        var span = exchange.Trace;
        if (found.Workflow is { } known)
        {
            workflows.Join(known);
            span?.Tracer.Enter(span, known, isNew: false);
            return (known, WorkflowFields.ToSend(known, profile.Correlation, fields));
        }

        var scope = found.Scope ?? new Scope([new Binding(Binding.Addressed, new SiteLocation(site))]);
        var beginning = workflows.Begin(scope.Resolve(exchange.Origin.Service, site), profile, fields, span?.Tracer.WorkflowIdOf(span));
        span?.Tracer.Enter(span, beginning.Workflow, isNew: true);
        beginning.Workflow.HasScope = found.Scope is not null;
        beginning.Workflow.IsOfListener = found.IsOfListener;
        exchange.Workflow = beginning.Workflow;
        return (beginning.Workflow, beginning.Fields);
    }

    /// <summary>A request of it is over.</summary>
    public void Leave(Workflow workflow) => workflows.Finish(workflow);
}

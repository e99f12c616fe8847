using System.Text;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Workflows;
using Cheops.Proto.Http;
using Cheops.Proto.Problems;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Requests;

/// <summary>The scope of a request, and where it was found; all empty for none.</summary>
/// <param name="Scope">The scope.</param>
/// <param name="Workflow">The workflow that the request belongs to, whose scope it is; null for a scope of its own.</param>
/// <param name="Prefix">The path prefix that was taken off; null for none.</param>
/// <param name="Problem">Why the scope cannot be told; null when it can.</param>
internal readonly record struct FoundScope(Scope? Scope, Workflow? Workflow, string? Prefix, Problem? Problem)
{
    /// <summary>Whether the path's prefix gave it.</summary>
    public bool IsInPath { get; init; }

    /// <summary>Whether the listener gave it.</summary>
    public bool IsOfListener { get; init; }

    /// <summary>Whether it says where a service is.</summary>
    public bool Names(string service) => Scope?.LocationOf(service, addressed: Workflow is null) is not null;
}

/// <summary>
/// Finds a request's scope: in the <c>Scope</c> field, else in the path's prefix, else in the workflow that it belongs to,
/// else the listener's.
/// </summary>
/// <param name="scopes">Parses.</param>
/// <param name="withOwnPaths">The services whose paths give no scopes.</param>
/// <param name="workflows">Which workflows are under way.</param>
/// <param name="callers">Goes by who calls, where a service carries nothing on.</param>
internal sealed class ScopeFinder(
    ScopeCache scopes, IReadOnlyCollection<string> withOwnPaths, WorkflowTable workflows, CallingServices callers)
{
    /// <summary>Finds it. A prefix is taken off the target.</summary>
    public FoundScope Find(Exchange exchange, ServiceProfile profile)
    {
        var request = exchange.Request;
        var service = exchange.Origin.Service;
        var prefix = ScopePrefix.Split(request.Target, out var inPath, out var restStart);
        if (prefix != ScopePrefixResult.Absent && withOwnPaths.Contains(service))
            prefix = ScopePrefixResult.Absent;
        if (prefix == ScopePrefixResult.Invalid) return NotFound(PathScopes.Explain(RequestProblems.InvalidPrefix(), service));
        string? prefixText = null;
        if (prefix == ScopePrefixResult.Found)
        {
            inPath = ScopePrefix.Unquote(inPath);
            prefixText = ScopePrefix.Write(inPath);
            exchange.TrimTarget(restStart);
        }

        if (request.TryGet(KnownField.Scope, out var line))
        {
            // Whoever reads the other one would carry the request out somewhere else.
            return HasSecond(request, KnownField.Scope)
                ? NotFound(RequestProblems.TwoScopes())
                : Parse(Encoding.ASCII.GetString(request.Value(line)), prefixText);
        }

        if (prefix != ScopePrefixResult.Found) return FindWorkflow(exchange, profile);
        var found = Parse(inPath, prefixText);
        return found.Problem is { } problem ? NotFound(PathScopes.Explain(problem, service)) : found with { IsInPath = true };
    }

    private static FoundScope NotFound(Problem problem) => new(null, null, null, problem);

    private static bool HasSecond(RequestHead request, KnownField field)
    {
        var count = 0;
        foreach (ref readonly var line in request.Fields)
        {
            if (line.Known == field && ++count == 2) return true;
        }

        return false;
    }

    private FoundScope Parse(string text, string? prefix) =>
        scopes.TryParse(text, out var scope, out var error)
            ? new FoundScope(scope, null, prefix, null)
            : NotFound(RequestProblems.InvalidScope(error));

    private FoundScope FindWorkflow(Exchange exchange, ServiceProfile profile)
    {
        var match = workflows.Match(new HeadFields(exchange.Request));
        if (exchange.Origin.ClientPort != 0 && workflows.AnyUnderWay) match = callers.Complete(match, exchange, profile);
        if (exchange.Origin.Scope is { } own) return AtListener(own, exchange.Origin.Service, match.Workflow);
        return match.Kind switch
        {
            MatchKind.Matched => new FoundScope(match.Workflow!.Scope, match.Workflow, null, null),
            MatchKind.Ambiguous or MatchKind.Gone => NotFound(RequestProblems.Ambiguous(match.Detail)),
            _ => default,
        };
    }

    // What a client said comes before what an operator set. A workflow that a listener began is no client's word: a client that
    // sends one request id to two listeners means the scope of each.
    private static FoundScope AtListener(Scope own, string service, Workflow? workflow)
    {
        if (workflow is not { HasScope: true, IsOfListener: false }) return new FoundScope(own, null, null, null) { IsOfListener = true };
        var said = workflow.Scope;
        if (said.LocationOf(service, addressed: false) is not null) return new FoundScope(said, workflow, null, null);
        var added = own.Bindings.Select(binding => own.IsBare ? binding with { Service = service } : binding)
            .Where(binding => said.LocationOf(binding.Service, addressed: false) is null);
        return new FoundScope(new Scope([.. said.Bindings, .. added]), null, null, null);
    }
}

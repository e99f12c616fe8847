using Cheops.Agent.Profiles;

namespace Cheops.Agent.Workflows;

/// <summary>
/// Decides by the calling service alone, where a call carries no id. The call takes a scope only if nothing else that the service works
/// on can have caused it. Otherwise it has no scope, and <see cref="WorkflowMatch.Withheld"/> names the workflows whose call it may be.
/// With only scoped requests under way, several scopes are refused, unless the called service's profile says <c>ambiguous: local</c>.
/// </summary>
internal static class SocketOwnerDecision
{
    private const int ScopesShownMax = 4;

    /// <param name="causes">What the caller works on.</param>
    /// <param name="addressed">The called service's profile.</param>
    public static WorkflowMatch Decide(CallCauses causes, ServiceProfile addressed)
    {
        var scoped = Array.FindAll(causes.UnderWay, static workflow => workflow.HasScope);

        // A workflow without a scope only lets the service read what its resource has borrowed.
        if (scoped.Length == 0)
            return causes is { UnderWay: [_, ..], Indirect: [] } && Unanimous(causes.UnderWay) is { } lent ? Matched(lent) : Withhold([]);

        // A scoped request's call would have its id. Where no other request explains the call, the service may have dropped it.
        var hasUnscoped = causes.HasUnscoped || causes.HasLateUnscoped || scoped.Length < causes.UnderWay.Length;
        if (causes.PassesIds) return Withhold(causes.HasUnscoped ? [] : scoped);
        if (hasUnscoped) return Withhold(scoped);
        if (Unanimous(scoped) is { } workflow)
            return !causes.HasLateScoped || workflow.Scope.Equals(causes.LateScope) ? Matched(workflow) : Withhold(scoped);
        if (addressed.Ambiguous == AmbiguityRule.Local) return Withhold(scoped);
        var caller = causes.Caller;
        return new WorkflowMatch(
            MatchKind.Ambiguous,
            Detail: $"{caller} has requests of different scopes under way ({Scopes(scoped)}) and sent no id that tells them apart. "
                + $"Make {caller} pass an id on ('propagate' in its profile), or set 'ambiguous' to 'local' for {addressed.Name}");

        WorkflowMatch Withhold(Workflow[] workflows) => new(MatchKind.None) { Withheld = [.. workflows.Union(causes.Indirect)] };
    }

    private static WorkflowMatch Matched(Workflow workflow) => new(MatchKind.Matched, workflow);

    /// <summary>The newest of some workflows if all have the same scope, else null.</summary>
    internal static Workflow? Unanimous(ReadOnlySpan<Workflow> workflows)
    {
        var newest = workflows[0];
        foreach (var workflow in workflows)
        {
            if (!workflow.Scope.Equals(newest.Scope))
                return null;
            if (workflow.BegunAt > newest.BegunAt)
                newest = workflow;
        }

        return newest;
    }

    internal static string Scopes(ReadOnlySpan<Workflow> workflows)
    {
        var scopes = new List<string>();
        foreach (var workflow in workflows)
        {
            var scope = workflow.Scope.ToString();
            if (!scopes.Contains(scope))
                scopes.Add(scope);
        }

        var shown = string.Join(" | ", scopes.Take(ScopesShownMax));
        return scopes.Count <= ScopesShownMax ? shown : $"{shown} and {scopes.Count - ScopesShownMax} more";
    }
}

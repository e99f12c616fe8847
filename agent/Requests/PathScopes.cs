using Cheops.Agent.Settings;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Requests;

/// <summary>Words what a client must know whose path began with <c>/@</c> and gave no scope that can be carried out.</summary>
internal static class PathScopes
{
    /// <summary>The problem, with what the operator can do if the path was meant for the service.</summary>
    public static Problem Explain(Problem problem, string service) => problem with
    {
        Detail = $"{RequestProblems.AsSentence(problem.Detail)} A path that begins with '/@' gives a scope. "
            + $"If {service} has such paths of its own, set {Variables.PathScopes}_{Variables.SuffixOf(service)}=off at this site",
    };
}

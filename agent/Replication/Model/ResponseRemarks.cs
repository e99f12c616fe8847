using System.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>What sites record of an operation that all their services have accepted, with responses that say different things.</summary>
/// <remarks>The following site's step is failed, so that it stays until a person ends it. Nothing is sent again by itself.</remarks>
internal static class ResponseRemarks
{
    /// <summary>Ends the excerpt of a deciding site whose response reports a failure. Unlike its shape, that is in snapshots too.</summary>
    public const string OwnFailure = "its response reports a failure";

    /// <summary>The excerpt of an applied step whose response has lists of other lengths. The request may have been a query.</summary>
    public const string OtherResults = "its response lists other results, which the client does not get. Query each site by its own scope";

    // Agents of later versions must find these beginnings too.
    private const string Unlike = "the responses differ: ";
    private const string OfDecider = $"{Unlike}executed there, but ";

    private const string Line = "'refusedIf' in a profile says which responses are failures";

    public static string FailsHere(int status, string decider, string said) =>
        $"{Unlike}its {status} reports a failure that {decider} has not told of. Mend the cause and run 'cheops operations retry', "
        + $"or 'skip'. {Line}: {said}";

    public static string FailsAtDecider(string decider) =>
        $"{OfDecider}the response of {decider} reports a failure. Make the sites equal, and run 'cheops operations skip'. {Line}";

    public static string HasOtherShape(int status, string decider, string said) =>
        $"{Unlike}its {status} has another shape than that of {decider}. Compare the sites, and run 'cheops operations skip'. "
        + $"{Line}: {said}";

    public static bool IsAny(ServiceResult? result) => result?.Excerpt.StartsWith(Unlike, StringComparison.Ordinal) == true;

    /// <summary>Whether a site has executed what has failed at the deciding site.</summary>
    public static bool BlamesDecider(ServiceResult? result) => result?.Excerpt.StartsWith(OfDecider, StringComparison.Ordinal) == true;

    public static bool HasOwnFailure(ServiceResult? result) => result?.Excerpt.EndsWith(OwnFailure, StringComparison.Ordinal) == true;

    /// <summary>A result with <see cref="OwnFailure"/>.</summary>
    public static ServiceResult WithOwnFailure(ServiceResult result)
    {
        var both = $"{result.Excerpt}; {OwnFailure}";
        var keepsExcerpt = result.Excerpt.Length > 0 && Encoding.UTF8.GetByteCount(both) <= Bounds.ResponseExcerptSizeMax;
        return result with { Excerpt = keepsExcerpt ? both : OwnFailure };
    }
}

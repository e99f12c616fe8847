using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>What a following site records of an operation that it has executed with another effect than the deciding site.</summary>
/// <remarks>A remark is the excerpt of an applied step, so the log still says that nothing is to be sent again.</remarks>
internal static class EffectRemarks
{
    // Agents of later versions must find these beginnings too.
    private const string OfDifference = "accepted there, but it differs from ";
    private const string OfOwnValues = "its service has made its own ";

    public static string Differs(string fields, string decider) => $"{OfDifference}{decider} in {fields}";

    public static string Own(string fields, string decider) => $"{OfOwnValues}{fields}, unlike that of {decider}";

    public static bool IsDifference(ServiceResult? result) => result?.Excerpt.StartsWith(OfDifference, StringComparison.Ordinal) == true;

    public static bool IsAny(ServiceResult? result) =>
        IsDifference(result) || result?.Excerpt.StartsWith(OfOwnValues, StringComparison.Ordinal) == true;
}

using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>What a lapse says of its site's replica. Each kind has another remedy.</summary>
internal enum LapseKind
{
    /// <summary>The operation is no lapse, or an administrator has given the replica up.</summary>
    None,

    /// <summary>The replica was lost with the site's data.</summary>
    Missing,

    /// <summary>It has lost or missed changes, and differs.</summary>
    Behind,

    /// <summary>It has lost or missed changes, and no comparison has shown which.</summary>
    Unseen,

    /// <summary>The resource was deleted, and may exist at the site again.</summary>
    Revived,

    /// <summary>Another site has changed its own replica alone.</summary>
    Outrun,
}

/// <summary>Reads why a replica has lapsed, or an operation is in doubt. The log has only the words of the site that told it.</summary>
internal static class Lapses
{
    /// <summary>The end of the name of the site that has outrun another, with which that reason begins.</summary>
    private const string Alone = " changed the resource alone";

    private const string Deleted = ", and the deleted resource";

    public static LapseKind KindOf(OperationView operation)
    {
        if (!operation.IsLapse || operation.ResultAt(operation.Origin) is not { } found) return LapseKind.None;
        if (found.Status == ServiceResult.NoReplica) return Says(found, " was restored") ? LapseKind.Missing : LapseKind.None;
        return Says(found, Alone) ? LapseKind.Outrun
            : Says(found, Deleted) ? LapseKind.Revived
            : Says(found, ", and the replica may lack") ? LapseKind.Unseen
            : LapseKind.Behind;
    }

    /// <summary>Whether a lapse is open, and a repair from any other site's replica ends it.</summary>
    public static bool IsBehind(OperationView operation) =>
        KindOf(operation) is LapseKind.Behind or LapseKind.Unseen && operation.StepAt(operation.Origin) == SiteStep.Failed;

    /// <summary>The site that has the changes, for <see cref="LapseKind.Outrun"/>.</summary>
    public static string AheadIn(OperationView lapse) => lapse.ResultAt(lapse.Origin)!.Excerpt.Split(Alone)[0];

    /// <summary>Whether an open lapse says that a deleted resource may exist at a site again.</summary>
    public static bool IsRevivedAt(OperationView operation, string site) =>
        operation.StepAt(site) == SiteStep.Failed && KindOf(operation) == LapseKind.Revived;

    /// <summary>What a person must do about such a lapse of a replicant that was created again.</summary>
    public static string AdviceOnPredecessor(OperationView lapse) =>
        $"{lapse.Origin} may still have the deleted resource that had this name before. Delete it directly at that site's service, "
        + $"and repeat the command. If the resource there is right, run 'cheops operations skip {lapse.Id} --site {lapse.Origin}'";

    /// <summary>What a lapse of <see cref="LapseKind.Revived"/> says in the place of the resource's path; empty for nothing.</summary>
    public static string RevivedIn(OperationView lapse) =>
        lapse.ResultAt(lapse.Origin)!.Excerpt.Split([$"{Deleted} ", " may exist there again."], StringSplitOptions.None) is [_, var path, _]
            ? path
            : "";

    /// <summary>Whether an accepted change of the item itself is in doubt at a site only because that has lost its journal.</summary>
    public static bool IsForgottenAt(OperationView operation, string site) => operation.StepAt(site) == SiteStep.InDoubt
        && operation is { Kind: OperationKind.Update, Decision: Decision.Accepted, IsOfItem: true }
        && operation.ResultAt(site) is { Status: 0 } result && Says(result, "this site has lost its data");

    private static bool Says(ServiceResult result, string words) => result.Excerpt.Contains(words, StringComparison.Ordinal);
}

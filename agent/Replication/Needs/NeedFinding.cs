using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Changes;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Needs;

/// <summary>Which sites have a needed resource. A site that has a replica, or is about to, is in none of the lists.</summary>
/// <param name="need">The needed resource.</param>
/// <param name="record">Its replicant; null for none.</param>
internal sealed class NeedFinding(Need need, ReplicantRecord? record)
{
    public Need Need => need;

    public ReplicantRecord? Record => record;

    public ReplicantKey Key => record?.Key ?? need.Key;

    /// <summary>The resource as this site shows it to the user; null when it does not, or was not asked.</summary>
    public BufferedResponse? Shown { get; set; }

    /// <summary>The sites that certainly lack it, perhaps this one too.</summary>
    public List<string> Lacking { get; } = [];

    /// <summary>The other sites that have a resource of their own under its name.</summary>
    public List<string> Having { get; } = [];

    /// <summary>The sites that could not be asked.</summary>
    public List<string> Away { get; } = [];

    /// <summary>Whether a site that lacks it has an equal resource under another id, which would become the replica.</summary>
    public bool MayTieOwn { get; private set; }

    /// <summary>Its operations when it had been brought.</summary>
    public List<OperationId> Copies { get; set; } = [];

    /// <summary>Whether a site does not let the user look.</summary>
    public bool IsHidden { get; set; }

    /// <summary>Whether another user's replicant has its name, so that it cannot become one.</summary>
    public bool IsNameTaken { get; init; }

    /// <summary>The sites that lack it, and have another resource of its natural key.</summary>
    public List<string> Namesakes { get; } = [];

    /// <summary>In what the resource that a site has under its id differs from this site's, for people.</summary>
    public List<string> Differences { get; } = [];

    /// <summary>Takes in what another site has seen. A replica that cannot be seen counts as there.</summary>
    public void Note(ReplicaObservation seen)
    {
        var hasReplica = record?.LocalIds.ContainsKey(seen.Site) == true;
        if (seen.Condition is ReplicaCondition.Refused or ReplicaCondition.Unknown)
        {
            IsHidden |= !hasReplica && seen.Condition == ReplicaCondition.Refused;
            if (!hasReplica && seen.Condition == ReplicaCondition.Unknown) Away.Add(seen.Site);
            return;
        }

        // An equal resource under another id is of no use until it is tied.
        var isOther = !hasReplica && seen.LocalId.Length > 0 && seen.LocalId != Key.MetaId && need.Kind.EqualBy.Length > 0;
        if (seen.Condition == ReplicaCondition.Missing || seen.Detail == ReplicaObservation.BeingDeleted || isOther) Lacking.Add(seen.Site);
        else if (!hasReplica) Having.Add(seen.Site);
        MayTieOwn |= isOther;
        if (seen.Detail == ReplicaObservation.Namesake) Namesakes.Add(seen.Site);
        if (seen.Condition == ReplicaCondition.Differs && !Lacking.Contains(seen.Site))
            Differences.Add($"{need}, which differs at {seen.Site} in {seen.Detail}");
    }

    /// <summary>Says that a resource needs it, where it is missing, and how it gets there.</summary>
    /// <param name="subject">The resource that needs it.</param>
    /// <param name="self">This site.</param>
    /// <param name="whyNotBrought">Why <c>deep</c> has not brought it; empty where that was not asked for.</param>
    public string Describe(string subject, string self, string whyNotBrought = "")
    {
        var state = Lacking.Count == 0 ? $"could not be checked at {Names(Away)}"
            : $"{Names(Lacking)} {(Lacking.Count == 1 ? "lacks" : "lack")}";
        var (why, advice) = (whyNotBrought.Length > 0 ? $" (not copied: {whyNotBrought})" : "", Advise(self));
        return $"{subject} depends on {need}, which {state}{why}. {char.ToUpperInvariant(advice[0])}{advice[1..]}";
    }

    /// <summary>What to do so that the sites that lack it have it.</summary>
    public string Advise(string self)
    {
        string[] sites = [.. Lacking.Count > 0 ? Lacking : Away];
        if (need.Kind.WhyNeverCopied is { Length: > 0 } reason) return $"the dependency cannot be copied: {reason}";
        if (need.Kind.Copy.HoldsData is true) return $"a volume's data are not copied, so create one for {Names(sites)}";
        if (IsNameTaken) return $"another user's replicant has its name, so create it with the scope {string.Join(", and with ", sites)}";
        if (record is not null && Array.TrueForAll(sites, record.LocalIds.ContainsKey)
            && record.LocalIds.Keys.FirstOrDefault(site => !Lacking.Contains(site) && (site == self || Shown is null)) is { } intact)
        {
            return $"run {Key.Advice("repair")} at {intact}";
        }

        if (Shown is null && Having.Count == 0) return $"create the dependency with the scope {string.Join(" & ", sites)}";

        // An operator's command would find the operator's own resource of that name.
        if (need.Kind.IsOfUser && record is null && Shown is not null)
            return $"retry the request with the scope deep({self} & {string.Join(" & ", sites)})";
        var command = Key.Advice(need.Kind.References.IsEmpty ? "add-site" : "add-site --deep", record is null ? sites : sites[..1]);
        return Namesakes.Count > 0
            ? $"another resource has that name at {Names(Namesakes)}. Run {command} at {self} to put a copy beside it"
            : $"run {command} at {(Shown is null ? Having[0] : self)}";
    }

    /// <summary>Sites as a sentence names them.</summary>
    public static string Names(IEnumerable<string> sites) => string.Join(" and ", sites);
}

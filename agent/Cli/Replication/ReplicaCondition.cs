using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using static Cheops.Agent.Cli.Core.ApiText;

namespace Cheops.Agent.Cli.Replication;

/// <summary>One site's replica in a word: ready, or the worst of what is wrong with it.</summary>
internal sealed class ReplicaCondition(string site, ReplicaInfo replica, Styled word)
{
    public string Site => site;

    public ReplicaInfo Info => replica;

    public Styled Word => word;

    /// <summary>Whether nothing is wrong with it. The replica of a site that was removed does not count.</summary>
    public bool IsReady => word.Style is Style.Plain or Style.Quiet;

    public static List<ReplicaCondition> AllOf(ReplicantInfo replicant, SiteStates sites)
    {
        var all = new List<ReplicaCondition>();
        foreach (var (site, replica) in replicant.Replicas) all.Add(new(site, replica, WordFor(site, replicant.Service, replica, sites)));
        all.Sort(static (one, other) => NaturalOrder.Instance.Compare(one.Site, other.Site));
        return all;
    }

    /// <summary>Such as <c>2/3</c>, in the style of the worst.</summary>
    public static Styled Ready(List<ReplicaCondition> all) => new(
        $"{all.Count(static one => one.Word.Style == Style.Plain)}/{all.Count(static one => one.Word.Style != Style.Quiet)}",
        all.Exists(static one => one.Word.Style == Style.Error) ? Style.Error
        : all.TrueForAll(static one => one.IsReady) ? Style.Plain
        : Style.Warning);

    // A state that this version does not know is shown, and is not ready.
    private static Styled WordFor(string site, string service, ReplicaInfo replica, SiteStates sites) => Text(replica.State) switch
    {
        _ when replica is { Removed: true, NotAllowed: null } => new Styled("removed", Style.Quiet),
        _ when replica.FailedOperations > 0 => new Styled("failed", Style.Error),
        _ when replica.InDoubtOperations > 0 => new Styled("in-doubt", Style.Error),
        ("missing" or "differs") and var state => new Styled(state, Style.Error),
        _ when replica.GivenUpOperations > 0 => new Styled("unverified", Style.Error),
        _ when replica.NotAllowed is not null => new Styled("not allowed", Style.Error),
        _ when sites.TroubleOf(site) is { Length: > 0 } state => new Styled(state, Style.Warning),
        _ when sites.IsUnresponsive(site, service) => new Styled("service down", Style.Warning),
        "awaited" => new Styled("not created yet", Style.Warning),
        _ when replica.PendingOperations > 0 => new Styled("behind", Style.Warning),
        "known" or "knownByNameOnly" or "same" => "ready",
        var state => new Styled(state, Style.Warning),
    };
}

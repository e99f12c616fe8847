using System.Text.Json;
using Cheops.Agent.Cli.Core;
using static Cheops.Agent.Cli.Core.ApiJson;

namespace Cheops.Agent.Cli.Replication;

/// <summary>One site's replica in a word: ready, or the worst of what is wrong with it.</summary>
internal sealed class ReplicaCondition(string site, JsonElement replica, Styled word)
{
    public string Site => site;

    /// <summary>The replica's member in the API's response.</summary>
    public JsonElement Json => replica;

    public Styled Word => word;

    /// <summary>Whether nothing is wrong with it. The replica of a site that was removed does not count.</summary>
    public bool IsReady => word.Style is Style.Plain or Style.Quiet;

    public static List<ReplicaCondition> AllOf(JsonElement replicant, SiteStates sites)
    {
        var all = new List<ReplicaCondition>();
        foreach (var replica in replicant.GetProperty("replicas").EnumerateObject())
            all.Add(new(replica.Name, replica.Value, WordFor(replica.Name, Text(replicant, "service"), replica.Value, sites)));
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
    private static Styled WordFor(string site, string service, JsonElement replica, SiteStates sites) => Text(replica, "state") switch
    {
        _ when Has(replica, "removed") && !Has(replica, "notAllowed") => new Styled("removed", Style.Quiet),
        _ when Has(replica, "failedOperations") => new Styled("failed", Style.Error),
        _ when Has(replica, "inDoubtOperations") => new Styled("in-doubt", Style.Error),
        ("missing" or "differs") and var state => new Styled(state, Style.Error),
        _ when Has(replica, "notAllowed") => new Styled("not allowed", Style.Error),
        _ when sites.TroubleOf(site) is { Length: > 0 } state => new Styled(state, Style.Warning),
        _ when sites.IsUnresponsive(site, service) => new Styled("service down", Style.Warning),
        "awaited" => new Styled("not created yet", Style.Warning),
        _ when replica.GetProperty("pendingOperations").GetInt32() > 0 => new Styled("behind", Style.Warning),
        "known" or "knownByNameOnly" or "same" => "ready",
        var state => new Styled(state, Style.Warning),
    };
}

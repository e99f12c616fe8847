using Cheops.Agent.Identity;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Links;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication;

/// <summary>Ends the former keys after a renewal of the sealing key. It takes one step after each <see cref="KeySweep"/>.</summary>
/// <remarks>
/// They open, and their signatures count, until the stored data are encrypted anew, each site has been up for a whole period, and the
/// changes are finished that were unfinished then. Until a site is up, it may hold changes for the former keys, or wait for one that this
/// site has only passed on. What it has seen is in memory alone, so a start only delays the end.
/// </remarks>
internal sealed class KeyRetirement(
    ReplicationContext context, CredentialSeal seal, SiteSigner signer, IReplicationProtocol[] protocols, RenewalParts parts,
    TimeSpan period)
{
    /// <summary>The <see cref="Obstacle"/> before the first step.</summary>
    public const string UnderWay = "that is under way";

    /// <summary>Sites that a message names.</summary>
    private const int NamesMax = 10;

    private Progress? _progress;

    /// <summary>Whether there are former keys, and no step was taken for them.</summary>
    public bool IsNew => seal.Keys is { Former.IsEmpty: false } keys && _progress?.Keys != keys.Current;

    /// <summary>Why stored data may still open with a former key; null when none do.</summary>
    public string? Obstacle => IsNew ? UnderWay : _progress?.Obstacle;

    /// <summary>The sites of earlier releases that have yet to execute changes of this site. They know no former key.</summary>
    public string[] EarlierSitesBehind() =>
    [
        .. (from one in protocols.SelectMany(static protocol => protocol.Groups)
            from operation in one.Open(operation => operation.Origin == context.Site)
            from site in operation.Sites
            where operation.IsOpenAt(site)
            select site).Distinct().Where(site => !PublicKeys.AreSeparate(signer.KeyOf(site))).Order(StringComparer.Ordinal),
    ];

    /// <param name="unfinished">The changes that the sweep has found; null when it could not tell.</param>
    /// <param name="whyNotSwept">Why the keyring has no new secret since the renewal; null when it has.</param>
    public async Task StepAsync(HashSet<OperationId>? unfinished, string? whyNotSwept)
    {
        if (seal.Keys is not { Former.IsEmpty: false, Current: var current }) return;
        if (_progress?.Keys != current) _progress = new(current, context.Time.GetTimestamp());

        var progress = _progress;
        try
        {
            if (progress.Obstacle is not null) await EncryptAnewAsync(progress, whyNotSwept);
            if (unfinished is not null && progress.Obstacle is null) await RetireAsync(progress, unfinished);
        }
#pragma warning disable CA1031 // A step that fails drops nothing, and the next one tries again.
        catch (Exception e)
#pragma warning restore CA1031
        {
            var why = e is IOException ? e.Message : Quotes.TraceOf(e);
            if (progress.Obstacle is not null) progress.Obstacle = why;
            if (IsNews(progress, why))
                context.Events.Publish(new HousekeepingFailed($"the old sealing key stays, and the agent retries: {why}"));
        }
    }

    private async Task EncryptAnewAsync(Progress progress, string? whyNotSwept)
    {
        parts.EncryptFilesAnew();
        foreach (var protocol in protocols) await protocol.EncryptAnewAsync();
        progress.Obstacle = whyNotSwept;
        if (whyNotSwept is null) parts.Tell("the stored data are encrypted with the new sealing key");
    }

    private async Task RetireAsync(Progress progress, HashSet<OperationId> unfinished)
    {
        var groups = protocols.SelectMany(static protocol => protocol.Groups).ToList();
        unfinished.UnionWith(groups.SelectMany(static group => group.Open(static _ => true)).Select(static operation => operation.Id));

        // A change that was signed just before the renewal may not be recorded yet.
        var isEarly = context.Time.GetElapsedTime(progress.BegunAt) < period / KeySweep.EarlyPart;
        if (progress.Sealed is null && await AwaitedAsync(progress, groups) is { Count: > 0 } awaited)
        {
            var more = awaited.Count > NamesMax ? $" and {awaited.Count - NamesMax} more" : "";
            Tell(progress, $"stays until these sites have been up for a while: {string.Join(", ", awaited.Take(NamesMax))}{more}");
        }
        else if (isEarly || (progress.Sealed ??= unfinished).Overlaps(unfinished))
        {
            Tell(progress, "stays until earlier changes are finished. Run 'cheops operations' to see them");
        }
        else
        {
            Change(progress, static keys => keys with { Former = [], Signers = 0 });
            Tell(progress, "was overwritten, since nothing needs it any more");
        }
    }

    // Of the sites without a lasting link, only those count that share a group.
    private async Task<List<string>> AwaitedAsync(Progress progress, List<ISiteGroup> groups)
    {
        var partners = groups.SelectMany(static group => group.RemainingSites).ToHashSet(StringComparer.Ordinal);
        var sites = context.Mesh.Sites.Where(site =>
            !site.IsSelf && (!site.IsOccasional || partners.Contains(site.Name)) && !progress.Informed.Contains(site.Name)).ToList();
        foreach (var (site, isUp) in sites.Zip(await Task.WhenAll(sites.Select(IsUpAsync))))
        {
            if (!isUp) progress.UpSince.Remove(site.Name);
            else if (!progress.UpSince.TryAdd(site.Name, context.Time.GetTimestamp())
                && context.Time.GetElapsedTime(progress.UpSince[site.Name]) >= period) progress.Informed.Add(site.Name);
        }

        return [.. sites.Select(static site => site.Name).Except(progress.Informed).Order(StringComparer.Ordinal)];
    }

    private async Task<bool> IsUpAsync(SiteStatus site)
    {
        try
        {
            if (site.IsOccasional) await context.Mesh.ReachAsync(site.Name);
            return site.IsOccasional || site.State == SiteState.Up;
        }
        catch (IOException)
        {
            return false;
        }
    }

    // Another renewal may have come meanwhile, whose former key is still needed.
    private void Change(Progress progress, Func<KeyHistory, KeyHistory> change) =>
        seal.Change(keys => keys.Current == progress.Keys ? change(keys) : keys);

    private void Tell(Progress progress, string state)
    {
        if (seal.Keys.Current == progress.Keys && IsNews(progress, state)) parts.Tell($"the old sealing key {state}");
    }

    private static bool IsNews(Progress progress, string state) => progress.Told != (progress.Told = state);

    private sealed record Progress(KeySet Keys, long BegunAt)
    {
        public string? Obstacle { get; set; } = UnderWay;

        public string Told { get; set; } = "";

        /// <summary>The changes that may be sealed for a former key, or signed by one; null until they are known.</summary>
        public HashSet<OperationId>? Sealed { get; set; }

        public Dictionary<string, long> UpSince { get; } = new(StringComparer.Ordinal);

        /// <summary>The sites that know the new key, and have had the time to send what they had sealed before.</summary>
        public HashSet<string> Informed { get; } = new(StringComparer.Ordinal);
    }
}

/// <summary>What replication needs of the agent after a renewal of the sealing key.</summary>
/// <param name="EncryptFilesAnew">Rewrites the files that a former key opens; throws <see cref="IOException"/> when it cannot.</param>
/// <param name="Tell">Told how the end of the former keys goes on.</param>
internal sealed record RenewalParts(Action EncryptFilesAnew, Action<string> Tell);

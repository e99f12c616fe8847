using System.Collections.Immutable;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Records;

/// <summary>
/// All that the sites share of one replicant. It is an observed-remove set: sites that have applied the same deltas, each after its
/// causes, have the same facts.
/// </summary>
/// <remarks>A record may hold very many actions, so no step that every change takes visits them all.</remarks>
/// <param name="key">The replicant.</param>
internal sealed class MergeRecord(ReplicantKey key)
{
    // Each writer's changes, in the order of their numbers.
    private readonly List<List<Change>> _chains = [];
    private readonly List<Change> _edits = [];
    private readonly List<Fact> _ofSites = [];
    private readonly List<Fact> _remarks = [];

    public ReplicantKey Key => key;

    /// <summary>Told of each fact that comes (the first is null), changes, or goes (the second is null).</summary>
    public Action<Fact?, Fact?>? Changed { get; set; }

    public bool IsEmpty => _chains.Count + _ofSites.Count + _remarks.Count == 0;

    public IReadOnlyList<List<Change>> Chains => _chains;

    public IEnumerable<Change> Changes => _chains.SelectMany(static chain => chain);

    /// <summary>All changes but the actions, in the order of their stamps.</summary>
    public IReadOnlyList<Change> Edits => _edits;

    /// <summary>The facts that are neither changes nor a site's own state: notes and rulings.</summary>
    public IReadOnlyList<Fact> Remarks => _remarks;

    public IEnumerable<Fact> Facts => _ofSites.Concat(_remarks).Concat(Changes);

    public IEnumerable<SiteProgress> Progresses => _ofSites.OfType<SiteProgress>();

    public IEnumerable<Replica> Replicas => _ofSites.OfType<Replica>();

    /// <summary>The latest create; null when the resource does not exist.</summary>
    public Change? Base => _edits.FindLast(static change => change.Kind == ChangeKind.Create);

    /// <summary>The fields that actions have changed at any site.</summary>
    public List<string> Touched => [.. Progresses.SelectMany(static progress => progress.Touched).Distinct().Order(StringComparer.Ordinal)];

    public long HighestStamp
    {
        get
        {
            var highest = _edits.Count == 0 ? 0 : _edits[^1].Stamp;
            foreach (var progress in Progresses) highest = Math.Max(highest, progress.Stamp);
            return highest;
        }
    }

    public SiteProgress ProgressOf(string site) => Of<SiteProgress>(site) ?? SiteProgress.None;

    public Replica? ReplicaOf(string site) => Of<Replica>(site);

    public bool IsLive(Dot create) => Find(create) is not null;

    /// <summary>Whether a site's replica is just what the changes that it has passed have made of it.</summary>
    public bool IsWhole(SiteProgress progress) =>
        progress.Deviation == Deviation.None && (progress.Unapplied.IsEmpty || progress.Unapplied.All(one => Find(one.Change) is null));

    /// <summary>Whether a site has denied a user the right to a request that has changed fields without setting them.</summary>
    public bool IsForbiddenAction(UnappliedChange unapplied) =>
        unapplied.Result.Status == 403 && Find(unapplied.Change) is { Touched.IsEmpty: false };

    /// <summary>A site's replica, unless all that it stands for was deleted.</summary>
    public Replica? LiveReplicaOf(string site)
    {
        var replica = ReplicaOf(site);
        foreach (var create in replica?.Creates ?? [])
        {
            if (IsLive(create)) return replica;
        }

        return null;
    }

    public Change? Find(Dot dot) =>
        ChainOf(dot.Writer) is { } chain && CountUpTo(chain, dot.Number) is > 0 and var count && chain[count - 1].Dot == dot
            ? chain[count - 1]
            : null;

    /// <summary>The first changes that a site has not passed, in the order of their stamps.</summary>
    public List<Change> Ahead(VersionVector passed, int countMax)
    {
        var ahead = new List<Change>();
        foreach (var chain in _chains)
        {
            var from = CountUpTo(chain, passed[chain[0].Dot.Writer]);
            for (var at = from; at < chain.Count && at - from < countMax; at++) ahead.Add(chain[at]);
        }

        if (ahead.Count > 1) ahead.Sort(static (one, other) => one.IsAfter(other) ? 1 : other.IsAfter(one) ? -1 : 0);
        if (ahead.Count > countMax) ahead.RemoveRange(countMax, ahead.Count - countMax);
        return ahead;
    }

    public void Apply(Delta delta)
    {
        foreach (var fact in delta.Added) Add(fact);
        if (delta.Removed is [var only]) Remove(only.Dot, [only.Path]);
        else if (!delta.Removed.IsEmpty) RemoveAll(delta.Removed);
    }

    /// <summary>
    /// Merges another site's whole record. What only one has stays unless the other has seen it, and so has taken it out.
    /// </summary>
    /// <param name="seen">What this site had seen of the group.</param>
    /// <param name="theirs">The other site's facts.</param>
    /// <param name="theySaw">What it had seen.</param>
    public void Join(VersionVector seen, IEnumerable<Fact> theirs, VersionVector theySaw)
    {
        var others = new Dictionary<Dot, Fact>();
        foreach (var fact in theirs) others[fact.Dot] = fact;
        foreach (var own in Facts.Reverse().ToList())
        {
            if (!others.TryGetValue(own.Dot, out var other))
            {
                if (theySaw.Covers(own.Dot)) Remove(own.Dot);
            }
            else if (own is Change { Values.IsEmpty: false } change && other is Change same)
            {
                var left = new HashSet<string>(same.Values.Select(static value => value.Path), StringComparer.Ordinal);
                Shrink(change with { Values = change.Values.RemoveAll(value => !left.Contains(value.Path)) });
            }
        }

        foreach (var fact in theirs.Where(fact => !seen.Covers(fact.Dot))) Add(fact);
    }

    public void Clear()
    {
        foreach (var fact in Facts.Reverse().ToList()) Remove(fact.Dot);
    }

    public void Add(Fact fact)
    {
        if (fact is Change change)
        {
            if (Find(fact.Dot) is not null) return;
            if (ChainOf(fact.Dot.Writer) is not { } chain) _chains.Add(chain = []);

            chain.Insert(CountUpTo(chain, fact.Dot.Number), change);
            if (change.Kind != ChangeKind.Action) _edits.Insert(_edits.FindLastIndex(change.IsAfter) + 1, change);
        }
        else if (fact is SiteProgress or Replica)
        {
            // A site that has forgotten its last one cannot take it out.
            if ((fact is Replica ? Of<Replica>(fact.Site) : (Fact?)Of<SiteProgress>(fact.Site)) is { } known)
            {
                if (!known.Dot.IsBefore(fact.Dot)) return;

                Remove(known.Dot);
                if (fact is SiteProgress progress) fact = KeepingPassed(progress, (SiteProgress)known);
            }

            _ofSites.Add(fact);
        }
        else
        {
            _remarks.Add(fact);
        }

        Changed?.Invoke(null, fact);
    }

    public void Remove(Dot dot)
    {
        if (Find(dot) is not { } change)
        {
            if (!RemoveFrom(_ofSites, dot)) RemoveFrom(_remarks, dot);
            return;
        }

        var chain = ChainOf(dot.Writer)!;
        chain.RemoveAt(CountUpTo(chain, dot.Number) - 1);
        if (chain.Count == 0) _chains.Remove(chain);
        if (change.Kind != ChangeKind.Action) _edits.RemoveAt(_edits.FindLastIndex(one => one.Dot == dot));
        Changed?.Invoke(change, null);
    }

    /// <summary>Replaces a change by itself with fewer values, or without its request.</summary>
    public void Shrink(Change change)
    {
        var chain = ChainOf(change.Dot.Writer)!;
        var at = CountUpTo(chain, change.Dot.Number) - 1;
        (var former, chain[at]) = (chain[at], change);
        if (change.Kind != ChangeKind.Action) _edits[_edits.FindLastIndex(one => one.Dot == change.Dot)] = change;
        Changed?.Invoke(former, change);
    }

    /// <summary>How many changes of a chain have at most some number.</summary>
    public static int CountUpTo(List<Change> chain, long number)
    {
        var (low, high) = (0, chain.Count);
        while (low < high)
        {
            if (chain[(low + high) / 2].Dot.Number <= number) low = ((low + high) / 2) + 1;
            else high = (low + high) / 2;
        }

        return low;
    }

    // A site that has dropped a finished record reports from nothing again. One that has lost data may still hold that record's changes.
    private SiteProgress KeepingPassed(SiteProgress progress, SiteProgress former)
    {
        foreach (var chain in _chains)
        {
            var writer = chain[0].Dot.Writer;
            if (progress.Passed[writer] < former.Passed[writer] && HasFinished(former, chain))
                progress = progress with { Passed = progress.Passed.With(new Dot(writer, former.Passed[writer])) };
        }

        return progress;

        static bool HasFinished(SiteProgress site, List<Change> chain) =>
            chain.TrueForAll(change => !site.Passed.Covers(change.Dot) || site.IsPast(change));
    }

    private void RemoveAll(ImmutableArray<Removal> removals)
    {
        foreach (var ofOne in removals.GroupBy(static removal => removal.Dot, static removal => removal.Path))
            Remove(ofOne.Key, new HashSet<string>(ofOne, StringComparer.Ordinal));
    }

    private void Remove(Dot dot, HashSet<string> paths)
    {
        if (paths.Contains("")) Remove(dot);
        else if (Find(dot) is { } change) Shrink(change with { Values = change.Values.RemoveAll(value => paths.Contains(value.Path)) });
    }

    private bool RemoveFrom(List<Fact> facts, Dot dot)
    {
        var at = 0;
        while (at < facts.Count && facts[at].Dot != dot) at++;
        if (at == facts.Count) return false;

        var removed = facts[at];
        facts.RemoveAt(at);
        Changed?.Invoke(removed, null);
        return true;
    }

    private List<Change>? ChainOf(long writer)
    {
        foreach (var chain in _chains)
        {
            if (chain[0].Dot.Writer == writer) return chain;
        }

        return null;
    }

    private T? Of<T>(string site)
        where T : Fact
    {
        foreach (var fact in _ofSites)
        {
            if (fact is T found && fact.Site == site) return found;
        }

        return null;
    }
}

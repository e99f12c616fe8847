using System.Globalization;
using System.Text.RegularExpressions;
using Cheops.Tests.Simulation.Checkers;

namespace Cheops.Tests.Simulation.Merging;

/// <summary>Judges one item of <c>&amp;~</c> at rest. Each value is written by one request, so a value names its user.</summary>
internal sealed class MergeJudge
{
    public const string Equal = "equal at rest, or told";
    public const string Kept = "nothing acknowledged is lost";
    public const string NoConflict = "no conflict without a cause";
    public const string Once = "an action runs once";
    public const string Deleted = "deleted is what was known";
    public const string Forward = "no field goes back";
    public const string AsUser = "as its user, after its causes";
    public const string Alone = "a change needs no message";

    private const int AnswerMaxMs = 2_000;
    private const int DriftMaxMs = 100;

    private readonly MergeHistory _history;
    private readonly Item _item;
    private readonly IReadOnlyList<ItemAtRest> _sites;
    private readonly Dictionary<string, ItemRequest> _requests;
    private readonly List<ItemWrite> _writes;

    // The first write for each request is the user's own. Agents have made all others.
    private readonly List<ItemWrite> _originals;

    public MergeJudge(MergeHistory history, Item item, IReadOnlyList<ItemAtRest> sites)
    {
        (_history, _item, _sites) = (history, item, sites);
        _requests = history.Requests.ToDictionary(request => request.Id);
        _writes = history.Writes.FindAll(write => write.Item == item.Name);
        var first = history.Writes.DistinctBy(write => write.Request).ToDictionary(write => write.Request, write => write.Site);
        _originals = [.. _writes.DistinctBy(write => write.Request)
            .Where(write => _requests.ContainsKey(write.Request) && first[write.Request] == write.Site)];
    }

    private IEnumerable<ItemWrite> Acknowledged => _originals.Where(write => _requests[write.Request].IsAcknowledged);

    private IEnumerable<ItemWrite> Copies => _writes.Where(write => !_originals.Contains(write));

    private IEnumerable<ItemAtRest> InStep => _sites.Where(site => !site.IsToldApart);

    // A resource of which only a lost disk knew is its site's own. So is one whose create is told as in doubt.
    private IEnumerable<ItemAtRest> Replicas => InStep.Where(site =>
        site.IsListed || site.Replica.Count == 0 || !(_history.LostAtMs.ContainsKey(site.Site) || Conflicts.Any(IsDoubt)));

    private IReadOnlyList<ToldConflict> Conflicts => _sites[0].Conflicts;

    private bool HasLostData => _item.Sites.Any(_history.LostAtMs.ContainsKey);

    private bool WasDeleted =>
        _history.Writes.Exists(write => write.Effect == Effect.Delete && (write.Item == _item.Name || write.Item == _item.Container));

    // Such a site cannot see the item. It goes with its container, as each site's own resources do.
    private bool IsDeletedFromOutside => _history.Writes.Exists(write => write.Effect == Effect.Delete && write.Item == _item.Container
        && _requests.TryGetValue(write.Request, out var request) && !_item.Sites.Contains(request.Site));

    // Clients change one field at a time, so any more were changed by a request from a stale read.
    private bool HasStaleWrite =>
        _originals.Exists(write => write.Effect == Effect.Change && write.Changed.Count(name => name != MergeHistory.Order) > 1);

    private bool IsCountSet => _originals.Exists(write => write.Effect == Effect.Change && write.Changed.Contains(MergeHistory.Count));

    // No site has a reason to insist, and there is one create.
    private bool MergesFreely => _item.Usage is Usage.OwnFields or Usage.SameFields && !HasLostData;

    /// <summary>The promises that are broken.</summary>
    public IEnumerable<Violation> Judge() =>
    [
        .. JudgeEquality(), .. Broken(Kept, Losses()), .. Broken(NoConflict, NeedlessConflicts()), .. Broken(Once, WrongActions()),
        .. Broken(Deleted, WrongDeletions()), .. Broken(Forward, StepsBack()), .. Broken(AsUser, WrongWriters().Concat(EarlyActions())),
        .. Broken(Alone, Waits()),
    ];

    /// <summary>Judges only whether the sites are equal.</summary>
    public IEnumerable<Violation> JudgeEquality() => Broken(Equal, Differences());

    private IEnumerable<Violation> Broken(string promise, IEnumerable<string> details) =>
        details.Select(detail => new Violation(promise, $"{_item.Name}: {detail}"));

    private IEnumerable<string> Differences()
    {
        foreach (var site in _sites.Where(site => !site.Conflicts.ToHashSet().SetEquals(Conflicts)))
            yield return $"{site.Site} lists [{string.Join(", ", site.Conflicts)}], {_sites[0].Site} [{string.Join(", ", Conflicts)}]";

        var replicas = Replicas.ToList();
        if (replicas.DistinctBy(site => Show(site.Replica)).Count() > 1)
            yield return string.Join("; ", replicas.Select(site => $"{site.Site} has {Show(site.Replica)}"));
        foreach (var site in replicas.Where(site => site.IsListed != site.Replica.Count > 0))
            yield return $"{site.Site} has {Show(site.Replica)}, and lists {(site.IsListed ? "a" : "no")} replicant";
        foreach (var site in _sites.Where(site => site.IsToldApart && !MayStayApart(site.Site)))
            yield return $"{site.Site} stays apart with {Show(site.Replica)}, though its service would take the merge";
    }

    private bool IsDoubt(ToldConflict conflict) =>
        conflict.Kind == "action" && _item.Sites.Any(_history.Troubled.Contains)
            && (conflict.Lost.Contains("items?", StringComparison.Ordinal)
            || _history.Requests.Exists(request => request.Item == _item.Name && request.Status is 0 or >= 500));

    // What a controller writes between the two reads around an action is taken for that action's.
    private bool HasCause(ToldConflict conflict) => IsDoubt(conflict)
        || (conflict.Kind == "field" && HasStaleWrite && !_item.IsSequential)
        || (conflict.Field == "spec.tuned" && _writes.Exists(write => write.Effect == Effect.Action));

    private bool MayStayApart(string site) => _history.LostAtMs.ContainsKey(site)
        || (_item.Usage is Usage.Unwanted or Usage.Taken && site == _item.Sites[^1]);

    private IEnumerable<string> Losses() =>
        from write in Acknowledged
        where write.Effect is Effect.Create or Effect.Change && !IsDeletedFromOutside
        from name in write.Changed
        where IsValue(write, name) && !IsKept(write, name) && !IsLostWithDisk(write, name)
        select $"{name} = {write.After.GetValueOrDefault(name, "(removed)")} of {write.Request} does not show, and is no conflict";

    // Actions use up the stock at each site, and all creates begin with the same numbers.
    private static bool IsValue(ItemWrite write, string name) =>
        name is not (MergeHistory.Order or MergeHistory.Count) && (write.Effect == Effect.Change || write.After[name] == write.Request);

    private bool IsKept(ItemWrite write, string name)
    {
        var value = write.After.GetValueOrDefault(name);
        if (_sites.Any(site => site.Replica.GetValueOrDefault(name) == value)) return true;
        var replacing = _writes.Skip(_writes.IndexOf(write) + 1).Where(one => one.Effect == Effect.Action || _originals.Contains(one));
        var seeing = replacing.Where(later => later.Before.GetValueOrDefault(name) == value);
        if (seeing.Any(later => later.Effect == Effect.Delete || later.Changed.Contains(name))) return true;
        return Conflicts.Any(conflict => value is null
            ? conflict.Kind == "document" || conflict.Lost == "(removed)"
            : Regex.IsMatch(conflict.Lost, $@"(\b|u0022){value}\b"));
    }

    private bool IsLostWithDisk(ItemWrite write, string name) =>
        _history.LostAtMs.GetValueOrDefault(write.Site, -1) >= _requests[write.Request].AtMs && !_writes.Exists(copy =>
            copy.Site != write.Site && copy.Request == write.Request && copy.Changed.Contains(name));

    private IEnumerable<string> NeedlessConflicts()
    {
        if (HasLostData || (_item.Container is not null && WasDeleted)) yield break;
        if (!_item.IsSequential && _item.Usage != Usage.OwnFields) yield break;
        foreach (var conflict in Conflicts.Where(one => !HasCause(one))) yield return $"no changes have met, and there is {conflict}";
        if (!_item.IsSequential || !Acknowledged.Any() || _item.Usage == Usage.Unwanted || _originals is not [.., var last]) yield break;
        foreach (var site in Replicas.Where(site => Show(site.Replica) != Show(last.After)))
            yield return $"the last change left {Show(last.After)}, and {site.Site} has {Show(site.Replica)}";
    }

    private IEnumerable<string> WrongActions()
    {
        var runs = _writes.Where(write => write.Effect == Effect.Action).ToLookup(write => (write.Request, write.Site));
        foreach (var run in runs.Where(run => run.Count() > 1)) yield return $"{run.Key.Request} ran {run.Count()} times at {run.Key.Site}";
        if (WasDeleted) yield break;
        var actions = Acknowledged.Where(write => write.Effect == Effect.Action && !_history.LostAtMs.ContainsKey(write.Site)).ToList();
        var increments = _originals.Count(write => write.Effect == Effect.Action && write.Changed.Contains(MergeHistory.Count));
        var sure = actions.Count(write => write.Changed.Contains(MergeHistory.Count));
        foreach (var site in InStep.Where(site => site.Replica.Count > 0 && !_history.LostAtMs.ContainsKey(site.Site)))
        {
            foreach (var action in actions.Where(action => !runs.Contains((action.Request, site.Site))))
            {
                if (!Conflicts.Any(conflict => conflict.Kind == "action"))
                    yield return $"{action.Request} did not run at {site.Site}, and nobody is told";
            }

            if (IsCountSet) continue;
            var count = int.Parse(site.Replica[MergeHistory.Count], CultureInfo.InvariantCulture);
            if (count < sure || count > increments) yield return $"{site.Site} counts {count} after {sure} to {increments} increments";
        }
    }

    private IEnumerable<string> WrongDeletions()
    {
        foreach (var deletion in Acknowledged.Where(write => write.Effect == Effect.Delete && !IsLostWithDisk(write, MergeHistory.Birth)))
        {
            var birth = deletion.Before[MergeHistory.Birth];
            var returns = _writes.Skip(_writes.IndexOf(deletion)).Where(write => write.Site == deletion.Site).Select(write => write.After);
            var held = InStep.Where(site => site.IsListed).Select(site => site.Replica).Concat(HasLostData ? [] : returns);
            if (held.Any(replica => replica.GetValueOrDefault(MergeHistory.Birth) == birth))
                yield return $"{deletion.Request} deleted what {birth} created, and it is back";
        }

        if (_sites.Any(site => site.Replica.Count > 0) || (_item.Container is not null && WasDeleted)) yield break;
        foreach (var create in Acknowledged.Where(write => write.Effect == Effect.Create && !IsLostWithDisk(write, MergeHistory.Birth)))
        {
            if (!_originals.Exists(write => write.Effect == Effect.Delete && write.MayKnow.Contains(create.Request)))
                yield return $"what {create.Request} created is gone, and no deletion knew of it";
        }
    }

    private IEnumerable<string> StepsBack()
    {
        if (!MergesFreely) yield break;
        foreach (var (copy, name, value) in CopiedValues())
        {
            var held = _writes.Take(_writes.IndexOf(copy)).Where(write => write.Site == copy.Site);
            if (name == "power" && HasStaleWrite) continue;
            if (!name.Contains('[') && AuthorsOf(name, value).Count() == 1 && held.Any(one => one.Before.GetValueOrDefault(name) == value))
                yield return $"{name} went back to {value} at {copy.Site}";
        }

        if (_history.AreClocksWrong || WasDeleted) yield break;
        var changes = _originals.Where(write => write.Effect == Effect.Change);
        foreach (var name in changes.SelectMany(write => write.Changed.Where(name => IsValue(write, name))).Distinct())
        {
            var rivals = changes.Where(write => write.Changed.Contains(name)).ToList();
            var (last, requests) = (rivals[^1], rivals.ConvertAll(write => _requests[write.Request]));
            if (name.Contains('[') || !requests.TrueForAll(request => request.IsAcknowledged)) continue;
            if (rivals.Exists(write => _history.Troubled.Contains(write.Site))) continue;
            if (requests.SkipLast(1).Any(request => request.AnsweredAtMs + DriftMaxMs > requests[^1].AtMs)) continue;
            if (InStep.Any(site => site.Replica.GetValueOrDefault(name) != last.After.GetValueOrDefault(name)))
                yield return $"{last.Request} was the last to change {name}, and has not won";
        }
    }

    private IEnumerable<(ItemWrite Copy, string Name, string Value)> CopiedValues() =>
        from copy in Copies
        where copy.Effect is Effect.Create or Effect.Change
        from name in copy.Changed
        where name is not (MergeHistory.Order or MergeHistory.Count) && copy.After.ContainsKey(name)
        select (copy, name, copy.After[name]);

    private IEnumerable<ItemWrite> AuthorsOf(string name, string value) =>
        _originals.Where(write => write.After.GetValueOrDefault(name) == value && write.Changed.Contains(name));

    private IEnumerable<string> WrongWriters()
    {
        foreach (var write in _writes.Where(write => !_item.Sites.Contains(write.Site)))
            yield return $"{write.Request} was written at {write.Site}, outside the scope";
        foreach (var copy in Copies)
        {
            // After a loss of data, no user's request may be left to write as.
            var isForeign = _requests.TryGetValue(copy.Request, out var request) && request.User != copy.User;
            if (isForeign || copy.User == MergeHistory.Controller || (copy.User == MergeHistory.Agent && !HasLostData))
                yield return $"an agent wrote {copy.Request} as {copy.User} at {copy.Site}";
        }

        if (!MergesFreely) yield break;
        foreach (var (copy, name, value) in CopiedValues())
        {
            // An element that a user adds anew gets back the newer values within it.
            var isAdded = name.Contains('[') && _originals.Exists(write => write.Request == copy.Request && write.Changed.Contains(name)
                && !write.Before.ContainsKey(name));
            if (isAdded && AuthorsOf(name, value).Any()) continue;
            if (AuthorsOf(name, value).All(author => author.User != copy.User))
                yield return $"{name} = {value} was written at {copy.Site} as {copy.User}, who never set it";
        }
    }

    private IEnumerable<string> EarlyActions()
    {
        var runs = _writes.Where(write => write.Effect == Effect.Action).ToLookup(write => write.Site, write => write.Request);
        return
            from action in Acknowledged
            where action.Effect == Effect.Action && !HasLostData
            from cause in runs[action.Site].TakeWhile(request => request != action.Request)
            where _requests[cause].IsAcknowledged
            from site in runs
            where site.SkipWhile(request => request != action.Request).Contains(cause)
            select $"{action.Request} ran before its cause {cause} at {site.Key}";
    }

    private IEnumerable<string> Waits() =>
        from request in _history.Requests
        where request.Item == _item.Name && _item.Sites.Contains(request.Site) && !_history.Troubled.Contains(request.Site)
        let meetsDeletion = request.Status == 503 && _item.Container is not null && WasDeleted
        where (request.Status is 0 or >= 500 && !meetsDeletion) || request.AnsweredAtMs - request.AtMs > AnswerMaxMs
        select $"{request.Id} got {request.Status} at {request.Site} after {request.AnsweredAtMs - request.AtMs} ms";

    private static string Show(IReadOnlyDictionary<string, string> fields) =>
        $"{{{string.Join(' ', fields.Select(one => $"{one.Key}={one.Value}").Order(StringComparer.Ordinal))}}}";
}

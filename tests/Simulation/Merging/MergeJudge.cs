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
    public const string OneToOne = "ids one to one";
    public const string Alone = "a change needs no message";

    private const int AnswerMaxMs = 2_000;
    private const int DriftMaxMs = 100;

    private readonly MergeHistory _history;
    private readonly Item _item;
    private readonly IReadOnlyList<ItemAtRest> _sites;
    private readonly Allowances _allowances;
    private readonly Dictionary<string, ItemRequest> _requests;
    private readonly List<ItemWrite> _writes;

    // The first write for each request is the user's own. Agents have made all others.
    private readonly List<ItemWrite> _originals;

    public MergeJudge(MergeHistory history, Item item, IReadOnlyList<ItemAtRest> sites, Allowances allowances)
    {
        (_history, _item, _sites, _allowances) = (history, item, sites, allowances);
        _requests = history.Requests.ToDictionary(request => request.Id);
        _writes = history.Writes.FindAll(write => write.Item == item.Name);
        var first = history.Writes.DistinctBy(write => write.Request).ToDictionary(write => write.Request, write => write.Site);
        _originals = [.. _writes.DistinctBy(write => write.Request)
            .Where(write => _requests.ContainsKey(write.Request) && first[write.Request] == write.Site)];
    }

    private IEnumerable<ItemWrite> Acknowledged => _originals.Where(write => _requests[write.Request].IsAcknowledged);

    private IEnumerable<ItemWrite> Copies => _writes.Where(write => !_originals.Contains(write));

    private IEnumerable<ItemAtRest> InStep => _sites.Where(site => !site.IsToldApart);

    private IEnumerable<ItemAtRest> Replicas => InStep.Where(site => site.IsListed || site.Replica.Count == 0 || !IsOwn(site));

    private IReadOnlyList<ToldConflict> Conflicts => _sites[0].Conflicts;

    private bool HasLostData => _item.Sites.Any(_history.LostAtMs.ContainsKey);

    // A site that has lost its data cannot tell whether it has run an action. Else a loss explains nothing before the site had the item.
    private bool HasForgotten => _item.Sites.Any(site => CreatesBeforeLoss(site).Any())
        || (HasLostData && _writes.Exists(write => write.Effect == Effect.Action));

    private bool WasDeleted =>
        _history.Writes.Exists(write => write.Effect == Effect.Delete && (write.Item == _item.Name || write.Item == _item.Container));

    private bool WasContainerDeleted => _history.Writes.Exists(write => write.Effect == Effect.Delete && write.Item == _item.Container);

    // A client means to change one field. Its request changes others only if it sends back what it has read, and that is stale.
    private IEnumerable<string> StaleFields => _originals.Where(write => write.Effect == Effect.Change)
        .SelectMany(write => write.Changed.Where(name => name != MergeHistory.Order && name != _requests[write.Request].Meant));

    private bool IsCountSet => _originals.Exists(write => write.Effect == Effect.Change && write.Changed.Contains(MergeHistory.Count));

    // No site has a reason to insist, and there is one create.
    private bool MergesFreely => _item.Usage is Usage.OwnFields or Usage.SameFields && !HasLostData;

    /// <summary>The promises that are broken, of those that every operator makes.</summary>
    public IEnumerable<Violation> Judge() =>
    [
        .. JudgeEquality(), .. Broken(Kept, Losses()), .. Broken(NoConflict, NeedlessConflicts()), .. Broken(Once, WrongActions()),
        .. Broken(Deleted, WrongDeletions()), .. Broken(Forward, StepsBack()), .. Broken(AsUser, WrongWriters().Concat(EarlyActions())),
        .. Broken(OneToOne, Duplicates()),
    ];

    /// <summary>Judges whether each site has answered by itself.</summary>
    public IEnumerable<Violation> JudgeWaits() => Broken(Alone, Waits());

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
        foreach (var site in _sites.Where(site => site.IsToldApart && !MayStayApart(site)))
            yield return $"{site.Site} stays apart with {Show(site.Replica)}, though its service would take the merge";
    }

    private bool Excuse(Allowance name, string request, bool applies) => _allowances.Excuse(name, request, applies);

    private bool IsOwn(ItemAtRest site)
    {
        var create = site.Replica[MergeHistory.Birth];
        var isKnown = _sites.Any(other => other.IsListed && other.Replica.GetValueOrDefault(MergeHistory.Birth) == create);
        var isForgotten = !isKnown && CreatesBeforeLoss(site.Site).Any(write => write.After[MergeHistory.Birth] == create);
        return Excuse(Allowance.OwnAfterLoss, create, isForgotten)
            || Excuse(Allowance.OwnAfterDoubt, create, Conflicts.Any(conflict => conflict.Request == create && IsDoubt(conflict)));
    }

    private IEnumerable<ItemWrite> CreatesBeforeLoss(string site) => _writes.Where(write =>
        write.Site == site && write.Effect == Effect.Create && write.AtMs <= _history.LostAtMs.GetValueOrDefault(site, -1));

    private IEnumerable<string> Duplicates() =>
        from site in _sites
        where site.Resources > 1
        let forgotten = CreatesBeforeLoss(site.Site).Count()
        where !Excuse(Allowance.DuplicateAfterLoss, $"{_item.Name} {site.Site}", site.Resources <= forgotten + 1)
        select $"{site.Site} has {site.Resources} replicas";

    // A request's own site may lose its response. Any site may lose that of a create.
    private bool IsDoubt(ToldConflict conflict) => _requests.GetValueOrDefault(conflict.Request ?? "") is { } request
        && ((request.Status is 0 or >= 500 && _history.Troubled.Contains(request.Site))
            || (_originals.Exists(write => write.Request == request.Id && write.Effect == Effect.Create)
                && _item.Sites.Any(_history.Troubled.Contains)));

    private bool HasCause(ToldConflict conflict)
    {
        var isOfStaleWrite = !_item.IsSequential && StaleFields.Any(conflict.IsOf);
        var isOfChange = _originals.Exists(write => write.Effect is Effect.Change or Effect.Action && write.Changed.Any(conflict.IsOf));
        var isOfController = conflict.IsOf(Stores.Tuned) && _item.Sites.Any(HasControllerMetAction);
        return Excuse(Allowance.ConflictOfDoubt, conflict.Id, IsDoubt(conflict))
            || Excuse(Allowance.ConflictOfStaleWrite, conflict.Id, isOfStaleWrite)
            || Excuse(Allowance.ConflictOfController, conflict.Id, isOfController)
            || Excuse(Allowance.ConflictAfterLoss, conflict.Id, HasForgotten)
            || Excuse(Allowance.ConflictOfReplacedValue, conflict.Id, _originals.Exists(write => MetOtherValue(write, conflict)))
            || Excuse(Allowance.ConflictWithContainer, conflict.Id, WasContainerDeleted && (conflict.Kind != "field" || isOfChange));
    }

    private bool HasControllerMetAction(string site)
    {
        var writes = _writes.FindAll(write => write.Site == site);
        return writes.Zip(writes.Skip(1)).Any(pair => IsMet(pair.First, pair.Second) || IsMet(pair.Second, pair.First));

        static bool IsMet(ItemWrite one, ItemWrite other) => one.User == MergeHistory.Controller && other.Effect == Effect.Action;
    }

    // The action has changed a field that was set before and after it, and a site that lacks the action has left out the earlier value.
    private bool MetOtherValue(ItemWrite action, ToldConflict conflict)
    {
        if (action.Effect != Effect.Action || action.Request != conflict.Request) return false;
        if (!_item.Sites.Any(_history.Troubled.Contains)) return false;

        var at = _originals.IndexOf(action);
        var lacking = _item.Sites.Where(site => !HasRun(action, site));
        return _originals.Skip(at).Any(SetsItsField)
            && _originals.Take(at).Where(SetsItsField).Any(earlier => lacking.Any(site => !HasRun(earlier, site)));

        bool SetsItsField(ItemWrite write) => write.Effect == Effect.Change && write.Changed.Intersect(action.Changed).Any();

        bool HasRun(ItemWrite original, string site) => _writes.Exists(write => write.Request == original.Request && write.Site == site);
    }

    // Whether a site may show something else than the last of the changes that were made in turn.
    private bool IsOutOfTurn(ItemWrite last, ItemAtRest site) =>
        Excuse(Allowance.ConflictWithContainer, last.Request, WasContainerDeleted && site.Replica.Count == 0)
        || Excuse(Allowance.ConflictAfterLoss, last.Request, HasForgotten && Conflicts.Count > 0)
        || Excuse(Allowance.LostWithDisk, last.Request, _originals.Exists(one => one.Changed.Any(name => WasOnLostDiskOnly(one, name))));

    private bool MayStayApart(ItemAtRest apart)
    {
        var site = apart.Site;
        var refuses = _item.Usage == Usage.Taken || _originals.Exists(write => write.After.ContainsKey(Stores.Unwanted));
        var hasForgotten = CreatesBeforeLoss(site).Any() || (_item.Usage == Usage.Limits && HasForgotten)
            || (apart.Replica.Count == 0 && HasForgottenContainer(site));
        return Excuse(Allowance.ToldApart, $"{_item.Name} {site}", hasForgotten || (refuses && site == _item.Sites[^1]));
    }

    // The site still lacks the container, and no other site has carried out the deletion.
    private bool HasForgottenContainer(string site) =>
        _history.Writes.FindLast(write => write.Site == site && write.Item == _item.Container) is { Effect: Effect.Delete } deletion
        && deletion.AtMs <= _history.LostAtMs.GetValueOrDefault(site, -1)
        && !_history.Writes.Exists(copy => copy.Site != site && copy.Item == deletion.Item && copy.Request == deletion.Request);

    private IEnumerable<string> Losses() =>
        from write in Acknowledged
        where write.Effect is Effect.Create or Effect.Change
        from name in write.Changed
        where IsValue(write, name) && !IsKept(write, name) && !IsLostWithDisk(write, name)
        select $"{name} = {write.After.GetValueOrDefault(name, "(removed)")} of {write.Request} does not show, and is no conflict";

    // Actions use up the stock at each site, and all creates begin with the same numbers.
    private static bool IsValue(ItemWrite write, string name) =>
        name is not (MergeHistory.Order or MergeHistory.Count) && (write.Effect == Effect.Change || write.After[name] == write.Request);

    private bool IsKept(ItemWrite write, string name)
    {
        var value = write.After.GetValueOrDefault(name);
        if (_sites.Any(site => site.Replica.Count > 0 && site.Replica.GetValueOrDefault(name) == value)) return true;
        var replacing = _writes.Skip(_writes.IndexOf(write) + 1).Where(one => one.Effect == Effect.Action || _originals.Contains(one));
        var seeing = replacing.Where(later => later.Before.GetValueOrDefault(name) == value);
        if (seeing.Any(later => later.Effect == Effect.Delete || later.Changed.Contains(name))) return true;
        if (value is not null)
            return IsTold(name, value) || Excuse(Allowance.ChangeTold, write.Request, WasContainerDeleted && IsNamed(write.Request));

        return Excuse(Allowance.RemovalTold, write.Request, IsRemovalTold(write, name))
            || Excuse(Allowance.RemovalDeleted, write.Request, WasDeleted && _sites.All(site => site.Replica.Count == 0));
    }

    private bool IsNamed(string request) => Conflicts.Any(conflict => conflict.Request == request);

    private bool IsTold(string name, string value) => Conflicts.Any(conflict => conflict.Document?.GetValueOrDefault(name) == value
        || (conflict.IsOf(name) && Regex.IsMatch(conflict.Lost, $@"(\b|u0022){value}\b")));

    // Equal conflicts show once, so the one that shows may be of another request that has removed the same field.
    private bool IsRemovalTold(ItemWrite write, string name) => Conflicts.Any(conflict => conflict.Document is { } document
        ? document.GetValueOrDefault(MergeHistory.Birth) == write.After[MergeHistory.Birth] && !document.ContainsKey(name)
        : conflict.IsOf(name) && conflict.Lost is "(removed)" or "[]");

    private bool IsLostWithDisk(ItemWrite write, string name) =>
        Excuse(Allowance.LostWithDisk, write.Request, WasOnLostDiskOnly(write, name));

    private bool WasOnLostDiskOnly(ItemWrite write, string name) =>
        _history.LostAtMs.GetValueOrDefault(write.Site, -1) >= _requests[write.Request].AtMs
        && !_writes.Exists(copy => copy.Site != write.Site && copy.Request == write.Request && copy.Changed.Contains(name));

    private IEnumerable<string> NeedlessConflicts()
    {
        if (!_item.IsSequential && _item.Usage != Usage.OwnFields) yield break;
        foreach (var conflict in Conflicts.Where(one => !HasCause(one))) yield return $"no changes have met, and there is {conflict}";
        if (!_item.IsSequential || !Acknowledged.Any() || _item.Usage == Usage.Unwanted || _originals is not [.., var last]) yield break;
        if (_sites.Any(site => site is { IsListed: false, Replica.Count: > 0 } && site.Site == last.Site && IsOwn(site))) yield break;
        foreach (var site in Replicas.Where(site => Show(site.Replica) != Show(last.After) && !IsOutOfTurn(last, site)))
            yield return $"the last change left {Show(last.After)}, and {site.Site} has {Show(site.Replica)}";
    }

    private IEnumerable<string> WrongActions()
    {
        var runs = _writes.Where(write => write.Effect == Effect.Action).ToLookup(write => (write.Request, write.Site));
        foreach (var run in runs.Where(run => run.Count() > 1)) yield return $"{run.Key.Request} ran {run.Count()} times at {run.Key.Site}";
        var increments = _originals.Count(write => write.Effect == Effect.Action && write.Changed.Contains(MergeHistory.Count));
        foreach (var site in Replicas.Where(site => site.Replica.Count > 0 && !_history.LostAtMs.ContainsKey(site.Site)))
        {
            var actions = Acknowledged
                .Where(write => write.Effect == Effect.Action && write.After[MergeHistory.Birth] == site.Replica[MergeHistory.Birth])
                .Where(write => runs.Contains((write.Request, site.Site)) || !IsActionLostWithDisk(write)).ToList();
            foreach (var action in actions.Select(action => action.Request).Where(action => !runs.Contains((action, site.Site))))
            {
                if (!Excuse(Allowance.ActionTold, action, IsNamed(action)))
                    yield return $"{action} did not run at {site.Site}, and nobody is told";
            }

            if (IsCountSet) continue;
            var sure = actions.Count(write => write.Changed.Contains(MergeHistory.Count));
            var count = int.Parse(site.Replica[MergeHistory.Count], CultureInfo.InvariantCulture);
            if (count < sure || count > increments) yield return $"{site.Site} counts {count} after {sure} to {increments} increments";
        }
    }

    private bool IsActionLostWithDisk(ItemWrite action) => IsLostWithDisk(action, action.Changed.FirstOrDefault(MergeHistory.Count));

    private IEnumerable<string> WrongDeletions()
    {
        foreach (var deletion in Acknowledged.Where(write => write.Effect == Effect.Delete))
        {
            var birth = deletion.Before[MergeHistory.Birth];
            var returns = _writes.Skip(_writes.IndexOf(deletion)).Where(write => write.Site == deletion.Site).Select(write => write.After);
            var held = InStep.Where(site => site.IsListed).Select(site => site.Replica).Concat(HasLostData ? [] : returns);
            if (held.Any(replica => replica.GetValueOrDefault(MergeHistory.Birth) == birth)
                && !IsLostWithDisk(deletion, MergeHistory.Birth))
            {
                yield return $"{deletion.Request} deleted what {birth} created, and it is back";
            }
        }

        if (_sites.Any(site => site.Replica.Count > 0)) yield break;
        foreach (var create in Acknowledged.Where(write => write.Effect == Effect.Create))
        {
            if (_originals.Exists(write => write.Effect == Effect.Delete && write.MayKnow.Contains(create.Request))) continue;
            if (IsLostWithDisk(create, MergeHistory.Birth)) continue;
            var isTold = IsTold(MergeHistory.Birth, create.Request) || IsNamed(create.Request);
            if (!Excuse(Allowance.CreateTold, create.Request, WasContainerDeleted && isTold))
                yield return $"what {create.Request} created is gone, and no deletion knew of it";
        }
    }

    private IEnumerable<string> StepsBack()
    {
        if (!MergesFreely) yield break;
        foreach (var (copy, name, value) in CopiedValues())
        {
            if (name.Contains('[') || AuthorsOf(name, value).Count() != 1) continue;
            if (EarlierAtItsSite(copy).LastOrDefault(one => one.Before.GetValueOrDefault(name) == value) is not { } held) continue;
            var anew = _history.TakenBackAt.GetValueOrDefault((copy.Site, copy.Item));
            var isAnew = _history.Writes.IndexOf(held) < anew && anew <= _history.Writes.IndexOf(copy);
            if (!Excuse(Allowance.TakenBack, copy.Request, isAnew) && !IsStaleSetter(copy, name, value) && !UndoesGivenUp(copy, name))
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

    private IEnumerable<ItemWrite> EarlierAtItsSite(ItemWrite write) =>
        _writes.Take(_writes.IndexOf(write)).Where(earlier => earlier.Site == write.Site);

    private bool WasHeld(ItemWrite copy, string name, string value) =>
        EarlierAtItsSite(copy).Any(write => write.After.GetValueOrDefault(name) == value);

    private bool IsStaleSetter(ItemWrite copy, string name, string value) =>
        Excuse(Allowance.StaleSetter, copy.Request, name == Stores.Power && StaleFields.Contains(name) && WasHeld(copy, name, value));

    private bool UndoesGivenUp(ItemWrite copy, string name) => Excuse(
        Allowance.GivenUpUndone, copy.Request,
        EarlierAtItsSite(copy).LastOrDefault(write => write.Changed.Contains(name)) is { } undone
        && _requests.GetValueOrDefault(undone.Request) is { Status: 502 }
        && _writes.TrueForAll(write => write.Request != undone.Request || write.Site == undone.Site));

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
            var isForeign = _requests.TryGetValue(copy.Request, out var request) && request.User != copy.User;
            var isRepair = _history.RepairedAt.TryGetValue((copy.Site, copy.Item), out var at) && _history.Writes.IndexOf(copy) >= at;
            var isOfAgent = copy.User == MergeHistory.Agent && !isRepair
                && !Excuse(Allowance.AgentAfterLoss, $"{copy.Item} {copy.Site}", RestoresAfterLoss(copy))
                && !Excuse(Allowance.AgentRestoresOwn, copy.Own ?? "", RestoresOwn(copy));
            if (isForeign || copy.User == MergeHistory.Controller || isOfAgent)
                yield return $"an agent wrote {copy.Request} as {copy.User} at {copy.Site}";
        }

        if (!MergesFreely) yield break;
        foreach (var (copy, name, value) in CopiedValues())
        {
            if (AuthorsOf(name, value).Any(author => author.User == copy.User) || IsStaleSetter(copy, name, value)) continue;
            if (UndoesGivenUp(copy, name)) continue;
            var isAdded = name.Contains('[') && _originals.Exists(write => write.Request == copy.Request && write.Changed.Contains(name)
                && !write.Before.ContainsKey(name));
            if (!Excuse(Allowance.ElementAddedAnew, copy.Request, isAdded && WasHeld(copy, name, value)))
                yield return $"{name} = {value} was written at {copy.Site} as {copy.User}, who never set it";
        }
    }

    // Each value must be one that a replica has had.
    private bool RestoresAfterLoss(ItemWrite copy) =>
        _item.Sites.Any(site => _history.LostAtMs.GetValueOrDefault(site, long.MaxValue) <= copy.AtMs)
        && copy.Changed.Where(name => name != MergeHistory.Order).All(name => _writes.Take(_writes.IndexOf(copy)).Any(earlier =>
            earlier.After.GetValueOrDefault(name) == copy.After.GetValueOrDefault(name)));

    private bool RestoresOwn(ItemWrite write) => !write.Changed.Any() && _requests.GetValueOrDefault(write.Own ?? "")?.OnlyAt == write.Site;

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
        where request.AnsweredAtMs - request.AtMs > AnswerMaxMs
            || (request.Status is 0 or >= 500 && !Excuse(Allowance.MeetsDeletion, request.Id, MeetsDeletion(request)))
        select $"{request.Id} got {request.Status} at {request.Site} after {request.AnsweredAtMs - request.AtMs} ms";

    private bool MeetsDeletion(ItemRequest request) => request.Status == 503 && _history.Writes.Exists(write =>
        write.Effect == Effect.Delete && write.Item == _item.Container && write.AtMs <= request.AnsweredAtMs);

    private static string Show(IReadOnlyDictionary<string, string> fields) =>
        $"{{{string.Join(' ', fields.Select(one => $"{one.Key}={one.Value}").Order(StringComparer.Ordinal))}}}";
}

using System.Collections.Immutable;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Baselines;

/// <summary>What a following site has made of an effect.</summary>
/// <param name="Baseline">Its baseline afterwards.</param>
/// <param name="Differing">The paths that lack the effect.</param>
/// <param name="Own">The paths of which its service has made values of its own.</param>
/// <param name="IsUnsure">Whether the baseline has taken folded fields that nothing shows to be right.</param>
internal sealed record FollowedEffect(Baseline Baseline, List<string> Differing, List<string> Own, bool IsUnsure);

/// <summary>Takes an operation's effect at the deciding site, and compares it at the others.</summary>
/// <remarks>
/// Data that are not read have one field: their digest, which is compared between sites, or their entity tag, which is not.
/// </remarks>
/// <param name="baseline">The baseline before the operation; an empty one for a create.</param>
/// <param name="after">The replica after it.</param>
/// <param name="written">What the request names.</param>
/// <param name="operation">The operation.</param>
internal sealed class EffectRules(Baseline baseline, ReplicaFields after, WrittenFields written, OperationId operation)
{
    /// <summary>Most strings of a create's response that are compared.</summary>
    private const int IssuedMax = 16;

    private readonly byte[] _salt = OperationEffect.SaltOf(operation);

    /// <summary>Whether a replica may have a change that was given up, which would explain a differing result.</summary>
    public bool IsUnverified { get; init; }

    /// <summary>Whether the request is for the item's own path, and so is no action.</summary>
    public bool IsOfItem { get; init; }

    /// <summary>For an action, the names of the fields that earlier ones of its kind have altered; default when none is known.</summary>
    public ImmutableArray<uint> UsuallyAltered { get; init; }

    /// <summary>The effect, and the baseline with it. Fields that had drifted stay so, unless the request has set them.</summary>
    /// <param name="before">The replica before the operation.</param>
    /// <param name="drifted">The names of the fields that had left the baseline by then.</param>
    /// <param name="issued">The strings that the service may have made up for a create.</param>
    public (Baseline Baseline, OperationEffect Effect) Take(ReplicaFields before, HashSet<uint> drifted, IEnumerable<Leaf> issued)
    {
        var altered = after.PathsDifferingFrom(before).ToList();
        var dropped = altered.Where(path => after[path] is { LooksOwn: true } && !written.IsAsWritten(path)).Select(FieldNames.Of)
            .Where(name => baseline.Find(name) is not null).ToHashSet();
        var paths = altered.Where(path => IsWatched(path) || BeginsToBeWatched(path, before)).Concat(written.Paths.Where(IsWatched));
        var renewals = paths.Select(path => baseline.Covering(path, WatchMarks.Latest))
            .Where(one => !dropped.Contains(one.Name) && !after.IsExempt(one.Name)).ToList();
        var staying = renewals.Where(one => drifted.Contains(one.Name) && !written.IsAsWritten(one.Path!)).Select(static one => one.Name)
            .ToHashSet();
        var renewed = baseline.WithoutLatest().Without(field => dropped.Contains(field.Name))
            .With(after, renewals.Where(one => !staying.Contains(one.Name)));

        var names = renewed.Fields.Where(static field => field.Has(WatchMarks.Latest)).Select(static field => field.Name)
            .Union(staying).Take(Baseline.FieldsMax).ToList();
        var (was, now) = (before.HashesOf(names, _salt), after.HashesOf(names, _salt));
        return (renewed, new(
        [
            .. names.Select(name => new EffectField(name, RoleOf(name, before, drifted.Count > 0), was[name], now[name])),
            .. dropped.Select(static name => new EffectField(name, EffectRole.Dropped, 0, 0)),
            .. issued.Take(IssuedMax).Select(leaf => new EffectField(leaf.Name, EffectRole.Issued, 0, leaf.HashWith(_salt))),
        ]));

        bool IsWatched(string path) => (after[path] ?? before[path] ?? new Leaf(path, "")).IsAmong(name => baseline.Find(name) is not null);
    }

    /// <summary>The effect of a write of data: the digest that the service shows of them.</summary>
    public OperationEffect TakeData() => new(
        [.. after.All.Where(static leaf => !leaf.LooksOwn)
            .Select(leaf => new EffectField(leaf.Name, EffectRole.Altered, 0, leaf.HashWith(_salt)))]);

    /// <summary>Compares this site's replica with the deciding site's effect.</summary>
    public FollowedEffect Follow(OperationEffect effect, bool isCreate)
    {
        var fields = effect.Fields.RemoveAll(field => field.Role is EffectRole.Issued or EffectRole.Dropped || after.IsExempt(field.Name));
        var hashes = after.HashesOf(fields.Select(static field => field.Name), _salt);
        var moved = fields.Any(field => hashes[field.Name] != field.After) ? baseline.MovedIn(after) : [];
        var (renewals, differing, own) = (new List<Renewal>(), new List<string>(), new List<string>());
        foreach (var field in fields)
        {
            var path = after.PathOf(field.Name) ?? written.Paths.FirstOrDefault(named => FieldNames.Of(named) == field.Name);
            var marks = MarksFor(field, hashes[field.Name], moved.Contains(field.Name), isFolded: path is not null && after[path] is null);
            var isDisputed = marks == WatchMarks.Lacking && !moved.Contains(field.Name) && MayBeDriftThere(field, hashes[field.Name]);
            renewals.Add(new(field.Name, path, (isDisputed ? WatchMarks.None : marks) | WatchMarks.Latest));
            if (marks == WatchMarks.Lacking) differing.Add(path ?? "");
            else if (marks == WatchMarks.Unshared && field.Role == EffectRole.Named && field.Before != field.After) own.Add(path ?? "");
        }

        var kept = baseline.WithoutLatest().Without(one => effect.Fields.Contains(new(one.Name, EffectRole.Dropped, 0, 0)));
        var isUnsure = fields.Any(one => one.Role == EffectRole.Uncompared && hashes[one.Name] != one.After && after.IsParent(one.Name));
        return new(kept.With(after, renewals.Concat(FilledHere(fields, isCreate))), differing, own, isUnsure);
    }

    /// <summary>The paths of the strings that this site's service has issued otherwise than the deciding site's.</summary>
    public IEnumerable<string> IssuedOtherwise(OperationEffect effect, IEnumerable<Leaf> issued) =>
        from leaf in issued
        where effect.Fields.Any(field => field.Role == EffectRole.Issued && field.Name == leaf.Name && field.After != leaf.HashWith(_salt))
        select leaf.Path;

    /// <summary>The baseline after an operation whose effect is not known. Of a change, it takes only what is shown as written.</summary>
    /// <param name="isCreate">Whether the operation has made the replica.</param>
    /// <param name="marks">What its fields get.</param>
    public Baseline Presume(bool isCreate, WatchMarks marks)
    {
        // Without the replica as it was before, a value that is only written back cannot be told from one that a user has set.
        var renewals = isCreate
            ? from leaf in after.All
              where BeginsToBeWatched(leaf.Path, ReplicaFields.None) && (leaf.LooksWritten || marks != WatchMarks.Guessed)
              select Renewal.Of(leaf.Path, marks | WatchMarks.Latest)
            : from path in written.Paths
              let watched = baseline.Find(FieldNames.Of(path))
              where watched is not null && written.IsAsWritten(path)
              select Renewal.Of(path, WatchMarks.Latest);
        return baseline.WithoutLatest().With(after, renewals);
    }

    /// <summary>
    /// The baseline after an operation whose result cannot be seen yet. The next comparison gives its fields their values.
    /// </summary>
    public Baseline Await(WatchMarks marks) => baseline.WithoutLatest().With(
        after,
        from path in written.Paths
        where after[path] is not { LooksOwn: true } || baseline.Find(FieldNames.Of(path)) is not null
        select baseline.Covering(path, marks | WatchMarks.Latest | WatchMarks.Lacking));

    private bool BeginsToBeWatched(string path, ReplicaFields before) => (after[path] ?? before[path])!.LooksOwn
        ? after[path] is not null && written.IsAsWritten(path)
        : after.AreAllUsers || written.Names(path);

    private EffectRole RoleOf(uint name, ReplicaFields before, bool hasDrifted)
    {
        var path = after.PathOf(name) ?? before.PathOf(name) ?? "";
        if (hasDrifted && !written.IsAsWritten(path)) return EffectRole.Uncompared;
        if (written.Names(path) || written.Paths.Any(named => FieldPointer.IsBelow(named, path))) return EffectRole.Named;
        if (!after.AreAllUsers || after.PathOf(name) is null) return EffectRole.Altered;
        return written.AreKnown || before.All.Count == 0 ? EffectRole.Filled : EffectRole.Named;
    }

    private WatchMarks MarksFor(EffectField field, uint hash, bool hasMoved, bool isFolded)
    {
        if (hash == field.After) return WatchMarks.None;
        var watched = baseline.Find(field.Name);
        var isUnshared = watched?.Has(WatchMarks.Unshared) == true;
        if (field.Role == EffectRole.Uncompared) return isUnshared ? WatchMarks.Unshared : WatchMarks.None;
        if (field.Role == EffectRole.Filled || (isUnshared && (field.Before == field.After || hasMoved))) return WatchMarks.Unshared;

        var isAlteredHere = hash != 0 && hash != field.Before && (watched is null || (hasMoved && !watched.Value.Has(WatchMarks.Lacking)));
        var isAlteredThere = field.After != 0 && field.After != field.Before;

        // A parent that fields are folded into has more than the request has named, and any of that may have drifted before.
        var mayHaveDrifted = IsUnverified || (isFolded && field.Before != 0);
        var isOwn = field.Role == EffectRole.Named && isAlteredHere && isAlteredThere && !mayHaveDrifted;
        return isOwn ? WatchMarks.Unshared : WatchMarks.Lacking;
    }

    // A change past the agent between the deciding site's two reads looks like the request's work. Neither site is known to be wrong if
    // this replica shows all that the request has written, or if no earlier action of this kind has altered the field.
    private bool MayBeDriftThere(EffectField field, uint hash) =>
        field is { Role: EffectRole.Altered, After: not 0 } && hash == field.Before && (IsOfItem
            ? !written.HasOtherForm && written.Paths.Any() && written.Paths.All(written.IsAsWritten)
            : !UsuallyAltered.IsDefault && !UsuallyAltered.Contains(field.Name));

    // What only this site's service has filled into a new resource, or into a new element of a list, is no addition.
    private IEnumerable<Renewal> FilledHere(ImmutableArray<EffectField> fields, bool isCreate)
    {
        if (!after.AreAllUsers) return [];
        var named = fields.Select(static field => field.Name).ToHashSet();
        var added = fields.Where(static field => field.Before == 0).Select(static field => field.Name).ToHashSet();
        return from leaf in after.All
               where !leaf.LooksOwn && !leaf.IsAmong(name => named.Contains(name) || baseline.Find(name) is not null)
               where isCreate || IsInAdded(leaf.Path)
               select Renewal.Of(leaf.Path, WatchMarks.Unshared);

        bool IsInAdded(string path)
        {
            foreach (var (_, length) in FieldNames.Along(path))
            {
                if (added.Contains(FieldNames.Of(path[..length] + FieldPointer.Empty))) return true;
            }

            return false;
        }
    }
}

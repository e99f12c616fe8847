using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Documents;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>One state of a fleet's resource, with its writers. A file has no fields.</summary>
internal sealed record AttributedContent(Writers Writers, ContentFields? Fields);

/// <summary>Gives a write's user the fields that it has named or changed, and drops the users who have none left.</summary>
internal sealed class Attribution
{
    /// <summary>Most removals that are listed one by one, beside those of the last write.</summary>
    public const int RemovalsMax = 1_024;

    private readonly List<Actor> _users;
    private readonly OrderedDictionary<string, Claim> _claims;
    private readonly ContentFields _was, _now;
    private readonly NamedFields _named;
    private readonly AttributedContent? _held;
    private readonly ulong _writer;
    private readonly Dictionary<string, ulong> _usersOfLists = new(StringComparer.Ordinal);
    private ILookup<string, ulong>? _goneValues;

    private Attribution(Actor user, AttributedContent before, ContentFields now, NamedFields named, AttributedContent? held)
    {
        (_users, _claims, _was, _now, _named) = ([.. before.Writers.Users], new(before.Writers.Claims), before.Fields!, now, named);
        (_writer, _held) = (BitOf(user), held);
        _users[_users.FindIndex(user.IsSameAs)] = user;
    }

    /// <summary>The writers of a document after a write.</summary>
    /// <param name="user">The write's user.</param>
    /// <param name="named">What the request has named.</param>
    /// <param name="now">The resource afterwards.</param>
    /// <param name="before">The resource in the draft; null for a new one.</param>
    /// <param name="held">What the author's service was last brought to, where that is not the draft's, as after a take.</param>
    public static Writers After(Actor user, NamedFields named, ContentFields now, AttributedContent? before, AttributedContent? held)
    {
        if (before?.Fields is null || named.Replaces)
            (before, held) = (new(Writers.Only(user), new(FieldSet.None, FieldSet.None, FieldSet.None, FieldSet.None)), null);
        var attribution = new Attribution(user, before, now, named, held?.Fields is null ? null : held);
        attribution.TakeValues(before.Writers);
        attribution.TakeRemovals();
        return attribution.Conclude();
    }

    /// <summary>The writers of a file after a write. A patch leaves the values of all earlier users in it.</summary>
    public static Writers OfFile(Actor user, bool isWhole, Writers? before) =>
        isWhole || before is null ? Writers.Only(user) : before.IndexOf(user) >= 0 ? before : new(before.Users.Add(user), []);

    private ulong BitOf(Actor user)
    {
        if (!_users.Exists(user.IsSameAs)) _users.Add(user);
        return _users.Count <= 64
            ? 1UL << _users.FindIndex(user.IsSameAs)
            : throw new CommandException(422, "the resource has too many writers. Delete it, and create it again");
    }

    private void TakeValues(Writers before)
    {
        foreach (var field in _now.All.All)
        {
            if (ClaimOn(field, before) is { } claim) _claims[field.Path] = claim;
        }
    }

    // Null for a field that stays whose it was.
    private Claim? ClaimOn(Field field, Writers before)
    {
        var (isNamed, isUpdated, isClaimed) = (_named.Has(field.Path), _now.Updates(field.Path), _claims.ContainsKey(field.Path));
        if (field.Kind == FieldKind.Order) return isUpdated && ((isNamed && isClaimed) || IsReordered(field, before)) ? new(_writer) : null;

        var isChanged = _now.IsChangedSince(_was, field);
        if (!isChanged && !isClaimed && _named.IsInPath(field)) return null;
        if (isNamed && (isUpdated || isClaimed || _now.Copied[field.Path] is not null)) return new(_writer);
        return isChanged && (isUpdated || _was.Updates(field.Path)) ? ClaimOnUnnamed(field, before) : null;
    }

    private Claim ClaimOnUnnamed(Field field, Writers before)
    {
        if (UsersInHeld(field) is not 0 and var earlier) return new(earlier);
        var lists = FieldPointer.ListsAbove(field.Path).Where(list => KeyOf(_was, list) != KeyOf(_now, list));
        if (field is { Kind: FieldKind.Leaf, Content: ['[', ..] } && !FieldPointer.IsPart(field.Path)) lists = lists.Append(field.Path);
        var users = lists.Aggregate(_writer, (all, list) => all | UsersWithin(list, before)) | UsersBeforeRenaming(field, before);

        var isFilled = users == _writer && _named.IsPlain && !_named.Mentions(field.Path) && !_was.All.Has(field.Path)
            && !_claims.ContainsKey(field.Path);
        return new(users, isFilled ? ClaimKind.Filled : ClaimKind.Written);
    }

    // An element that has got another name has other paths, and the same values.
    private ulong UsersBeforeRenaming(Field field, Writers before)
    {
        if (field.Kind != FieldKind.Leaf || !FieldPointer.IsInElement(field.Path) || _was.All.Has(field.Path)) return 0;
        _goneValues ??= _was.All.All
            .Where(one => FieldPointer.IsInElement(one.Path) && !_now.All.Has(one.Path)
                && before.Claims.GetValueOrDefault(one.Path).Kind != ClaimKind.Filled)
            .ToLookup(ValueOf, before.Of);
        return _goneValues[ValueOf(field)].Aggregate(0UL, static (all, users) => all | users);

        static string ValueOf(Field one) => $"{FieldPointer.LastSegment(one.Path)}/{one.Content}";
    }

    // The write has only left what the author's service had from an earlier edition.
    private ulong UsersInHeld(Field field) => _held is { } held && Field.AreSame(held.Fields!.All[field.Path]?.Content, field.Content)
        ? held.Writers.With(held.Writers.Of(field)).Aggregate(0UL, (all, user) => all | BitOf(user))
        : 0;

    // A list that is one value, or has got other keys, may still have any of its former elements.
    private ulong UsersWithin(string list, Writers before)
    {
        if (_usersOfLists.TryGetValue(list, out var known)) return known;
        var former = _was.All[list] is { } whole ? (whole.Content is ['[', ..] ? [whole] : [])
            : _was.All[list + FieldPointer.Order] is null ? []
            : _was.All.All.Where(field => field.Kind != FieldKind.Order && FieldPointer.IsBelow(field.Path, list));
        return _usersOfLists[list] = former.Aggregate(0UL, (all, field) => all | before.Of(field));
    }

    private static string? KeyOf(ContentFields fields, string list) => fields.All[list + FieldPointer.Order]?.Content?.Split('=')[0];

    // The order that results from additions and removals is nobody's. An element that has come back may have another place.
    private bool IsReordered(Field order, Writers before)
    {
        if (_was.All[order.Path] is not { } former || former.Content == order.Content) return false;
        var (list, was, now) = (FieldPointer.Parent(order.Path), ElementsIn(former), ElementsIn(order));
        return !was.Intersect(now).SequenceEqual(now.Intersect(was))
            || now.Except(was).Any(element => before.Claims.ContainsKey($"{list}/{element}"));

        static string[] ElementsIn(Field order) => ((string)Field.Parse(order.Content!)!).Split('/');
    }

    private void TakeRemovals()
    {
        var gone = _was.All.All.Where(field => _now.All[field.Path] is null).ToList();
        var elements = gone.Where(static field => field.Kind == FieldKind.Element).Select(static field => field.Path).ToList();
        foreach (var (path, claim) in _claims.Where(static one => one.Value.Kind == ClaimKind.Removed).ToList())
        {
            if (_now.All[path] is not null) _claims.Remove(path);
            else if (_named.Has(path) || elements.Exists(element => FieldPointer.IsBelow(path, element)))
                _claims[path] = claim with { Users = _writer };
        }

        var count = 0;
        foreach (var field in gone)
        {
            if (!(_claims.Remove(field.Path) | _was.Updates(field.Path)) || !IsRemoval(field)) continue;
            var earlier = _named.Has(field.Path) ? 0 : UsersInHeld(field with { Content = null });
            _claims[field.Path] = new(earlier == 0 ? _writer : earlier, ClaimKind.Removed);
            count++;
        }

        Forget(kept: Math.Max(count, RemovalsMax));
    }

    // An order ends with its list, and an emptiness with the first value in its place.
    private bool IsRemoval(Field gone) => gone.Kind switch
    {
        FieldKind.Order => false,
        FieldKind.Empty => !_now.All.Has(FieldPointer.Parent(gone.Path)),
        _ => gone.Content != "null",
    };

    private void Forget(int kept)
    {
        var removals = _claims.Where(static one => one is { Value.Kind: ClaimKind.Removed, Key: not Writers.Forgotten });
        foreach (var (path, claim) in removals.SkipLast(kept).ToList())
        {
            _claims.Remove(path);
            _claims[Writers.Forgotten] = claim with { Users = claim.Users | _claims.GetValueOrDefault(Writers.Forgotten).Users };
        }
    }

    private Writers Conclude()
    {
        var hasUnclaimed = _now.All.All.Any(field =>
            field.Kind != FieldKind.Order && _now.Updates(field.Path) && !_claims.ContainsKey(field.Path) && !_named.IsInPath(field));
        var staying = UsersWith(ClaimKind.Written) | (hasUnclaimed ? Writers.Maker : 0);
        staying |= _named.IsWhole && (staying & ~_writer) == 0 ? _writer : UsersWith(ClaimKind.Removed);
        if (staying == 0 || (staying & Writers.Maker) == 0 || _claims.Values.Any(claim => (claim.Users & staying) == 0)) staying |= _writer;

        // The writer follows a maker who has dropped out.
        var maker = (staying & Writers.Maker) != 0 ? Writers.Maker : _writer;
        var bits = Enumerable.Range(0, _users.Count).Select(static at => 1UL << at).ToList();
        var kept = bits.Where(bit => (bit & staying) != 0).OrderBy(bit => bit != maker).ToList();
        var claims = new OrderedDictionary<string, Claim>();
        foreach (var (path, claim) in _claims)
        {
            var users = (claim.Users & staying) == 0 ? _writer : claim.Users;
            var moved = claim with { Users = kept.Select((bit, at) => (users & bit) == 0 ? 0 : 1UL << at).Aggregate(Either) };
            if (moved != new Claim(Writers.Maker) || !_now.Updates(path) || _now.All[path]?.Kind == FieldKind.Order) claims[path] = moved;
        }

        return new([.. kept.Select(bit => _users[bits.IndexOf(bit)])], claims);

        static ulong Either(ulong one, ulong other) => one | other;
    }

    private ulong UsersWith(ClaimKind kind) =>
        _claims.Values.Where(claim => claim.Kind == kind).Aggregate(0UL, static (all, claim) => all | claim.Users);
}

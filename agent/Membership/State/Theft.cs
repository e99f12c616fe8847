using System.Collections.Immutable;

namespace Cheops.Agent.Membership.State;

/// <summary>
/// Follows invitations and renewals from key to key, to tell which members owe their place to a stolen site alone. Keys are known by their
/// <see cref="Invitation.MarkOf"/>.
/// </summary>
internal sealed class Theft
{
    private readonly ILookup<string, string> _kin;
    private readonly ILookup<string, string> _invited;

    /// <param name="renewals">The successor of each renewed key.</param>
    /// <param name="invitations">The invitations whose signatures are valid, and count.</param>
    public Theft(ImmutableDictionary<string, string> renewals, IEnumerable<Deed> invitations)
    {
        _kin = renewals.SelectMany(static one => new[] { new[] { one.Key, one.Value }, [one.Value, one.Key] })
            .ToLookup(static pair => Invitation.MarkOf(pair[0]), static pair => Invitation.MarkOf(pair[1]));
        _invited = invitations.ToLookup(static one => Invitation.MarkOf(one.Signer), static one => Invitation.MarkOf(one.Key));
    }

    /// <summary>Some renewals, with those that led to some keys. A site has not seen the ones from before it joined.</summary>
    public static ImmutableDictionary<string, string> WithFormerKeys(
        ImmutableDictionary<string, string> renewals, IEnumerable<string> keys, Func<string, SiteEntry?> entryOf)
    {
        var (known, open) = (renewals.ToLookup(static one => one.Value, static one => one.Key), new Stack<string>(keys));
        for (var seen = new HashSet<string>(); open.TryPop(out var key);)
        {
            if (!seen.Add(key)) continue;
            foreach (var former in known[key]) open.Push(former);
            if (known.Contains(key) || entryOf(key) is not { IsSuccessor: true } entry) continue;
            if (Succession.FormerKeyOf(entry.Facts) is not { } proven || renewals.ContainsKey(proven)) continue;
            renewals = renewals.Add(proven, key);
            open.Push(proven);
        }

        return renewals;
    }

    /// <summary>Some keys, with all former and later keys of their sites.</summary>
    public HashSet<string> KinOf(IEnumerable<string> keys) => Follow(keys.Select(Invitation.MarkOf), [], mark => _kin[mark]);

    /// <summary>Some marks, and all whom their sites have invited, directly or not. No way leads through a stolen key.</summary>
    public HashSet<string> ReachedFrom(IEnumerable<string> marks, HashSet<string> stolen) =>
        Follow(marks, stolen, mark => _kin[mark].Concat(_invited[mark]));

    /// <summary>Whether anybody has signed an invitation, for each mark.</summary>
    public HashSet<string> Signed() => Follow(_invited.SelectMany(static marks => marks), [], mark => _kin[mark]);

    private static HashSet<string> Follow(IEnumerable<string> first, HashSet<string> barred, Func<string, IEnumerable<string>> next)
    {
        var (reached, open) = (new HashSet<string>(), new Stack<string>(first));
        while (open.TryPop(out var mark))
        {
            if (barred.Contains(mark) || !reached.Add(mark)) continue;
            foreach (var further in next(mark)) open.Push(further);
        }

        return reached;
    }
}

namespace Cheops.Agent.Translation.Changes;

/// <summary>Finds the elements of a sent list in a replica's list, which may have another order, other elements and other ids.</summary>
internal sealed class ElementPairs
{
    private readonly List<ListElement> _sent;
    private readonly List<ListElement> _own;
    private readonly Dictionary<ListElement, ListElement> _pairs = [];
    private readonly HashSet<ListElement> _taken = [];

    public ElementPairs(List<ListElement> sent, List<ListElement> own, ValueSource source)
    {
        (_sent, _own) = (sent, own);
        Pair(sent, own, static one => $"{one.Rest}\n{Joined(one.Values)}");
        Pair(sent, own, static one => one.Key);
        Pair(sent, own, static one => one.Ids.Any() ? Joined(one.Ids) : null);
        if (source.Shown is not null) PairNamed(source);

        // An id that the client has written is of a new element. One that both sites had is of an element that the client has removed.
        var (changed, kept) = (
            sent.FindAll(one => !one.IsNamed && !one.Ids.Any(source.IsNew)), own.FindAll(one => !one.IsNamed && !one.Ids.Any(source.Had)));
        Pair(changed, kept, static one => one.Rest);
        Pair(changed.FindAll(static one => one.Values.Count > 0), kept, static _ => "");
        Pair(changed, kept, static _ => "");
    }

    /// <summary>The replica's element that a sent one stands for; null for none.</summary>
    public ListElement? Of(ListElement sent) => _pairs.GetValueOrDefault(sent);

    private static string Joined(IEnumerable<ElementValue> values) =>
        string.Join('\n', values.Select(static value => $"{value.Member}={value.Text}").Order(StringComparer.Ordinal));

    // What only the origin had stands for what only this site has. With unequal numbers of them, nothing says which for which.
    private void PairNamed(ValueSource source)
    {
        var theirs = _sent.FindAll(one => one.IsNamed && !_pairs.ContainsKey(one) && one.Ids.All(source.Had));
        var ours = _own.FindAll(one => one.IsNamed && !_taken.Contains(one) && !one.Ids.Any(source.Had));
        if (theirs.Count != ours.Count) return;
        Pair(theirs, ours, static one => one.Rest);
        Pair(theirs, ours, static _ => "");
    }

    // Of the elements that are left, those with equal signs are paired in their order.
    private void Pair(List<ListElement> sent, List<ListElement> own, Func<ListElement, string?> signOf)
    {
        var free = own.Where(one => !_taken.Contains(one)).GroupBy(signOf).Where(static alike => alike.Key is not null)
            .ToDictionary(static alike => alike.Key!, static alike => new Queue<ListElement>(alike));
        foreach (var one in sent)
        {
            if (_pairs.ContainsKey(one) || signOf(one) is not { } sign || !free.TryGetValue(sign, out var alike)) continue;
            if (alike.TryDequeue(out var found)) _taken.Add(_pairs[one] = found);
        }
    }
}

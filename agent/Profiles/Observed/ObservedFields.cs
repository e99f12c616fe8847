using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Profiles.Observed;

/// <summary>Sorts the fields of one kind that have differed between sites or between two reads.</summary>
internal sealed class ObservedFields
{
    /// <summary>Most differing members of an item that are listed. With more, the item is mostly its service's own report.</summary>
    private const int OwnMembersMax = 5;

    private const int GeneratedLengthMin = 16;

    private static readonly string[] SecretWords =
        ["token", "secret", "passw", "credential", "privatekey", "private_key", "apikey", "api_key"];

    private static readonly string[] Missed = ["failed", "skipped", "pending", "in-doubt"];

    private readonly List<Observation> _writes;
    private readonly ResourceView? _view;
    private readonly List<ImmutableArray<string>> _differing;
    private readonly HashSet<string> _sent;

    /// <param name="writes">The writes of the kind's items.</param>
    /// <param name="view">The form in which they are compared.</param>
    /// <param name="ignored">Members that are accounted for already.</param>
    public ObservedFields(List<Observation> writes, ResourceView? view, string?[] ignored)
    {
        (_writes, _view) = (writes, view);
        _sent = [.. writes.SelectMany(SetBy)];
        var differing = ExecutedEverywhere(writes).Where(static write => write.Kind is null || write.Ending == Ending.Different)
            .SelectMany(
                write => Leaves.Differing(Viewed(write.Here), write.Others.Select(Viewed).Where(static other => other is not null)))
            .Where(path => !ignored.Contains(path[0]) && !IsSent(Leaves.TextOf(path))).DistinctBy(Leaves.TextOf).ToLookup(IsUsers);
        (_differing, Misdirected) = ([.. differing[false]], [.. differing[true].Select(Leaves.TextOf)]);
    }

    /// <summary>The fields that differ although users set them. As <c>siteSpecific</c> they would be dropped from requests.</summary>
    public List<string> Misdirected { get; }

    /// <summary>Secrets that the response to a create has shown, and that each site has made up by itself.</summary>
    public List<string> Generated => [.. _differing.Where(IsGenerated).Select(Leaves.TextOf)];

    /// <summary>Other secrets that differ, such as a password's salted hash. A client may send one, so no request may lose it.</summary>
    public List<string> Derived => [.. _differing.Where(path => IsSecret(path[^1]) && !IsGenerated(path)).Select(Leaves.TextOf)];

    /// <summary>The other fields that differ. Beside a generated secret they may follow from that, which the next run shows.</summary>
    public List<string> Own => Generated.Count > 0 ? [] : [.. _differing.Where(static path => !IsSecret(path[^1])).SelectMany(Narrowed)];

    /// <summary>Whether so many members differ that a list of the users' fields is the shorter one.</summary>
    public bool IsMostlyOwn => Generated.Count == 0 && _differing.DistinctBy(static path => path[0]).Count() > OwnMembersMax;

    /// <summary>The members that writes have sent and that reads show.</summary>
    public List<string> Written =>
    [
        .. _writes.SelectMany(write => (JsonTree.TryParse(write.Sent.Span) as JsonObject ?? []).Select(static member => member.Key)
            .Where(name => Viewed(write.Here)?.ContainsKey(name) == true)).Distinct(),
    ];

    /// <summary>The secrets that writes have sent and that no read shows.</summary>
    public List<string> WriteOnly =>
    [
        .. (from write in _writes
            let shown = Viewed(write.Here)
            where shown is not null
            from leaf in Leaves.Of(JsonTree.TryParse(write.Sent.Span))
            where IsSecret(leaf.Path[^1]) && JsonTree.At(shown, leaf.Path) is null
            select Leaves.TextOf(leaf.Path)).Distinct(),
    ];

    public static bool IsSecret(string name) =>
        name == "key" || Array.Exists(SecretWords, word => name.Contains(word, StringComparison.OrdinalIgnoreCase));

    // Once a site has missed a change, its replica differs in the user's own fields.
    private static IEnumerable<Observation> ExecutedEverywhere(List<Observation> writes) =>
        writes.GroupBy(static write => write.Item).SelectMany(static item => item.TakeWhile(static write =>
            !Array.Exists(Missed, state => write.Sites.Contains($"={state}", StringComparison.Ordinal))));

    // A site may add an element of its own to a list that users write too. As a whole, that list would no longer reach other sites.
    private IEnumerable<string> Narrowed(ImmutableArray<string> path)
    {
        var ids = from write in _writes
                  from other in write.Others
                  let here = JsonTree.At(Viewed(write.Here), path) as JsonArray ?? []
                  let there = JsonTree.At(Viewed(other), path) as JsonArray ?? []
                  where here.Count == there.Count
                  from pair in here.Zip(there)
                  from inner in Leaves.Differing(pair.First, [pair.Second])
                  select inner;
        return ids.ToList() is [_, ..] found && found.TrueForAll(static inner => inner is [var name] && ObservedLinks.IsName(name))
            ? found.Select(inner => $"{Leaves.TextOf(path)}{FieldPath.Each}.{inner[0]}").Distinct()
            : [Leaves.TextOf(path)];
    }

    // Many clients send a whole structure, with blanks or with what they have read in the fields that the service sets.
    private IEnumerable<string> SetBy(Observation write) =>
        from leaf in Leaves.Of(JsonTree.TryParse(write.Sent.Span))
        where leaf.Value is not null && JsonTree.TextOf(leaf.Value) is not ("" or "0")
            && !JsonNode.DeepEquals(leaf.Value, JsonTree.At(Viewed(write.Before), leaf.Path))
        select Leaves.TextOf(leaf.Path);

    // A reference, or a field in which a site shows what the client has sent in a query or a form.
    private bool IsUsers(ImmutableArray<string> path) => _writes.Exists(write =>
        write.Kind?.References.Any(reference => reference.Field.Segments.AsSpan().StartsWith(path.AsSpan())) == true
        || write.Others.Select(other => JsonTree.At(Viewed(other), path))
            .Where(there => there is JsonValue && !JsonNode.DeepEquals(there, JsonTree.At(Viewed(write.Here), path)))
            .Select(static there => IdIn(JsonTree.TextOf(there))).Where(static id => id.Length > 0)
            .Intersect(write.Query.Select(static one => one.Value).Concat(write.FormValues).Select(IdIn)).Any());

    // A URL stands for its last segment.
    private static string IdIn(string value) => value.TrimEnd('/').Split('/')[^1];

    private bool IsSent(string field) => _sent.Contains(field) || _sent.Any(sent => sent.StartsWith($"{field}.", StringComparison.Ordinal));

    private bool IsGenerated(ImmutableArray<string> path) => IsSecret(path[^1]) && _writes.Exists(write => write.IsCreate
        && JsonTree.At(JsonTree.TryParse(write.Response.Span), path) is { } made && made.GetValueKind() == JsonValueKind.String
        && JsonTree.TextOf(made).Length >= GeneratedLengthMin);

    private JsonObject? Viewed(ObservedRead read) => ObservedForm.Viewed(read, _view);
}

using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Identity;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Watching;

/// <summary>Turns what was read of a replica into the fields that may be watched: those that a comparison of sites looks at.</summary>
internal static class FieldSelection
{
    /// <summary>The characters in the paths of all fields of a watched document. Each path repeats the names above it.</summary>
    private const long PathsLengthMax = 16 * 1024 * 1024;

    private const FieldOwner NeverWatched = FieldOwner.Timestamp | FieldOwner.RevisionNumber | FieldOwner.RevisionTag
        | FieldOwner.EventTime;

    private static readonly string DigestPath = FieldPointer.Opaque("digest"), TagPath = FieldPointer.Opaque("tag");

    /// <param name="kind">The kind of resource.</param>
    /// <param name="key">The replicant.</param>
    /// <param name="ignored">Fields that differ on purpose.</param>
    /// <param name="content">The content, with meta-ids and the common values.</param>
    /// <param name="body">The representation as it was read.</param>
    /// <returns>Null when the document cannot be taken apart.</returns>
    public static ReplicaFields? Of(
        ResourceProfile kind, ReplicantKey key, ImmutableArray<FieldPath> ignored, ResourceContent content, ReadOnlyMemory<byte> body)
    {
        try
        {
            // A store of values may show one entry in a list.
            if (!content.IsJson && kind.View is null && JsonTree.TryParse(body.Span) is JsonArray and [JsonObject only])
                content = ResourceContent.Of(JsonTree.BytesOf(only));

            // HTML, XML and lists may have the service's own ids and counters, and so count as a whole only where they are as written.
            var isMarkup = kind.View is not { IsBase64: true } && body.Span.TrimStart(" \t\r\n"u8) is [(byte)'<' or (byte)'[', ..];
            if (!content.IsJson)
            {
                var whole = new Leaf(FieldPointer.Opaque(""), WrittenFields.ContentOf(body.Span), LooksOwn: isMarkup);
                var parameters = content.Item.Select(static one => new Leaf(FieldPointer.Member("", one.Key), one.Value!.ToJsonString()));
                return new([whole, .. parameters, .. isMarkup ? LooseValues.In(body.Span) : []]);
            }

            var compared = ContentComparison.FieldsOf(kind, AdoptedRecord.IsNamedByClients(kind, key.MetaId), ignored, content);
            foreach (var field in kind.Copy.Compares)
            {
                if (JsonTree.At(content.Item, field.Segments) is { } value)
                    DocumentEditor.Put(compared, FieldPointer.Of(field), value.DeepClone());
            }

            compared.Remove(FieldPointer.PartsMember);
            if (!kind.Copy.Parts.IsEmpty && PartFields.Of(DocumentShape.Of(kind), content) is { Count: > 0 } parts)
                compared[FieldPointer.PartsMember] = parts;
            var (leaves, forms) = (new List<Leaf>(compared.Count), new List<Leaf>());
            foreach (var field in FieldsOf(kind, compared))
            {
                if (IsValue(kind, field) && LeafOf(kind, field, content.Item) is { } leaf) leaves.Add(leaf);
                if (FormOf(kind, field) is { } form) forms.Add(form);
            }

            leaves.AddRange(LooseIn(kind, compared));
            return new(leaves, () => ExemptIn(kind, content, compared))
            {
                AreAllUsers = kind.Traits.RecordsWriters || !kind.Copy.Fields.IsEmpty || !kind.Copy.Compares.IsEmpty,
                Exact = new(forms, DigestsOf(kind, content), () => IgnoredIn(kind, ignored, content, leaves)),
            };
        }
        catch (InvalidOperationException)
        {
            // A string has half of a surrogate pair, or the paths are too long.
            return null;
        }
    }

    /// <summary>What a response's headers say of data that are not read: their digest, or else their strong entity tag.</summary>
    /// <returns>Null for a large document. Its entity tag also changes with the service's own fields.</returns>
    public static ReplicaFields? OfData(ResourceProfile kind, BufferedResponse response)
    {
        if (!kind.IsVerbatim && !ReplicaContents.IsBytes(response)) return null;
        var digests = HeaderLines.Where(response.Headers.Span, static name => name.EndsWith("Digest", StringComparison.OrdinalIgnoreCase));
        var digest = Encoding.Latin1.GetString(digests).Split("\r\n").Select(static line => line[(line.IndexOf(':') + 1)..].Trim())
            .Max(StringComparer.Ordinal);
        Leaf[] leaves = digest is { Length: > 0 } ? [new(DigestPath, Field.Quote(digest))]
            : response.Header("ETag") is [not 'W', ..] tag ? [new(TagPath, Field.Quote(tag), LooksOwn: true)]
            : [];

        // A service of another version may lack a header.
        return new(
            leaves, () => [.. ((string[])[DigestPath, TagPath]).Except(leaves.Select(static leaf => leaf.Path)).Select(FieldNames.Of)]);
    }

    /// <summary>
    /// The values that a request's body has, as <see cref="WrittenFields"/> takes them; null for a body of another format.
    /// </summary>
    public static List<Field>? SentIn(ResourceProfile kind, DecodedOperation request, ReadOnlyMemory<byte> body)
    {
        try
        {
            return (body.IsEmpty ? null : JsonTree.TryParse(body.Span)) switch
            {
                JsonObject members => SentIn(kind, members),
                JsonArray steps when request.IsJsonPatch() => [.. steps.OfType<JsonObject>().SelectMany(step => SentInStep(kind, step))],
                _ => FormBody.Of(request) is { } form ? SentIn(kind, form.Values) : null,
            };
        }
        catch (InvalidOperationException)
        {
            return null;
        }
    }

    /// <summary>The exact values that a write has set, and that its replica shows so.</summary>
    public static IEnumerable<Leaf> ExactAsWritten(ObservedWrite write)
    {
        var (shown, kind) = (write.After.Fields!.Exact, write.Request.ResourceProfile!);
        if (write.IsStoredAsSent) return shown.Forms.Concat(shown.Ignored);
        return shown.Forms.Count > 0 && write.Sent is not null && JsonTree.TryParse(write.Body.Span) is JsonObject sent
            ? shown.Forms.Intersect(FieldsOf(kind, sent).Select(field => FormOf(kind, field)).OfType<Leaf>())
            : [];
    }

    /// <summary>The strings in the response to a create that its service may have made up: no ids, times or links.</summary>
    public static IEnumerable<Leaf> IssuedIn(ResourceProfile kind, ReplicaFields response, WrittenFields written)
    {
        if (response.AreAllUsers || kind.Traits.NamesAllSiteFields) return [];

        // An object whose id the comparison ignores is another resource.
        return from leaf in response.All
               where !written.Names(leaf.Path)
               let name = FieldPointer.LastName(leaf.Path)
               let isSecret = CredentialNames.Has(name)
               where leaf.Content is ['"', not '"', ..] && !FieldPointer.IsInElement(leaf.Path) && !FieldPointer.IsOpaque(leaf.Path)
               where !LooseValues.IsLoose(leaf.Path)
               where isSecret || (!leaf.LooksOwn && !name.EndsWith("id", StringComparison.OrdinalIgnoreCase))
               where FieldPointer.Parent(leaf.Path) is var above
                   && (above.Length == 0 || isSecret || !response.Exempt.Contains(FieldNames.Of($"{above}/id")))
               select leaf;
    }

    /// <summary>What the record of <c>&amp;~</c> says of the fields that a read shows as they were written.</summary>
    public static LoggedFields LoggedIn(ResourceProfile kind, List<Field> recorded)
    {
        var values = from field in recorded
                     where field is { Kind: FieldKind.Leaf, IsWriteOnly: false, IsOpaque: false, IsQuiet: false, IsDerived: false }
                     let hash = Field.IsUnset(field.Content) ? 0 : new Leaf(field.Path, ContentOf(kind, field)).HashWith([])
                     select new LoggedValue(FieldNames.Of(field.Path), hash, []);
        return new([.. values], HasAllChanges: false);
    }

    /// <summary>A field of <c>&amp;~</c> as a baseline names it. An element's presence must not stand for its members too.</summary>
    public static string PathOf(Field field) => field.Kind == FieldKind.Element ? field.Path + FieldPointer.Empty : field.Path;

    private static List<Field> SentIn(ResourceProfile kind, JsonObject members)
    {
        var sent = new List<Field>(members.Count);
        foreach (var field in FieldsOf(kind, members))
        {
            if (field.Kind == FieldKind.Order && IsStated(kind)) continue;
            sent.Add(field.Kind == FieldKind.Empty ? new Field(FieldPointer.Parent(field.Path), null)
                : field.Content == "null" ? field with { Content = null }
                : new Field(PathOf(field), ContentOf(kind, field)));
        }

        foreach (var leaf in LooseIn(kind, members)) sent.Add(new(leaf.Path, leaf.Content));
        return sent;
    }

    // Where a kind says which fields are the service's, a list counts as a whole.
    private static IReadOnlyCollection<Leaf> LooseIn(ResourceProfile kind, JsonObject document) =>
        IsStated(kind) || kind.Traits.RecordsWriters ? [] : LooseValues.In(document);

    private static bool IsStated(ResourceProfile kind) =>
        kind.Traits.NamesAllSiteFields || !kind.Copy.Fields.IsEmpty || !kind.Copy.Compares.IsEmpty;

    // A step names a list's elements by their indexes, and so names all of the list.
    private static List<Field> SentInStep(ResourceProfile kind, JsonObject step)
    {
        var path = JsonTree.TextOf(step["path"]);
        if (JsonTree.TextOf(step["op"]) == "test" || !path.StartsWith('/')) return [];
        var named = string.Concat(FieldPointer.Segments(path).TakeWhile(static one => one is not ("-" or [>= '0' and <= '9', ..]))
            .Select(static one => "/" + one));
        if (named != path || step["value"] is not JsonValue value) return [new(named, null)];
        return [new(path, ContentOf(kind, new(path, value.ToJsonString())))];
    }

    private static IEnumerable<Field> ValuesIn(ResourceProfile kind, JsonObject document) =>
        FieldsOf(kind, document).Where(field => IsValue(kind, field));

    private static IReadOnlyCollection<Field> FieldsOf(ResourceProfile kind, JsonObject document) =>
        new FieldSet(document, kind.Keys, PathsLengthMax).All;

    private static bool IsValue(ResourceProfile kind, Field field) => field.Kind switch
    {
        FieldKind.Element => true,
        FieldKind.Order => kind.Traits.EchoesWrites || !IsStated(kind),
        _ => !Field.IsUnset(field.Content),
    };

    // Null for a value that is never watched.
    private static Leaf? LeafOf(ResourceProfile kind, Field field, JsonObject item)
    {
        // A list that has just the elements that a user wrote must not get further ones.
        if (field.Kind == FieldKind.Order && !kind.Traits.EchoesWrites) return new(field.Path, ContentOf(kind, field), LooksOwn: true);
        if (field.Kind != FieldKind.Leaf || FieldPointer.IsPart(field.Path)) return new(PathOf(field), field.Content!, LooksOwn: false);
        var owner = FieldOwnership.Of(kind, field.Path, FieldContent.Of(field));
        if (owner.IsAny(NeverWatched)) return null;

        var looksOwn = IsStated(kind) ? owner.IsAny(FieldOwner.Stated) : owner.IsAny(Leaf.OwnSigns) || field.Content is ['[', '{', ..];
        var leaf = new Leaf(field.Path, ContentOf(kind, field), looksOwn);
        return owner.IsAny(FieldOwner.LinkText) && DocumentEditor.At(item, field.Path) is { } link
            ? leaf with { Shown = link.ToJsonString() }
            : leaf;
    }

    // Null unless a baseline levels the field's form.
    private static Leaf? FormOf(ResourceProfile kind, Field field) => field switch
    {
        { Kind: FieldKind.Leaf, Content: ['[', not '{', ..] list } when !kind.Traits.EchoesWrites && list.Contains(',')
            && !FieldPointer.IsPart(field.Path) => ExactValues.Of(field.Path, list),
        { Kind: FieldKind.Empty, Content: "{}" } when FieldPointer.Parent(field.Path) is var path && DocumentDiff.IsSelector(path) =>
            ExactValues.Of(path, "{}"),
        _ => null,
    };

    private static Leaf[] DigestsOf(ResourceProfile kind, ResourceContent content) => kind.Copy.Parts.IsEmpty ? [] :
    [
        .. UnwritableParts.Of(kind).Select(part => ExactValues.Of(
            FieldPointer.Member("/" + FieldPointer.PartsMember, part.Name),
            Field.Quote(string.Join('\n', content.KeysOf(part).Order(StringComparer.Ordinal))))),
    ];

    // What the profile or a division says to differ is no user's.
    private static List<Leaf> IgnoredIn(ResourceProfile kind, ImmutableArray<FieldPath> ignored, ResourceContent content, List<Leaf> leaves)
    {
        try
        {
            var compared = leaves.Select(static leaf => (leaf.Path, leaf.Content)).ToHashSet();
            return [.. from field in ValuesIn(kind, content.Item)
                       where field.Kind == FieldKind.Leaf && !compared.Contains((field.Path, ContentOf(kind, field)))
                       where !FieldPointer.IsPart(field.Path) && !FieldPointer.IsAmong(field.Path, [.. ignored, .. kind.SiteSpecific])
                       select ExactValues.Of(field.Path, field.Content!)];
        }
        catch (InvalidOperationException)
        {
            return [];
        }
    }

    // A service may keep a list as a set, and show it in any order.
    private static string ContentOf(ResourceProfile kind, Field field) =>
        kind.Traits.EchoesWrites ? field.Content!
        : field.Kind == FieldKind.Order
            ? Field.Quote(string.Join('/', JsonTree.TextOf(Field.Parse(field.Content!)).Split('/').Order(StringComparer.Ordinal)))
        : field.Content is ['[', not '{', ..] && Field.Parse(field.Content) is JsonArray list
            ? $"[{string.Join(',', list.Select(static one => one?.ToJsonString() ?? "null").Order(StringComparer.Ordinal))}]"
        : field.Content!;

    // A service of another version may not show a derived field at all.
    private static HashSet<uint> ExemptIn(ResourceProfile kind, ResourceContent content, JsonObject compared)
    {
        try
        {
            var paths = ValuesIn(kind, content.Item).Select(PathOf).Except(ValuesIn(kind, compared).Select(PathOf))
                .Where(path => !FieldPointer.IsPart(path) && !FieldPointer.IsAmong(path, kind.Copy.Fields));
            var unshown = kind.Copy.Compares.Where(field => JsonTree.At(content.Item, field.Segments) is null).Select(FieldPointer.Of);
            return [.. paths.Concat(unshown).Select(FieldNames.Of)];
        }
        catch (InvalidOperationException)
        {
            return [];
        }
    }
}

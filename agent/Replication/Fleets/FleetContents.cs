using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Fleets;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>Reads contents, and puts a site's values into all that a follower sends or compares: create, repair and pins.</summary>
internal sealed class FleetContents(ReplicationContext context, ResourceIndex index) : IFleetContents
{
    /// <inheritdoc/>
    public bool HasService(string service) =>
        context.Mesh.Sites.Named(context.Site)?.Services.ContainsKey(service) == true && !context.Mesh.Sites.LacksInstance(service);

    /// <inheritdoc/>
    public string AddressOf(string service, string path) => index.AddressOf(service, Encoding.UTF8.GetBytes(path));

    /// <inheritdoc/>
    public (string Encoded, string Text)? Base64MembersOf(string service, string address) =>
        context.Profiles.For(service).Rules.Resources.Base64MembersOf(address);

    /// <inheritdoc/>
    public ContentFacts? FactsOf(ReadOnlyMemory<byte> content)
    {
        if (FleetContent.Decode(content) is not { } copy || ResourceContent.Decode(copy.Repair.Body.Span) is not { } read) return null;
        if (!read.IsJson || context.ResourceOf(copy.Create) is not { } kind) return new(read.IsJson ? read.Item : null);
        var role = kind.Rules.Resources.RoleInRelease(copy.Repair.Replicant.ItemPath(), read.Item);
        return new(read.Item)
        {
            Release = role.MemberOf ?? "",
            RunsFirst = role.RunsFirst,
            IsWorkload = kind.Rest is not null || kind.Rules.Status?.AvailabilityOf(read.Item) is not null,
            NameFields = [.. NameFieldsOf(kind, read.Item, copy.Repair.Replicant)],
        };
    }

    /// <inheritdoc/>
    public bool HaveSameValues(ReadOnlyMemory<byte> one, ReadOnlyMemory<byte> other) =>
        FleetContent.Decode(one) is { } first && FleetContent.Decode(other) is { } second && context.ResourceOf(first.Create) is { } kind
        && ResourceContent.Decode(first.Repair.Body.Span) is { } own && ResourceContent.Decode(second.Repair.Body.Span) is { } wanted
        && PinnedFields.AreIn(JsonTree.TryParse(first.Pins.Span) ?? new JsonObject(), wanted.Item)
        && PinnedFields.AreIn(JsonTree.TryParse(second.Pins.Span) ?? new JsonObject(), own.Item)
        && new ContentComparison(kind, AdoptedRecord.IsNamedByClients(kind, first.Repair.Replicant.MetaId), [], own, wanted)
            .Differences().IsEmpty;

    /// <inheritdoc/>
    public byte[]? With(ReadOnlyMemory<byte> content, List<SiteValue> edits)
    {
        var copy = FleetContent.Decode(content)!;

        // The step that applies the content says that the profile lacks its kind.
        if (context.ResourceOf(copy.Create) is not { } kind) return content.ToArray();
        var own = copy.Edited(document => SiteValues.Apply(edits, document).Count < edits.Count);
        var (before, after) = (ResourceContent.Decode(copy.Repair.Body.Span)!, ResourceContent.Decode(own.Repair.Body.Span)!);
        if (own.Repair.RepairedFields() is { } named)
        {
            var set = edits.SelectMany(edit => NamesOf(edit, kind, after.Item));
            own = own with { Repair = own.Repair.Repairing(named.Union(set).Order()) };
        }

        var key = copy.Create.Replicant;
        return (own with { Pins = PinsOf(own, kind, edits, before, after) })
            .Encode(isSecret: context.ProfileOf(key).MayHoldCredentials(Encoding.UTF8.GetBytes(key.ItemPath())));
    }

    // Unless a profile says where clients put the name, any member that repeats the path's last segment may have given it.
    private static IEnumerable<string[]> NameFieldsOf(ResourceProfile kind, JsonObject item, ReplicantKey key)
    {
        if (kind.Id is { } id) yield return [.. id.Segments];
        if (kind is { Id.Segments: [var holder, _], IdChosenBy: IdChooser.Client } && item[holder] is JsonObject beside)
        {
            // What stands beside the name may name its container.
            var containers = key.Collection.Split('/', StringSplitOptions.RemoveEmptyEntries);
            foreach (var (name, _) in beside.Where(
                one => one.Value?.GetValueKind() == JsonValueKind.String && containers.Contains((string)one.Value!)))
                yield return [holder, name];
        }

        if (kind is { Id: not null, IdChosenBy: IdChooser.Client }) yield break;
        foreach (var (name, _) in item.Where(member => member.Value is JsonValue && JsonTree.TextOf(member.Value) == key.MetaId))
            yield return [name];
    }

    // A repair that names its fields would leave an overridden one alone that no user has written.
    private static IEnumerable<uint> NamesOf(SiteValue edit, ResourceProfile kind, JsonObject item)
    {
        var place = edit.Path.Members.Aggregate("", FieldPointer.Member);
        var elements = edit.Path.Depth > edit.Path.Members.Length && DocumentEditor.At(item, place) is JsonArray list
            && FieldSet.KeyOf(list, kind.Keys) is { } key && edit.Path.Find(item, out var value, out _) == TargetState.Present
                ? list.Where(element => Holds(element, value))
                    .Select(element => $"{place}/{FieldPointer.ElementSegment(key, element![key]!)}")
                : [place];
        return elements.Select(FieldNames.Of);

        static bool Holds(JsonNode? element, JsonNode? inner) => inner is not null && (inner == element || Holds(element, inner.Parent));
    }

    // A comparison passes over what is usually a site's own, such as a node port. A pin has the whole list, as a merge patch needs it.
    private static ReadOnlyMemory<byte> PinsOf(
        FleetContent own, ResourceProfile kind, List<SiteValue> edits, ResourceContent before, ResourceContent after)
    {
        var isNamed = AdoptedRecord.IsNamedByClients(kind, own.Repair.Replicant.MetaId);
        var (was, now) = (ContentComparison.FieldsOf(kind, isNamed, [], before), ContentComparison.FieldsOf(kind, isNamed, [], after));
        var (pins, create) = (JsonTree.TryParse(own.Pins.Span) as JsonObject ?? [], JsonTree.TryParse(own.Create.Body.Span));
        foreach (var path in edits.Select(static edit => edit.Path))
        {
            var (wanted, members) = (At(after.Item, path), path.Members);
            var isCompared = wanted is null
                ? At(was, path) is not null || At(before.Item, path) is null
                : JsonNode.DeepEquals(At(now, path), wanted);
            if (isCompared && !IsPinned(pins, members)) continue;
            var value = members.Length < path.Depth ? JsonTree.At(create, members) ?? JsonTree.At(after.Item, members) : wanted;
            DocumentEditor.Put(pins, members.Aggregate("", FieldPointer.Member), value?.DeepClone());
        }

        return pins.Count == 0 ? default : JsonTree.BytesOf(pins);

        static JsonNode? At(JsonObject document, OverridePath path) =>
            path.Find(document, out var value, out _) == TargetState.Present ? value : null;

        static bool IsPinned(JsonObject pins, string[] members) =>
            (JsonTree.At(pins, members[..^1]) as JsonObject)?.ContainsKey(members[^1]) == true;
    }
}

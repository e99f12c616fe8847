using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Profiles;

/// <summary>
/// A list in a resource whose elements a PATCH sets and removes by orders. It is compared, merged and repaired as a part.
/// </summary>
/// <param name="List">The member that has the elements in a read, and the orders in a PATCH.</param>
/// <param name="Key">The members that identify an element together.</param>
/// <param name="Fields">The other members that an order sets.</param>
/// <param name="Verb">The member by which an order says what it does.</param>
/// <param name="Set">Its value in an order that adds or replaces an element.</param>
/// <param name="Remove">Its value in an order that removes one.</param>
public sealed record OrdersProfile(
    string List, ImmutableArray<string> Key, ImmutableArray<string> Fields, string Verb, string Set, string Remove)
{
    /// <summary>The verb's values in orders that change only a part of an element, such as one record of a set.</summary>
    public ImmutableArray<string> Edits { get; init; } = [];

    /// <summary>The fields within an element that belong to a site.</summary>
    public ImmutableArray<FieldPath> SiteSpecific { get; init; } = [];

    /// <summary>The word of a text in an element that belongs to a site; null for none.</summary>
    public SiteWord? SiteWord { get; init; }

    /// <summary>Reads the member <c>orders</c>; null when there is none.</summary>
    internal static OrdersProfile? Read(ProfileObject resource)
    {
        if (resource.Object("orders") is not { } document) return null;
        var orders = new OrdersProfile(
            Required("list"), document.Texts("key"), document.Texts("fields"), Required("verb"), Required("set"), Required("remove"))
        {
            Edits = document.Texts("edits"),
            SiteSpecific = document.Each("siteSpecific", FieldPath.Parse, ResourceReader.AField),
            SiteWord = SiteWord.Read(document),
        };
        if (orders.Key.IsEmpty) document.Mistake(document.Path, "'key' is missing: the members that identify an element");
        foreach (var name in orders.Key.Concat(orders.Fields).Append(orders.List).Where(static name => name.Length > 0))
        {
            if (FieldPath.Parse(name) is not { Segments: [_] }) document.Mistake(document.Path, $"'{name}' is not the name of a member");
        }

        document.Done();
        return orders;

        string Required(string member) => document.Text(member, required: true) ?? "";
    }

    /// <summary>The kind with its list among the parts, and with the PATCH as an operation that may be repeated.</summary>
    internal static ResourceProfile AddTo(ResourceProfile resource)
    {
        if (resource.Orders is not { } orders) return resource;
        ImmutableArray<string> all = [.. orders.Key.Union(orders.Fields)];
        var list = new FieldPath(orders.List, [orders.List]);
        var part = new PartProfile(orders.List, null, list, all, [orders.Order(all, orders.Set)], [orders.Order(orders.Key, orders.Remove)])
        {
            Orders = orders,
        };
        return resource with
        {
            Copy = resource.Copy with { Parts = resource.Copy.Parts.Add(part) },
            Operations = resource.Operations.Add(new("orders", "PATCH", "", [], Idempotent: true)),
        };
    }

    /// <summary>Whether the body of a PATCH has one of the <see cref="Edits"/>, in any case.</summary>
    public bool HasEdit(JsonNode? body) => ((body as JsonObject)?[List] as JsonArray ?? []).OfType<JsonObject>()
        .Any(order => Edits.Contains(JsonTree.TextOf(order[Verb]), StringComparer.OrdinalIgnoreCase));

    /// <summary>Whether two elements have the same key.</summary>
    public bool AreSame(JsonObject one, JsonObject other) => Key.All(name => JsonNode.DeepEquals(one[name], other[name]));

    /// <summary>An element as it is the same at all sites.</summary>
    public JsonObject Common(JsonObject element)
    {
        var common = JsonTree.Parse(JsonFields.Edit(JsonTree.BytesOf(element), new BodyEdit(new BodyChanges(SiteSpecific))))!.AsObject();
        SiteWord?.Hide(common);
        return common;
    }

    private RequestTemplate Order(ImmutableArray<string> members, string verb)
    {
        var order = new JsonObject();
        foreach (var name in members) order[name] = $"{{{name}}}";
        order[Verb] = verb;
        var body = JsonTree.BytesOf(new JsonObject { [List] = new JsonArray(order) });
        return new("PATCH", RequestTemplate.Item, Encoding.UTF8.GetString(body), null);
    }
}

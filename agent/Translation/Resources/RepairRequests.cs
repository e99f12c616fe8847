using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Translation.Resources;

/// <summary>A request that the agent has made up itself.</summary>
internal sealed record MadeRequest(string Method, string Target, ReadOnlyMemory<byte> Body, string MediaType = "application/json");

/// <summary>Makes the requests that turn one site's content of a resource into another's.</summary>
/// <param name="resource">The kind.</param>
/// <param name="path">The resource's path.</param>
/// <param name="localId">The resource's <see cref="ReplicaAddress"/>.</param>
internal sealed class RepairRequests(ResourceProfile resource, string path, string localId)
{
    /// <summary>
    /// The forms in which services take a change of an item, the most common first. Nothing says which a service takes, so the caller
    /// tries them until a read shows the change.
    /// </summary>
    public List<MadeRequest> ForItem(ResourceContent own, ContentComparison comparison)
    {
        var (whole, patch) = comparison.Edit();
        if (HiddenItems.IsHidden(resource, whole)) return [HiddenItems.Hiding(path)];
        var merged = RequestBodies.WithoutSiteSpecific(resource, "application/json", JsonTree.BytesOf(patch), ValueSource.Replica);

        // A list is replaced as a whole, and its elements may have values of the other site.
        var fitted = SiteFields.Fit(RequestBodies.AsReplaced(resource), JsonTree.BytesOf(whole), JsonTree.BytesOf(own.Item));
        whole = JsonTree.TryParse((fitted ?? default).Span) as JsonObject ?? whole;
        var requests = new List<MadeRequest>();
        if (resource.Copy.Fields.IsEmpty)
        {
            requests.Add(new("PUT", path, JsonTree.BytesOf(whole)));
            if (!resource.Traits.EchoesWrites) requests.Add(new("PUT", path, WithoutReadOnly(JsonTree.BytesOf(whole))));
        }

        // A service that takes only some fields refuses those that it has merely shown. It may take a PUT as a merge.
        foreach (var type in resource.PatchTypes().DefaultIfEmpty("application/json").Append(MergePatch.MediaType).Distinct())
            requests.Add(new("PATCH", path, RequestBodies.IsJsonPatch(type) ? ReplacingMembers(whole, patch) : merged, type));
        if (!resource.Copy.Fields.IsEmpty) requests.Add(new("PUT", path, WithAllFields(whole, patch)));
        return requests;
    }

    /// <summary>The requests for parts and states. Elements are removed first, since a changed one is removed and added again.</summary>
    public List<MadeRequest> ForParts(ResourceContent own, ResourceContent wanted)
    {
        var requests = new List<MadeRequest>();
        foreach (var part in resource.Copy.Parts)
        {
            var (removed, added) = (own.ElementsBeyond(wanted, part), wanted.ElementsBeyond(own, part));
            if (part.Orders is { } orders) added = added.ConvertAll(element => Replacing(orders, element, removed));
            foreach (var element in removed) requests.AddRange(Fill(part.Remove, element));
            foreach (var element in added) requests.AddRange(Fill(part.Add, element));
        }

        foreach (var state in resource.Copy.States.Where(state => own.Has(state.Value) != wanted.Has(state.Value)))
            requests.AddRange(Fill(wanted.Has(state.Value) ? state.Enter : state.Leave, []));
        return requests;
    }

    /// <summary>A template's target, with the values of an element.</summary>
    public string TargetOf(RequestTemplate template, JsonObject element) =>
        template.Target.StartsWith(RequestTemplate.Item, StringComparison.Ordinal)
            ? path + FillText(template.Target[RequestTemplate.Item.Length..], element, Uri.EscapeDataString)
            : FillText(template.Target, element, Uri.EscapeDataString);

    // An order replaces the element with its key, which so is never missing in between.
    private static JsonObject Replacing(OrdersProfile orders, JsonObject element, List<JsonObject> removed)
    {
        var replaced = removed.Find(own => orders.AreSame(own, element));
        if (replaced is not null) removed.Remove(replaced);
        return orders.SiteWord?.Reveal(element, replaced) ?? element;
    }

    private IEnumerable<MadeRequest> Fill(IEnumerable<RequestTemplate> templates, JsonObject element) =>
        from template in templates
        where template.Unless is not { } unless
            || JsonTree.TextOf(JsonTree.At(element, unless.Field.Segments)) != unless.Value
        let body = template.Body.Length == 0 ? null : FillValue(JsonTree.Parse(Encoding.UTF8.GetBytes(template.Body)), element)
        select new MadeRequest(template.Method, TargetOf(template, element), body is null ? default : JsonTree.BytesOf(body));

    // A string that is one variable becomes that value, of any type. A member whose variable the element lacks is left out.
    private JsonNode? FillValue(JsonNode? template, JsonObject element)
    {
        if (template is JsonArray list) return new JsonArray([.. list.Select(one => FillValue(one, element))]);
        if (template is JsonObject members)
        {
            var filled = new JsonObject();
            foreach (var (name, value) in members)
            {
                if (FillValue(value, element) is var made && (made is not null || value is null))
                    filled[FillText(name, element, static text => text)] = made;
            }

            return filled;
        }

        if (template?.GetValueKind() != JsonValueKind.String) return template?.DeepClone();
        var text = JsonTree.TextOf(template);
        return text is ['{', .. var variable, '}'] && !variable.Contains('{', StringComparison.Ordinal)
            ? ValueOf(variable, element)?.DeepClone()
            : FillText(text, element, static text => text);
    }

    private string FillText(string template, JsonObject element, Func<string, string> encode)
    {
        var (filled, at) = (new StringBuilder(), 0);
        while (template.IndexOf('{', at) is >= 0 and var open && template.IndexOf('}', open) is > 0 and var close)
        {
            filled.Append(template, at, open - at).Append(encode(JsonTree.TextOf(ValueOf(template[(open + 1)..close], element))));
            at = close + 1;
        }

        return filled.Append(template, at, template.Length - at).ToString();
    }

    private JsonNode? ValueOf(string variable, JsonObject element) =>
        variable == RequestTemplate.ItemId ? ReplicaAddress.Parse(localId).Id : element[variable];

    private byte[] WithoutReadOnly(byte[] body)
    {
        var ids = resource.IdChosenBy == IdChooser.Client ? [] : BodyFields.IdsOf(resource);
        return JsonFields.Edit(body, new BodyEdit(new BodyChanges([.. ResourceDiff.IgnoredFields(resource), .. ids])));
    }

    // A wrapped resource is changed by the fields that differ. For a bare one a PUT may replace everything, so it gets all fields.
    private byte[] WithAllFields(JsonObject whole, JsonObject patch) => JsonTree.BytesOf(
        BodyFields.WrapperOf(resource) is not null
            ? patch
            : ResourceContent.Of(JsonTree.BytesOf(whole)).Select(resource.Copy.Fields));

    // Each member that the patch touches is set as a whole. An "add" does that whether or not the replica has it.
    private static byte[] ReplacingMembers(JsonObject whole, JsonObject patch) => JsonTree.BytesOf(new JsonArray(
    [
        .. from member in patch
           let kind = whole.ContainsKey(member.Key) ? DifferenceKind.Added : DifferenceKind.Removed
           select JsonPatch.Step(kind, FieldPointer.Member("", member.Key), whole[member.Key]),
    ]));
}

using System.Collections.Immutable;
using System.Text.Json;
using Cheops.Agent.Applications;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Profiles;

/// <summary>Reads what a profile says of a service's lists.</summary>
/// <remarks>
/// <code>
/// lists = { "elements"?: [name], "below"?: [path], "limit"?: [parameter], "next"?: { "parameter": name, "value": "marker" | "token",
/// "field"?: field,
///           "links"?: ending, "url"?: "absolute" | "path" }, "order"?: [field], "sort"?: { "key"?, "direction"?, "both"?, "default"?:
///           [key], "fields"?: { key: field } }, "counts"?: [field], "ofOneSite"?: [field], "without"?: [parameter], "watch"?: [parameter],
///           "events"?: "kubernetes", "table"?: { "rows", "columns", "cells", "object", "siteColumn": { … } }, "offset"?: [parameter],
///           "page"?: [parameter], "firstPage"?: 0 | 1, "after"?: parameter, "listAs"?: mark }
/// </code>
/// </remarks>
internal static class ListReader
{
    public static ListProfile Read(ProfileObject service, ListProfile otherwise, ApplicationCatalog applications)
    {
        if (service.Object("lists") is not { } document) return otherwise;
        var (next, conventions) = (ReadNext(document), ListProfile.Conventions);
        var (offset, page) = (document.Texts("offset"), document.Texts("page"));
        var namesPosition = !offset.IsEmpty || !page.IsEmpty;
        var read = new ListProfile
        {
            Elements = document.Texts("elements"),
            Below = document.Texts("below"),
            Limit = document.Texts("limit") is { IsEmpty: false } limit ? limit : otherwise.Limit,
            Next = next,
            Offset = namesPosition || next is { IsMarker: false } ? offset : conventions.Offset,
            Page = namesPosition || next is not null ? page : conventions.Page,
            FirstPage = ReadFirstPage(document) ?? (page.IsEmpty ? null : 1),
            NamesPosition = namesPosition,
            After = document.Text("after") ?? "",
            Order = Fields(document, "order"),
            Sort = ReadSort(document),
            Counts = document.Has("counts") || next is not null ? Fields(document, "counts") : conventions.Counts,
            OfOneSite = Fields(document, "ofOneSite"),
            ListQuery = ReadListQuery(document),
            Without = document.Texts("without"),
            Watch = document.Texts("watch"),
            Events = document.Choice("events", null, applications.WatchFormats.AsSpan()),
            Table = ReadTable(document),
        };
        if (next is not null && read.After.Length > 0)
            document.Mistake(document.PathOf("after"), "only one of 'after' and 'next' is allowed");
        document.Done();
        return read;
    }

    private static string ReadListQuery(ProfileObject document) => document.Each(
        "listAs",
        static text =>
            RequestMark.Parse(text) is { Field: null } && text.All(static c => c is > ' ' and <= '~' and not '#') ? text[1..] : null,
        "a parameter with a value, such as ?list=true").FirstOrDefault("");

    private static int? ReadFirstPage(ProfileObject document)
    {
        if (!document.Has("firstPage")) return null;
        var (_, value, path) = document.Members.First(member => member.Name == "firstPage");
        if (value.GetRawText() is "0" or "1") return value.GetInt32();
        document.Mistake(path, "0 or 1 is expected");
        return null;
    }

    private static ImmutableArray<FieldPath> Fields(ProfileObject document, string member) =>
        document.Each(member, FieldPath.Parse, ResourceReader.AField);

    private static ListContinuation? ReadNext(ProfileObject document)
    {
        if (document.Object("next") is not { } next) return null;
        var parameter = next.Text("parameter", required: true) ?? "";
        var isMarker = next.Choice("value", true, ("marker", true), ("token", false));
        var (field, links) = (next.Each("field", FieldPath.Parse, ResourceReader.AField), next.Text("links") ?? "");
        var isPath = next.Choice("url", false, ("absolute", false), ("path", true));
        if (field.IsEmpty == (links.Length == 0)) next.Mistake(next.Path, "one of 'field' and 'links' is needed");
        if (!isMarker && links.Length > 0) next.Mistake(next.PathOf("links"), "'links' works only with a marker; for a token, use 'field'");
        next.Done();
        return new ListContinuation(parameter, isMarker, field.FirstOrDefault(), links, isPath);
    }

    private static ListSort? ReadSort(ProfileObject document)
    {
        if (document.Object("sort") is not { } sort) return null;
        var fields = ImmutableDictionary.CreateBuilder<string, FieldPath>();
        foreach (var (key, element, path) in sort.Object("fields")?.Members ?? [])
        {
            if (sort.TextOf(element, path) is not { } text) continue;
            if (FieldPath.Parse(text) is { } field) fields[key] = field;
            else sort.Mistake(path, $"'{text}' is not {ResourceReader.AField}");
        }

        var read = new ListSort(sort.Text("key") ?? "sort_key", sort.Text("direction") ?? "sort_dir", sort.Text("both") ?? "",
            sort.Texts("default"), fields.ToImmutable());
        sort.Done();
        return read;
    }

    private static ListTable? ReadTable(ProfileObject document)
    {
        if (document.Object("table") is not { } table) return null;
        var column = table.Object("siteColumn");
        if (column is null) table.Mistake(table.Path, "'siteColumn' is missing");
        var read = new ListTable(
            table.Text("rows", required: true) ?? "", table.Text("columns", required: true) ?? "",
            table.Text("cells", required: true) ?? "",
            table.Text("object", required: true) ?? "", column is null ? "" : JsonOf(column));
        table.Done();
        return read;
    }

    private static string JsonOf(ProfileObject column)
    {
        using var text = new MemoryStream();
        using (var json = new Utf8JsonWriter(text))
        {
            json.WriteStartObject();
            foreach (var (name, value, _) in column.Members)
            {
                json.WritePropertyName(name);
                value.WriteTo(json);
            }

            json.WriteEndObject();
        }

        return System.Text.Encoding.UTF8.GetString(text.ToArray());
    }
}

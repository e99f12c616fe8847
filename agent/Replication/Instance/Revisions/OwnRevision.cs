using System.Buffers;
using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Replication.Instance.Revisions;

/// <summary>The revision of this site's replica, and how it takes the place of the deciding site's in a request.</summary>
/// <remarks>The deciding site has judged the client's revision. At a following site it only has to be the current one.</remarks>
internal sealed class OwnRevision
{
    public const string IfMatch = "If-Match";

    /// <summary>Most objects above a revision's number that no profile names.</summary>
    private const int WrappersMax = 2;

    private readonly RevisionProfile _profile;

    // The revision bare, as a JSON value, and as the entity tag that it came in; the last is empty if it came in none.
    private readonly string _text;
    private readonly byte[] _json;
    private readonly string _tag;

    private OwnRevision(RevisionProfile profile, string text, byte[] json, string tag) =>
        (_profile, _text, _json, _tag) = (profile, text, json, tag);

    /// <summary>What HTTP itself says, without a profile: <c>If-Match</c> takes the <c>ETag</c>.</summary>
    public static RevisionProfile ByTag { get; } = new([], [], [IfMatch]);

    /// <summary>The revision bare.</summary>
    public string Text => _text;

    /// <summary>The revision in the response to a read; null when it shows none.</summary>
    public static OwnRevision? Of(RevisionProfile profile, BufferedResponse replica)
    {
        if (profile.Shown is { } shown)
        {
            return JsonTree.At(ResourceView.DocumentIn((replica.AsSent ?? replica).Body.Span), shown.Segments) is JsonValue number
                ? new(profile, JsonTree.TextOf(number), JsonTree.BytesOf(number), "")
                : null;
        }

        var body = replica.Body.Span;
        foreach (var field in profile.Fields)
        {
            if (ValuePlaces.In(body, [field], isPatch: false) is [var place, ..] && JsonFields.Read(field, body) is { } value)
                return new(profile, value, body[place.Start..place.End].ToArray(), "");
        }

        if (!profile.Fields.IsEmpty) return null;
        if (profile.Headers.Select(replica.Header).Append(replica.Header("ETag")).FirstOrDefault(one => one.Length > 0) is not { } tag)
            return null;
        var text = (tag.StartsWith("W/", StringComparison.Ordinal) ? tag[2..] : tag).Trim('"');
        var json = new ArrayBufferWriter<byte>();
        JsonText.Write(Encoding.UTF8.GetBytes(text), json);
        return new(profile, text, json.WrittenSpan.ToArray(), tag);
    }

    /// <summary>The number by which a service counts a resource's writes: the profile's revision, or a field that is named so.</summary>
    /// <returns>Null when the response to a read shows none.</returns>
    public static uint? NumberIn(ResourceProfile? kind, BufferedResponse replica)
    {
        var text = kind?.Revision is { } profile ? Of(profile, replica)?.Text
            : kind is { Traits.NamesAllSiteFields: true } ? null
            : NamedNumberIn(ResourceView.DocumentIn((replica.AsSent ?? replica).Body.Span), WrappersMax);
        return uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;
    }

    private static string? NamedNumberIn(JsonNode? node, int depth) => node is not JsonObject members || depth < 0 ? null
        : members.Where(static member => FieldOwnership.Of(member.Key, FieldContent.Of(member.Value)).IsAny(FieldOwner.RevisionNumber))
            .Select(static member => JsonTree.TextOf(member.Value))
            .Concat(members.Select(member => NamedNumberIn(member.Value, depth - 1))).FirstOrDefault(static text => text is not null);

    /// <summary>Whether a request names a revision where a profile says. A large body is taken to name one.</summary>
    public static bool IsIn(RevisionProfile profile, DecodedOperation operation, bool hasFields) =>
        profile.Headers.Any(name => operation.Header(name) is not ("" or "*"))
        || (operation.Target.Split('?', 2) is [_, var query] && Forms.Has(query, profile.Parameters))
        || (hasFields && !profile.Fields.IsEmpty && (!operation.BodyHash.IsEmpty || IsInBody(profile, operation)));

    /// <summary>Whether a body in memory has a revision in a place that can be edited.</summary>
    public static bool IsInBody(RevisionProfile profile, DecodedOperation operation) =>
        PlacesIn(profile, operation, operation.Body.Span) is { } places
            ? places.Count > 0
            : operation.MediaType() == Forms.Encoded && Forms.Has(Encoding.Latin1.GetString(operation.Body.Span), FormNames(profile));

    /// <summary>The target with this revision in the parameters that it has.</summary>
    public string InTarget(string target) =>
        target.Split('?', 2) is [var path, var query] ? $"{path}?{Forms.With(query, _profile.Parameters, _text)}" : target;

    /// <summary>Header lines with this revision in the headers that the client has sent, and in the client's form.</summary>
    public byte[] InHeaders(byte[] lines, DecodedOperation operation)
    {
        foreach (var name in _profile.Headers)
        {
            var sent = operation.Header(name);
            if (sent.Length > 0) lines = HeaderLines.With(lines, name, sent == "*" ? sent : InFormOf(sent));
        }

        return lines;
    }

    /// <summary>A body with this revision in the fields that it has.</summary>
    public ReadOnlyMemory<byte> InBody(DecodedOperation operation, ReadOnlyMemory<byte> body) =>
        PlacesIn(_profile, operation, body.Span) is { } places ? ValuePlaces.Replace(body.Span, places, _ => _json)
        : operation.MediaType() == Forms.Encoded
            ? Encoding.Latin1.GetBytes(Forms.With(Encoding.Latin1.GetString(body.Span), FormNames(_profile), _text))
            : body;

    /// <summary>The edit that sets this revision in JSON, and removes other site-specific fields; null when no field has it.</summary>
    public BodyEdit? NewEdit(ResourceProfile? without) => _profile.Fields is not [var field, ..] ? null : new BodyEdit(new BodyChanges(
        without?.SiteSpecific.Remove(field) ?? [], field, _json, (without?.SiteSpecificExcept ?? []).AsSpan()));

    /// <summary>Adds this revision to a request that the agent has made: in the body, else in a header, else in the query.</summary>
    public (InstanceRequest Request, ReadOnlyMemory<byte> Body) AddTo(InstanceRequest request, ReadOnlyMemory<byte> body)
    {
        if (NewEdit(null) is { } edit && body.Span.TrimStart(" \t\r\n"u8) is [(byte)'{', ..])
            return (request, JsonFields.Edit(body.Span, edit));
        if (_profile.Headers is [var header, ..])
            return (request with { Headers = HeaderLines.With(request.Headers.Span, header, InFormOf("\"\"")) }, body);
        if (_profile.Parameters is not [var name, ..]) return (request, body);
        var parameter = $"{(request.Target.Span.Contains((byte)'?') ? '&' : '?')}{name}={Uri.EscapeDataString(_text)}";
        return (request with { Target = (byte[])[.. request.Target.Span, .. Encoding.ASCII.GetBytes(parameter)] }, body);
    }

    // A value from a body may have any character, and a header may not.
    private string InFormOf(string sent)
    {
        var text = string.Concat(_text.Where(static c => !char.IsControl(c)));
        return !sent.EndsWith('"') ? text
            : _tag.Length > 0 ? _tag
            : sent.StartsWith("W/", StringComparison.Ordinal) ? $"W/\"{text}\""
            : $"\"{text}\"";
    }

    // Some services read JSON whatever the media type says.
    private static List<ValuePlace>? PlacesIn(RevisionProfile profile, DecodedOperation operation, ReadOnlySpan<byte> body) =>
        body.TrimStart(" \t\r\n"u8) is [(byte)'{' or (byte)'[', ..] ? ValuePlaces.In(body, profile.Fields, operation.IsJsonPatch()) : null;

    private static ImmutableArray<string> FormNames(RevisionProfile profile) => [.. profile.Fields.Select(Forms.NameOf)];
}

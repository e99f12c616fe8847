using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Profiles;
using Cheops.Agent.Profiles.Inference;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Documents;

/// <summary>What kind of request a user has sent, as far as merging needs that.</summary>
internal sealed class RequestForm
{
    /// <param name="profile">The service's profile.</param>
    /// <param name="shape">The kind of resource.</param>
    /// <param name="request">The request.</param>
    /// <param name="body">Its body, also a large one; empty when it is too large to be a document.</param>
    public RequestForm(ServiceProfile profile, DocumentShape shape, DecodedOperation request, ReadOnlyMemory<byte> body)
    {
        (Shape, Request, Below) = (shape, request, BelowOf(profile, request));
        var type = request.MediaType();
        Rule = shape.Kind.Operations.FirstOrDefault(rule =>
            rule.Method == request.Method && rule.Action == Below && (rule.ContentTypes.IsEmpty || rule.ContentTypes.Contains(type)));

        // Clients such as curl name another media type for their JSON, and services read it all the same.
        Body = body.IsEmpty ? null : JsonTree.TryParse(body.Span) ?? (IsApply ? FromYaml(body) : null);
        Sent = Below.Length == 0 ? shape.Read(Body) : null;
        Form = Body is null && Below.Length == 0 ? FormBody.Of(request) : null;
    }

    public DocumentShape Shape { get; }

    public DecodedOperation Request { get; }

    /// <summary>The path below the item; empty for the item itself, and for its create.</summary>
    public string Below { get; }

    public OperationProfile? Rule { get; }

    /// <summary>The body; null when it is no JSON.</summary>
    public JsonNode? Body { get; }

    /// <summary>The body, where it has the shape of the resource.</summary>
    public Document? Sent { get; }

    /// <summary>The body, where it is a form about the item itself.</summary>
    public FormBody? Form { get; }

    /// <summary>Whether it is a PUT or PATCH of the item itself.</summary>
    public bool EditsItem => Below.Length == 0 && Request.Method is "PUT" or "PATCH";

    /// <summary>Whether it posts the whole item to its collection (<see cref="ResourceProfile.About"/>).</summary>
    public bool ReplacesByPost =>
        this is { Request: { Method: "POST", Kind: OperationKind.Update }, Shape.Kind.About: not null, Sent: not null, Rule: null }
        && Request.Path.TrimEnd('/') != Request.Replicant.ItemPath();

    /// <summary>Whether its body is a manifest, so that the service removes what an earlier manifest had and this one lacks.</summary>
    public bool IsApply => Rule is { Creates: true, Method: "PATCH" };

    /// <summary>Whose manifest it is; empty for any other request.</summary>
    public string Manager => !IsApply ? "" : Array.Find(
        Request.Target.Split('?', '&'),
        parameter => Forms.NameOf(parameter) == Shape.Kind.Rules.Fields.ManagerParameter) ?? Rule!.Kind;

    public static string BelowOf(ServiceProfile profile, DecodedOperation request)
    {
        if (request.Kind == OperationKind.Create) return "";
        if (request.Instruction is { } instruction) return $"/{instruction}";

        var (path, item) = (request.Path.TrimEnd('/'), request.Replicant.ItemPath());
        return FieldPointer.IsWithin(path, item)
            ? path[item.Length..]
            : Encoding.ASCII.GetString(profile.Paths.Match(Encoding.ASCII.GetBytes(path)).Action);
    }

    /// <summary>What the body gives a member of a list's element; null for nothing.</summary>
    public Field? MemberAt(string path)
    {
        if (Body is not JsonArray steps) return Sent?.Fields[path];

        // A JSON patch names places by their indexes, so the element is known by its key.
        var found = steps.OfType<JsonObject>().Select(static step => step["value"]?.DeepClone())
            .SelectMany(value => new FieldSet(new() { [""] = value as JsonArray ?? new JsonArray(value) }, Shape.Kind.Keys).All)
            .LastOrDefault(field => field.Path.Length > 1 && path.EndsWith(field.Path[1..], StringComparison.Ordinal));
        return found is null ? null : found with { Path = path };
    }

    /// <summary>A field that the request has changed, with the marks that say how it relates to the request.</summary>
    public Field Marked(Field field)
    {
        var isQuiet = FieldPointer.IsAmong(field.Path, Shape.Kind.Bookkeeping) || Shape.IsTimestamp(field);
        var isDerived = field.Content is not null && Sent?.Fields.Has(field.Path) == false;
        return field.Marked((isQuiet ? FieldMarks.Quiet : FieldMarks.None) | (isDerived ? FieldMarks.Derived : FieldMarks.None));
    }

    /// <summary>The request as one value. It stands for what no document shows.</summary>
    public Field AsOpaque()
    {
        var hash = Convert.ToHexStringLower(Request.BodyHash.IsEmpty ? SHA256.HashData(Request.Body.Span) : Request.BodyHash.Span);
        var content = Request.BodySize == 0 ? ""
            : Request.BodySize <= Bounds.ResponseExcerptSizeMax && Body is not null ? Encoding.UTF8.GetString(Request.Body.Span)
            : string.Create(CultureInfo.InvariantCulture, $"{Request.BodySize} bytes, sha256 {hash}");
        return Rule is { Sets.Length: > 0 }
            ? new(FieldPointer.Opaque(Rule.Sets), Field.Quote($"{Rule.Kind} {content}".TrimEnd()))
            : new(FieldPointer.Opaque(Below), Request.Method == "DELETE" ? null : Field.Quote(content));
    }

    private static JsonNode? FromYaml(ReadOnlyMemory<byte> body)
    {
        try
        {
            return JsonTree.TryParse(YamlJson.Convert(body).Span);
        }
        catch (FormatException)
        {
            return null;
        }
    }
}

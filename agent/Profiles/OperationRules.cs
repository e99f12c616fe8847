using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Profiles;

/// <summary>What a request does to a resource.</summary>
/// <param name="Kind">The kind of operation: <c>create</c>, <c>update</c>, <c>delete</c>, or one of the profile's own.</param>
/// <param name="Idempotent">Whether carrying it out twice is as once.</param>
public sealed record RequestOperation(string Kind, bool Idempotent)
{
    /// <inheritdoc cref="OperationProfile.Keeps"/>
    public bool Keeps { get; init; }

    /// <summary>Makes a resource.</summary>
    public const string Create = "create";

    /// <summary>Changes a resource.</summary>
    public const string Update = "update";

    /// <summary>Ends a resource.</summary>
    public const string Delete = "delete";
}

/// <summary>Tells which requests are operations on one resource, by its profile.</summary>
public static class OperationRules
{
    private static readonly RequestOperation Creates = new(RequestOperation.Create, false);
    private static readonly RequestOperation Updates = new(RequestOperation.Update, false);
    private static readonly RequestOperation Replaces = new(RequestOperation.Update, true);
    private static readonly RequestOperation Deletes = new(RequestOperation.Delete, true);

    /// <summary>What a request does to a resource that is replicated, or is to be.</summary>
    /// <param name="match">What its path names.</param>
    /// <param name="method">Its method.</param>
    /// <param name="contentType">Its <c>Content-Type</c>, with parameters or without; empty for none.</param>
    /// <param name="refusal">Why it can neither be an operation nor be carried out at one site alone; null when it can.</param>
    /// <returns>
    /// Null when it is refused, and when it is no operation but runs where it is: it reads (GET, HEAD, OPTIONS, also of an action), its
    /// action is never replicated, or nothing is made by it.
    /// </returns>
    public static RequestOperation? Of(in PathMatch match, ReadOnlySpan<byte> method, ReadOnlySpan<byte> contentType, out string? refusal)
    {
        refusal = null;
        if (method is [] || IsSafe(method)) return null;
        if (match.Resource is not { } resource)
        {
            refusal = "the profile describes no resource at this path";
            return null;
        }

        var action = Encoding.UTF8.GetString(match.Action).TrimEnd('/');
        var rule = RuleOf(resource, action);
        if (resource.Visibility == Visibility.None || rule == ActionRule.Never) return null;
        var isPost = IsPost(match, method);
        if (resource.Visibility == Visibility.Local)
            refusal = $"{resource.Name} belong to their site (the profile says visibility: local)";
        else if (rule == ActionRule.Local)
            refusal = $"{action} changes one of the {resource.Name} at one site only (the profile says local). "
                + "Changes to the resource itself are replicated";
        else if (resource.Instead.Length > 0 && match.Kind == PathKind.Collection && isPost)
            refusal = resource.Instead;
        else if (match.Kind == PathKind.Collection && !isPost)
            refusal = $"{Encoding.ASCII.GetString(method)} of a whole collection is not an operation on one resource. Send one for each"
                + (method.SequenceEqual("PUT"u8) ? ". If this PUT creates a resource, the profile needs \"createdBy\": \"PUT\"" : "");
        if (refusal is not null) return null;
        if (match.Kind == PathKind.Collection || (match.Kind == PathKind.Convention && isPost)) return Creates;
        var idempotent = method.SequenceEqual("PUT"u8) || method.SequenceEqual("DELETE"u8);
        return Marked(resource, method, action, contentType)
            ?? (action.Length == 0 && method.SequenceEqual("DELETE"u8) ? Deletes : idempotent ? Replaces : Updates);
    }

    /// <summary>
    /// Whether a request may be about a resource that is replicated at other sites: its path is that of one resource, or of an action
    /// that is not kept at its site, and its id is one that nobody else can have chosen. A name means what this site has.
    /// </summary>
    public static bool IsOfOneResource(in PathMatch match, ReadOnlySpan<byte> method) =>
        match.Resource is { Visibility: Visibility.Global } resource && IsUnique(resource, match.Id) && match.Kind switch
        {
            PathKind.Item => true,
            PathKind.Convention => !method.SequenceEqual("POST"u8),
            PathKind.Action => RuleOf(resource, Encoding.UTF8.GetString(match.Action).TrimEnd('/')) != ActionRule.Never,
            _ => false,
        };

    /// <summary>Whether a request makes a resource: surely, or if there is none of its name.</summary>
    /// <param name="match">What its path names.</param>
    /// <param name="method">Its method.</param>
    /// <param name="contentType">Its <c>Content-Type</c>; empty for none.</param>
    public static bool MayCreate(in PathMatch match, ReadOnlySpan<byte> method, ReadOnlySpan<byte> contentType)
    {
        if (match.Kind != PathKind.Item) return match.Kind == PathKind.Collection && IsPost(match, method);
        foreach (var operation in match.Resource!.Operations)
        {
            if (operation is { Creates: true, Action: "" } && Ascii.Equals(method, operation.Method) && IsOf(operation, contentType))
                return true;
        }

        return false;
    }

    /// <summary>Whether a request is a POST, or a PUT that its profile gives the same meaning.</summary>
    public static bool IsPost(in PathMatch match, ReadOnlySpan<byte> method) => method.SequenceEqual("POST"u8)
        || (match is { Kind: PathKind.Collection, Resource.IsCreatedByPut: true } && method.SequenceEqual("PUT"u8));

    /// <summary>What a request has other services make for their own site alone.</summary>
    public static ImmutableArray<MadeKind> MadeBy(in PathMatch match, ReadOnlySpan<byte> method)
    {
        if (match.Resource is not { Makes.IsEmpty: false } resource || !IsPost(match, method)) return [];
        var request = match.Kind == PathKind.Collection ? RequestOperation.Create : Encoding.UTF8.GetString(match.Action).TrimEnd('/');
        return [.. resource.Makes.Where(made => made.Request == request)];
    }

    /// <summary>Whether the profile says that bodies at a path below an item have the item's own fields.</summary>
    public static bool HasItemFields(in PathMatch match) =>
        match.Resource is { } resource && RuleOf(resource, Encoding.UTF8.GetString(match.Action).TrimEnd('/')) == ActionRule.AsItem;

    // Where clients choose names, one may look like a UUID, and be the same at sites that know nothing of each other.
    private static bool IsUnique(ResourceProfile resource, ReadOnlySpan<byte> id)
    {
        if (resource.IdChosenBy == IdChooser.Client && !resource.HasUuids && resource.Id?.Segments[^1] is not ("id" or "uuid"))
            return false;
        var text = Encoding.ASCII.GetString(id);
        return IdShape.Of(text) is IdKind.Uuid or IdKind.CompactUuid || (!resource.HasUuids && IdShape.IsMadeNumber(text));
    }

    // '/members/x' is of '/members'; the longest that the profile names counts, and one that it does not name is an operation.
    private static ActionRule RuleOf(ResourceProfile resource, string action)
    {
        for (; action.Length > 0; action = action[..Math.Max(0, action.LastIndexOf('/'))])
        {
            if (resource.Actions.TryGetValue(action, out var rule)) return rule;
        }

        return ActionRule.Operation;
    }

    private static bool IsSafe(ReadOnlySpan<byte> method) =>
        method.SequenceEqual("GET"u8) || method.SequenceEqual("HEAD"u8) || method.SequenceEqual("OPTIONS"u8)
            || method.SequenceEqual("TRACE"u8) || method.SequenceEqual("CONNECT"u8) || method.SequenceEqual("LIST"u8);

    private static RequestOperation? Marked(
        ResourceProfile resource, ReadOnlySpan<byte> method, string action, ReadOnlySpan<byte> contentType)
    {
        foreach (var operation in resource.Operations)
        {
            if (operation.Action != action || !Ascii.Equals(method, operation.Method) || !IsOf(operation, contentType)) continue;
            var idempotent = operation.Idempotent || method.SequenceEqual("PUT"u8) || method.SequenceEqual("DELETE"u8);
            return new RequestOperation(operation.Kind, idempotent) { Keeps = operation.Keeps };
        }

        return null;
    }

    private static bool IsOf(OperationProfile operation, ReadOnlySpan<byte> contentType)
    {
        if (operation.ContentTypes.IsEmpty) return true;
        var type = contentType.IndexOf((byte)';') is >= 0 and var end ? contentType[..end] : contentType;
        type = type.Trim(" \t"u8);
        foreach (var known in operation.ContentTypes)
        {
            if (Ascii.EqualsIgnoreCase(type, known)) return true;
        }

        return false;
    }
}

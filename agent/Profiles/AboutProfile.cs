using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Profiles;

/// <summary>The item that requests to a collection's path are about, although the path is not below that item's.</summary>
/// <param name="Item">The item's path. A variable that the collection lacks is a member of a POST's body.</param>
/// <param name="Suffix">What clients may append to the collection's last variable, such as a file name's ending; empty for nothing.</param>
/// <param name="Failure">The text with which a successful response reports a part that has failed; empty for none.</param>
public sealed record AboutProfile(PathTemplate Item, string Suffix, string Failure)
{
    /// <summary>The field that has <c>{id}</c>, where the body has another name for it; null where it has not.</summary>
    public FieldPath? Id { get; init; }

    /// <summary>A field without which a POST is a create although it names an id, such as the revision; null for none.</summary>
    public FieldPath? OnlyWith { get; init; }

    /// <summary>The methods by which a request to this path deletes the item.</summary>
    public ImmutableArray<string> Deletes { get; init; } = [];

    /// <summary>Whether a change at this path makes the item where none exists, which no replicated create can do.</summary>
    public bool Creates { get; init; }

    /// <summary>
    /// Whether a request names earlier revisions by their numbers, which holds only where a replica has the same revision.
    /// </summary>
    public bool NeedsSameRevision { get; init; }

    /// <summary>Reads the member <c>about</c>; null when there is none.</summary>
    internal static AboutProfile? Read(ProfileObject resource)
    {
        if (resource.Object("about") is not { } document) return null;
        var (text, suffix, failure) = (document.Text("item", required: true), document.Text("suffix"), document.Text("failure"));
        var id = document.Each("id", FieldPath.Parse, ResourceReader.AField).FirstOrDefault();
        var onlyWith = document.Each("onlyWith", FieldPath.Parse, ResourceReader.AField).FirstOrDefault();
        var deletes = document.Each("deletes", ReadMethod, "a method in capital letters, such as DELETE");
        var (sameRevision, creates) = (document.Flag("sameRevision"), document.Flag("creates"));
        document.Done();
        if (text is null) return null;
        if (PathTemplate.Parse(text, out _) is { IsConvention: false } item)
        {
            return new(item, suffix ?? "", failure ?? "")
            {
                Id = id,
                OnlyWith = onlyWith,
                Deletes = deletes,
                Creates = creates,
                NeedsSameRevision = sameRevision,
            };
        }

        document.Mistake(document.PathOf("item"), $"'{text}' is not the path of an item, such as /v1/orders/{{id}}");
        return null;
    }

    /// <summary>Whether only the body says which item a request is about.</summary>
    public bool NeedsBody(in PathMatch request)
    {
        foreach (var variable in Item.Variables)
        {
            if (request.Variable(variable).IsEmpty) return true;
        }

        return false;
    }

    /// <summary>The path of the item; null when the body names none, so that the request is an ordinary one to the collection.</summary>
    public byte[]? ItemOf(in PathMatch request, ReadOnlySpan<byte> body)
    {
        if (OnlyWith is not null && JsonFields.Read(OnlyWith, body) is null or "") return null;
        var (path, variables) = (new StringBuilder(Encoding.UTF8.GetString(request.Prefix)), 0);
        foreach (var segment in Item.Segments)
        {
            var value = segment == PathTemplate.VariableSegment ? ValueOf(Item.Variables[variables++], request, body) : segment;
            if (value is "" or "." or "..") return null;
            path.Append('/').Append(value);
        }

        return Encoding.UTF8.GetBytes(path.ToString());
    }

    /// <summary>How many failed parts a response reports.</summary>
    public int FailuresIn(ReadOnlySpan<byte> response) => Failure.Length == 0 ? 0 : response.Count(Encoding.UTF8.GetBytes(Failure));

    private static string? ReadMethod(string text) => text.Length > 0 && text.All(char.IsAsciiLetterUpper) ? text : null;

    private string ValueOf(string variable, in PathMatch request, ReadOnlySpan<byte> body)
    {
        var value = Encoding.UTF8.GetString(request.Variable(variable));
        if (value.Length == 0)
        {
            var field = (variable == "id" ? Id : null) ?? FieldPath.Parse(variable)!;
            return JsonFields.Read(field, body) is { } member and not "null" ? Uri.EscapeDataString(member) : "";
        }

        var hasSuffix = variable == request.Template!.Variables[^1] && value.EndsWith(Suffix, StringComparison.Ordinal);
        return hasSuffix ? value[..^Suffix.Length] : value;
    }
}

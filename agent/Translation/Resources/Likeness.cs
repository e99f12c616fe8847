using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Applications;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Translation.Resources;

/// <summary>
/// Hashes by which two sites compare resources that each has made for itself. The fields of <see cref="ResourceProfile.EqualBy"/> decide,
/// else a natural key that is not shared. Without either, the content does: all but lists, ids, times, URLs and what belongs to a site.
/// </summary>
/// <param name="Main">The hash of the key or of the content's texts, after a letter that says which.</param>
/// <param name="Numbers">The hash of the content's numbers and flags, which a change of another resource may count up.</param>
internal sealed record Likeness(string Main, string Numbers)
{
    private const char ByKey = 'k';
    private const char ByContent = 'c';

    // The hashes travel between agents, so another choice would make equal resources differ between releases.
    private const FieldOwner Ignored =
        FieldOwner.PlainId | FieldOwner.UniqueId | FieldOwner.TimeText | FieldOwner.EpochTime | FieldOwner.LinkUrl;

    /// <summary>Whether the profile has said what tells the resources apart.</summary>
    public bool IsByKey => Main[0] == ByKey;

    /// <summary>The likeness of a representation with meta-ids; null when it is no JSON object.</summary>
    /// <param name="resource">The kind; null for one that no profile describes.</param>
    /// <param name="conventions">The conventions of its application.</param>
    /// <param name="body">The representation.</param>
    public static Likeness? Of(ResourceProfile? resource, FieldConventions conventions, ReadOnlyMemory<byte> body)
    {
        try
        {
            if (KeyOf(resource, body) is { } key) return new(ByKey + Hash([key]), Hash([]));
            var ignored = conventions.Timestamps;
            if (resource is not null) ignored = [.. ignored, .. resource.SiteSpecific, .. resource.Bookkeeping, .. resource.Sameness];
            using var document = JsonDocument.Parse(JsonFields.Edit(body.Span, new BodyEdit(new BodyChanges(ignored))));
            if (document.RootElement.ValueKind != JsonValueKind.Object) return null;
            var (texts, numbers) = (new List<string>(), new List<string>());
            Collect(document.RootElement, "", texts, numbers);
            return new(ByContent + Hash(texts.Count > 0 ? texts : numbers), Hash(numbers));
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    /// <summary>Whether a representation has a number as one of its own values, as that of an item with this id does.</summary>
    public static bool Shows(ReadOnlyMemory<byte> body, string number)
    {
        return JsonTree.TryParse(body.Span) is JsonObject root
            && root.Any(member => IsNumber(member.Value)
                || (member.Value is JsonObject wrapped && wrapped.Any(inner => IsNumber(inner.Value))));

        bool IsNumber(JsonNode? value) => value is JsonValue && value.ToString() == number;
    }

    /// <summary>Whether the two are shown to be different resources. Sites whose profiles disagree on the key show nothing.</summary>
    public bool DiffersFrom(Likeness other, bool withNumbers) =>
        Main[0] == other.Main[0] && (Main != other.Main || (withNumbers && Numbers != other.Numbers));

    private static string? KeyOf(ResourceProfile? resource, ReadOnlyMemory<byte> body)
    {
        if (resource is null) return null;
        if (!resource.EqualBy.IsEmpty) resource = resource with { NaturalKey = resource.EqualBy };
        else if (resource.SharesNames) return null;
        return NaturalKey.Of(resource, body.Span)?.Text;
    }

    private static void Collect(JsonElement element, string path, List<string> texts, List<string> numbers)
    {
        foreach (var member in element.EnumerateObject())
        {
            var (value, name) = (member.Value, $"{path}/{member.Name}");
            if (FieldOwnership.Of(member.Name, FieldContent.Of(value)).IsAny(Ignored)) continue;
            switch (value.ValueKind)
            {
                case JsonValueKind.Object:
                    Collect(value, name, texts, numbers);
                    break;
                case JsonValueKind.String when value.GetString() is { Length: > 0 } text:
                    texts.Add($"{name}={text}");
                    break;
                case JsonValueKind.Number or JsonValueKind.True or JsonValueKind.False:
                    numbers.Add($"{name}={value.GetRawText()}");
                    break;
            }
        }
    }

    private static string Hash(List<string> lines)
    {
        lines.Sort(StringComparer.Ordinal);
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', lines))), 0, 8);
    }
}

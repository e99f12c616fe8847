using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Cheops.Agent.Spread.Pages;

namespace Cheops.Tests.Fuzz.Spread;

/// <summary>A list is taken apart the same way whatever its split, and into what another reader finds in it.</summary>
public sealed class ListTarget : IFuzzTarget
{
    private static readonly JsonDocumentOptions Deep = new() { MaxDepth = 1024 };

    /// <inheritdoc/>
    public string Name => "list";

    /// <inheritdoc/>
    public string Purpose => "lists are taken apart into their elements and the rest";

    /// <inheritdoc/>
    public IEnumerable<byte[]> Seeds =>
    [
        """{"kind":"PodList","metadata":{"continue":"x"},"items":[{"a":[1,2]}, {"b":"]"},3],"z":[4]}"""u8.ToArray(),
        """{"items":null,"metadata":{}}"""u8.ToArray(),
        """ [ {"id":1} , "two" , [ ] ] """u8.ToArray(),
        """{"id":7,"lines":[1,2]}"""u8.ToArray(),
        """{"a":[{"keys":[0]}],"data":{"x":{"keys":[0]},"keys":["a","b"],"y":1},"z":2}"""u8.ToArray(),
        """{"servers_links":[{"rel":"next"}],"servers":[{"id":"a"}]}"""u8.ToArray(),
    ];

    /// <inheritdoc/>
    public IReadOnlyList<byte[]> Words { get; } =
    [
        .. new[] { "\"items\":", "\"id\":", "[", "]", "{", "}", ",", "null", "[]", "{}", "\"\\u0041\"", "\"x_links\":", "1e5" }
            .Select(Encoding.ASCII.GetBytes),
    ];

    /// <inheritdoc/>
    public int Run(byte[] input)
    {
        var nested = Read(input, input.Length, ["data.keys"]);
        FuzzException.Equal(nested.ToString(), Read(input, 1, ["data.keys"]).ToString(), "a nested list, read byte by byte");
        var outcome = Run(input, ["items"]);
        return outcome * 5 + Run(input, []);
    }

    private static int Run(byte[] input, string[] names)
    {
        var whole = Read(input, input.Length, names);
        FuzzException.Equal(whole.ToString(), Read(input, 1, names).ToString(), "read byte by byte");
        if (whole.Reader.Mistake is not null || !whole.Reader.IsComplete) return whole.Reader.Mistake is null ? 1 : 0;
        if (!Utf8.IsValid(input)) return 3;
        using var document = JsonDocument.Parse(input, Deep);
        if (!whole.Reader.IsList) return whole.Reader.IsResource ? 2 : 1;
        using var frame = JsonDocument.Parse(whole.Reader.Frame, Deep);
        // Only what is named as the list may be null.
        bool IsListed(JsonProperty member) => member.Name == whole.Reader.Name
            && (member.Value.ValueKind == JsonValueKind.Array || (names.Length > 0 && member.Value.ValueKind == JsonValueKind.Null));
        var list = whole.Reader.IsBare ? document.RootElement : document.RootElement.EnumerateObject().First(IsListed).Value;
        var expected = list.ValueKind == JsonValueKind.Null ? [] : list.EnumerateArray().Select(element => element.GetRawText());
        FuzzException.Equal(
            string.Join('\n', expected), string.Join('\n', whole.Elements.Select(element => element.Trim())), "the elements");
        return 4;
    }

    private sealed record Taken(AnswerReader Reader, List<string> Elements)
    {
        public override string ToString() =>
            $"{Reader.IsList} {Reader.IsBare} {Reader.IsComplete} {Reader.IsResource} {Reader.Name} {Reader.Mistake is null} "
            + $"{string.Join('\n', Elements)} {(Reader.Mistake is null ? Encoding.UTF8.GetString(Reader.Frame) : "")}";
    }

    private static Taken Read(byte[] input, int size, string[] names)
    {
        var taken = new Taken(new AnswerReader([.. names]), []);
        for (var start = 0; start < input.Length && taken.Reader.Mistake is null; start += size)
        {
            var at = 0;
            var piece = input.AsSpan(start, Math.Min(size, input.Length - start));
            while (taken.Reader.TryNext(piece, ref at)) taken.Elements.Add(Encoding.UTF8.GetString(taken.Reader.Element.Span));
        }

        return taken;
    }
}

using System.Buffers;
using System.Collections.Immutable;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Cheops.Proto.Links;

/// <summary>What opens a stream, as it travels in an Open frame.</summary>
public sealed record StreamHead
{
    /// <summary>The service.</summary>
    public required string Service { get; init; }

    /// <summary>The workflow's id; empty for none.</summary>
    public string WorkflowId { get; init; } = "";

    /// <summary>The workflow's scope; empty for none.</summary>
    public string Scope { get; init; } = "";

    /// <summary>The user's name; empty for none.</summary>
    public string User { get; init; } = "";

    /// <summary>The user's groups.</summary>
    public ImmutableArray<string> Groups { get; init; } = [];

    /// <summary>The user's uid; empty for none.</summary>
    public string Uid { get; init; } = "";

    /// <summary>What else is known of the user, by which services may allow less.</summary>
    public ImmutableArray<KeyValuePair<string, string>> Extra { get; init; } = [];

    /// <summary>The client's address.</summary>
    public string ClientAddress { get; init; } = "";

    /// <summary><c>http</c> or <c>https</c>.</summary>
    public string Scheme { get; init; } = "http";

    /// <summary>The random name of a client that signs in connections, not requests; empty for any other.</summary>
    public string SignedIn { get; init; } = "";

    /// <summary>
    /// Whether the receiver is to carry the request out as one that is replicated, instead of at its site alone: at the sites that its
    /// scope says, or, where that says none for the service, as one on a replicant of the receiver's that its path names.
    /// </summary>
    public bool Replicate { get; init; }

    /// <summary>Whether the elements of the list that is asked for are to tell which sites share them.</summary>
    public bool Shared { get; init; }

    /// <summary>Whether both directions consist of records, in which bodies may be compressed.</summary>
    public bool Compressed { get; init; }

    /// <summary>Whether it names a user whom released agents refuse.</summary>
    public bool HasWideUser => UserNames.IsWide(User, Groups) || UserNames.IsWide(Uid);

    /// <summary>The sites that the request has passed, with their signatures; empty where the link says all.</summary>
    public string Via { get; init; } = "";

    /// <summary>Encodes it.</summary>
    public ReadOnlyMemory<byte> Encode()
    {
        var buffer = new ArrayBufferWriter<byte>(256);
        using var json = new Utf8JsonWriter(buffer, new() { Encoder = HasWideUser ? JavaScriptEncoder.UnsafeRelaxedJsonEscaping : null });
        json.WriteStartObject();
        json.WriteString("service", Service);
        if (WorkflowId.Length > 0) json.WriteString("workflow", WorkflowId);
        if (Scope.Length > 0) json.WriteString("scope", Scope);
        if (User.Length > 0)
        {
            json.WriteString("user", User);
            json.WriteStartArray("groups");
            foreach (var group in Groups) json.WriteStringValue(group);
            json.WriteEndArray();
            if (Uid.Length > 0) json.WriteString("uid", Uid);
            WriteExtra(json);
        }

        json.WriteString("client", ClientAddress);
        json.WriteString("scheme", Scheme);
        if (SignedIn.Length > 0) json.WriteString("signedIn", SignedIn);
        if (Replicate) json.WriteBoolean("replicate", true);
        if (Shared) json.WriteBoolean("shared", true);
        if (Compressed) json.WriteBoolean("compressed", true);
        if (Via.Length > 0) json.WriteString("via", Via);
        json.WriteEndObject();
        json.Flush();
        return buffer.WrittenMemory;
    }

    private void WriteExtra(Utf8JsonWriter json)
    {
        if (Extra.IsEmpty) return;
        json.WriteStartArray("extra");
        foreach (var (key, value) in Extra)
        {
            json.WriteStringValue(key);
            json.WriteStringValue(value);
        }

        json.WriteEndArray();
    }

    /// <summary>Decodes it; null when it is malformed or breaks a bound.</summary>
    public static StreamHead? Decode(ReadOnlySpan<byte> bytes)
    {
        try
        {
            var reader = new Utf8JsonReader(bytes, new JsonReaderOptions { MaxDepth = 8 });
            using var document = JsonDocument.ParseValue(ref reader);
            var root = document.RootElement;
            var head = new StreamHead
            {
                Service = Text(root, "service", Bounds.ServiceNameLengthMax),
                WorkflowId = Text(root, "workflow", 32),
                Scope = Text(root, "scope", Bounds.ScopeLengthMax),
                User = root.TryGetProperty("user", out var user) ? NameOf(user) : "",
                Groups = root.TryGetProperty("groups", out var groups) ? NamesOf(groups) : [],
                Uid = root.TryGetProperty("uid", out var uid) ? NameOf(uid) : "",
                Extra = root.TryGetProperty("extra", out var extra) ? ExtraIn(extra) : [],
                ClientAddress = Text(root, "client", 64),
                Scheme = Text(root, "scheme", 5),
                SignedIn = Text(root, "signedIn", 64),
                Replicate = root.TryGetProperty("replicate", out var replicate) && replicate.GetBoolean(),
                Shared = root.TryGetProperty("shared", out var shared) && shared.GetBoolean(),
                Compressed = root.TryGetProperty("compressed", out var compressed) && compressed.GetBoolean(),
                Via = Text(root, "via", Bounds.ViaLengthMax),
            };
            var isUser = UserNames.SizeOf(head.User, head.Groups) <= Bounds.UserSizeMax && head.Uid.Length <= Bounds.UserUidLengthMax;
            return head.Service.Length > 0 && head.Scheme is "http" or "https" && isUser ? head : null;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or FormatException)
        {
            return null;
        }
    }

    private static string NameOf(JsonElement value) =>
        value.GetString() is { } name && UserNames.IsCarried(name) ? name : throw new FormatException("no header can carry a name");

    private static ImmutableArray<string> NamesOf(JsonElement list)
    {
        var names = ImmutableArray.CreateBuilder<string>();
        foreach (var value in list.EnumerateArray()) names.Add(NameOf(value));
        return names.ToImmutable();
    }

    // Names and values by turns.
    private static ImmutableArray<KeyValuePair<string, string>> ExtraIn(JsonElement list)
    {
        string[] words = [.. list.EnumerateArray().Take((2 * Bounds.UserExtraCountMax) + 1).Select(word => word.GetString() ?? "")];
        if (words.Length % 2 != 0 || words.Length > 2 * Bounds.UserExtraCountMax || words.Sum(word => word.Length) > Bounds.UserExtraSizeMax || words.Any(word => word.Any(char.IsControl)))
            throw new FormatException("what is known of the user is no list of names and values, or too long");
        return [.. words.Chunk(2).Select(pair => KeyValuePair.Create(pair[0], pair[1]))];
    }

    private static string Text(JsonElement root, string name, int lengthMax) =>
        root.TryGetProperty(name, out var value) ? Checked(value.GetString(), lengthMax) : "";

    // All of these become field values or look-ups: what is no plain ASCII was not written by an agent.
    private static string Checked(string? text, int lengthMax) =>
        text is not null && text.Length <= lengthMax && !text.AsSpan().ContainsAnyExceptInRange(' ', '~')
            ? text
            : throw new FormatException("a member is too long or not plain text");
}

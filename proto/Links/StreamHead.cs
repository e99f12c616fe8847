using System.Buffers;
using System.Collections.Immutable;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Cheops.Proto.Links;

/// <summary>What opens a stream, as it travels in an Open frame.</summary>
public sealed record StreamHead
{
    // The JSON writer asks for room in steps of 4 KiB.
    [ThreadStatic]
    private static ArrayBufferWriter<byte>? Scratch;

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

    /// <summary>The user's name, sent in the place of a credential; empty where the request has its own.</summary>
    public string Named { get; init; } = "";

    /// <summary>The role of the named user; empty for none.</summary>
    public string Role { get; init; } = "";

    /// <summary>Encodes it.</summary>
    public ReadOnlyMemory<byte> Encode()
    {
        var buffer = Scratch ?? new ArrayBufferWriter<byte>(Bounds.SmallBufferSize);
        buffer.ResetWrittenCount();
        using var json = new Utf8JsonWriter(buffer, new() { Encoder = HasWideUser ? JavaScriptEncoder.UnsafeRelaxedJsonEscaping : null });
        json.WriteStartObject();
        json.WriteString("service"u8, Service);
        if (WorkflowId.Length > 0) json.WriteString("workflow"u8, WorkflowId);
        if (Scope.Length > 0) json.WriteString("scope"u8, Scope);
        if (User.Length > 0)
        {
            json.WriteString("user"u8, User);
            json.WriteStartArray("groups"u8);
            foreach (var group in Groups) json.WriteStringValue(group);
            json.WriteEndArray();
            if (Uid.Length > 0) json.WriteString("uid"u8, Uid);
            WriteExtra(json);
        }

        json.WriteString("client"u8, ClientAddress);
        json.WriteString("scheme"u8, Scheme);
        if (SignedIn.Length > 0) json.WriteString("signedIn"u8, SignedIn);
        if (Replicate) json.WriteBoolean("replicate"u8, true);
        if (Shared) json.WriteBoolean("shared"u8, true);
        if (Compressed) json.WriteBoolean("compressed"u8, true);
        if (Via.Length > 0) json.WriteString("via"u8, Via);
        if (Named.Length > 0) json.WriteString("named"u8, Named);
        if (Role.Length > 0) json.WriteString("role"u8, Role);
        json.WriteEndObject();
        json.Flush();
        Scratch = buffer.Capacity <= Bounds.LargeBufferSize ? buffer : null;
        return buffer.WrittenSpan.ToArray();
    }

    private void WriteExtra(Utf8JsonWriter json)
    {
        if (Extra.IsEmpty) return;
        json.WriteStartArray("extra"u8);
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
                Service = Text(root, "service"u8, Bounds.ServiceNameLengthMax),
                WorkflowId = Text(root, "workflow"u8, 32),
                Scope = Text(root, "scope"u8, Bounds.ScopeLengthMax),
                User = root.TryGetProperty("user"u8, out var user) ? NameOf(user) : "",
                Groups = root.TryGetProperty("groups"u8, out var groups) ? NamesOf(groups) : [],
                Uid = root.TryGetProperty("uid"u8, out var uid) ? NameOf(uid) : "",
                Extra = root.TryGetProperty("extra"u8, out var extra) ? ExtraIn(extra) : [],
                ClientAddress = Text(root, "client"u8, 64),
                Scheme = Text(root, "scheme"u8, 5),
                SignedIn = Text(root, "signedIn"u8, 64),
                Replicate = root.TryGetProperty("replicate"u8, out var replicate) && replicate.GetBoolean(),
                Shared = root.TryGetProperty("shared"u8, out var shared) && shared.GetBoolean(),
                Compressed = root.TryGetProperty("compressed"u8, out var compressed) && compressed.GetBoolean(),
                Via = Text(root, "via"u8, Bounds.ViaLengthMax),
                Named = Text(root, "named"u8, Bounds.NamedUserLengthMax),
                Role = Text(root, "role"u8, Bounds.NamedUserLengthMax),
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
        if (words.Length % 2 != 0 || words.Length > 2 * Bounds.UserExtraCountMax || words.Sum(word => word.Length) > Bounds.UserExtraSizeMax
            || words.Any(word => word.Any(char.IsControl)))
            throw new FormatException("the user's extra attributes are malformed or too long");
        return [.. words.Chunk(2).Select(pair => KeyValuePair.Create(pair[0], pair[1]))];
    }

    private static string Text(JsonElement root, ReadOnlySpan<byte> name, int lengthMax) =>
        root.TryGetProperty(name, out var value) ? Checked(value.GetString(), lengthMax) : "";

    // All of these become field values or look-ups: what is no plain ASCII was not written by an agent.
    private static string Checked(string? text, int lengthMax) =>
        text is not null && text.Length <= lengthMax && !text.AsSpan().ContainsAnyExceptInRange(' ', '~')
            ? text
            : throw new FormatException("a member is too long or not plain text");
}

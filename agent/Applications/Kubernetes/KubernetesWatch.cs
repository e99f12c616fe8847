using System.Buffers;
using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>Kubernetes' resource versions and watches (its API concepts, "Efficient detection of changes").</summary>
internal sealed class KubernetesWatch : IWatchFormat
{
    private const string VersionParameter = "resourceVersion";
    private const string MatchParameter = "resourceVersionMatch";
    private const string Exact = "Exact";
    private const string BookmarksParameter = "allowWatchBookmarks";
    private const string StateParameter = "sendInitialEvents";
    private const string TimeParameter = "timeoutSeconds";

    // One site's version has 64 bits.
    private const int OwnVersionDigitsMax = 20;

    private static readonly JsonDocumentOptions Deep = new() { MaxDepth = Bounds.JsonDepthMax };

    /// <inheritdoc/>
    public ImmutableArray<string> VersionField => ObjectMeta.ResourceVersion.Segments;

    /// <inheritdoc/>
    public IMetadataWatch Metadata { get; } = new KubernetesMetadata();

    /// <inheritdoc/>
    public RequestedVersion VersionIn(IEnumerable<(string Name, string Value)> parameters)
    {
        var (version, isExact) = ("", false);
        foreach (var (name, value) in parameters)
        {
            if (name == VersionParameter) version = value;
            isExact |= name == MatchParameter && value == Exact;
        }

        return VersionOf(version) with { IsExact = isExact };
    }

    /// <inheritdoc/>
    public bool SelectsOneName(IEnumerable<(string Name, string Value)> parameters)
    {
        foreach (var (name, value) in parameters)
        {
            if (name == "fieldSelector" && $",{value}".Contains(",metadata.name=", StringComparison.Ordinal)) return true;
        }

        return false;
    }

    /// <inheritdoc/>
    public string ExactQuery(string version) => $"{VersionParameter}={version}&{MatchParameter}={Exact}";

    /// <inheritdoc/>
    public bool NamesJointVersion(ReadOnlySpan<byte> target)
    {
        // A selector may have the same text inside its value.
        var at = Math.Max(target.IndexOf("?resourceVersion=1"u8), target.IndexOf("&resourceVersion=1"u8));
        if (at < 0) return false;
        var value = target[(at + "?resourceVersion="u8.Length)..];
        var digits = value.IndexOfAnyExceptInRange((byte)'0', (byte)'9');
        return (digits < 0 ? value.Length : digits) > OwnVersionDigitsMax;
    }

    /// <inheritdoc/>
    public IBodyFilter CreateVersionFilter(string site) => new OwnVersions(site);

    /// <inheritdoc/>
    public WatchOptions ReadOptions(IEnumerable<string> parameters)
    {
        var others = ImmutableArray.CreateBuilder<string>();
        var (version, wantsBookmarks, wantsState, timeMaxMs) = (RequestedVersion.None, false, default(bool?), default(int?));
        foreach (var parameter in parameters)
        {
            var equals = parameter.IndexOf('=', StringComparison.Ordinal);
            var (name, value) = equals >= 0 ? (parameter[..equals], parameter[(equals + 1)..]) : (parameter, "");
            if (name == BookmarksParameter) wantsBookmarks = IsTrue(value);
            else if (name == StateParameter) wantsState = IsTrue(value);
            else if (name == TimeParameter) timeMaxMs = MillisecondsOf(value);
            else if (name == VersionParameter) version = VersionOf(value);
            else others.Add(parameter);
        }

        return new WatchOptions
        {
            Version = version,
            BeginsWithState = wantsState ?? !version.IsSpecific,
            MarksStateEnd = wantsState == true && wantsBookmarks,
            WantsBookmarks = wantsBookmarks,
            TimeMaxMs = timeMaxMs,
            Selection = string.Join('&', others.Where(static one => one.Contains("Selector=", StringComparison.Ordinal))),
            OtherParameters = others.DrainToImmutable(),
        };
    }

    /// <inheritdoc/>
    public string ChangesQuery(long version) =>
        string.Create(CultureInfo.InvariantCulture, $"{BookmarksParameter}=true&{VersionParameter}={version}");

    /// <summary>
    /// A type that asks for another kind, as in <c>as=PartialObjectMetadata</c>, gets that kind's list. A table is a list already.
    /// </summary>
    public string ListMediaTypes(string accepted) =>
        string.Join(',', accepted.Split(',').Select(type => string.Join(';', type.Split(';').Select(ListParameterOf))));

    /// <inheritdoc/>
    public WatchEvent? Read(ReadOnlyMemory<byte> text)
    {
        var reader = new Utf8JsonReader(text.Span, new JsonReaderOptions { MaxDepth = Bounds.JsonDepthMax });
        string? type = null;
        ReadOnlyMemory<byte> resource = default;
        reader.Read();
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var (isType, isObject) = (reader.ValueTextEquals("type"u8), reader.ValueTextEquals("object"u8));
            reader.Read();
            var start = (int)reader.TokenStartIndex;
            if (isType && reader.TokenType == JsonTokenType.String) type = reader.GetString();
            reader.Skip();
            if (isObject) resource = text[start..(int)reader.BytesConsumed];
        }

        return type is null || resource.IsEmpty || resource.Span[0] != '{' ? null : new KubernetesEvent(type, resource);
    }

    /// <inheritdoc/>
    public WatchEvent OfElement(ReadOnlySpan<byte> element, byte[] frame, ListTable? table)
    {
        var output = new ArrayBufferWriter<byte>(element.Length + 256);
        if (table is not null)
        {
            using var list = JsonDocument.Parse(frame, Deep);
            var columns = list.RootElement.TryGetProperty(table.Columns, out var found) ? found.GetRawText() : "null";
            var version = ElementFields.NumberAt(element, [table.Resource, .. VersionField]);
            KubernetesEvent.WriteTableStart(frame, table, version?.ToString(CultureInfo.InvariantCulture) ?? "", columns, output);
            output.Write(element);
            output.Write("]}"u8);
        }
        else if (ElementFields.Read(element, ["kind"], out _) is null && element[0] == '{')
        {
            // For built-in kinds, only the list states the kind.
            KubernetesEvent.WriteStart(frame, output);
            var rest = element[1..];
            if (rest.TrimStart(" \t\r\n"u8) is not [(byte)'}', ..]) output.Write(","u8);
            output.Write(rest);
        }
        else
        {
            output.Write(element);
        }

        return new KubernetesEvent("ADDED", output.WrittenMemory);
    }

    /// <inheritdoc/>
    public WatchEvent OfResource(ReadOnlyMemory<byte> resource) => new KubernetesEvent("MODIFIED", resource);

    /// <inheritdoc/>
    public WatchEvent OfDeleted(ReadOnlyMemory<byte> resource) => new KubernetesEvent("DELETED", resource);

    /// <inheritdoc/>
    public IEventWriter CreateWriter(FieldPath? siteField, ListTable? table) => new KubernetesEventWriter(siteField, table);

    // Version 0 asks for any version.
    private static RequestedVersion VersionOf(string text) => new(text, IsSpecific: text is not ("" or "0"));

    private static bool IsTrue(string value) => value != "0" && !value.Equals("false", StringComparison.OrdinalIgnoreCase);

    private static int? MillisecondsOf(string value) =>
        int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var seconds) && seconds > 0
            ? (int)Math.Min(1000L * seconds, int.MaxValue)
            : null;

    private static string ListParameterOf(string parameter)
    {
        var text = parameter.Trim();
        var isList = text.EndsWith("Table", StringComparison.Ordinal) || text.EndsWith("List", StringComparison.Ordinal);
        return text.StartsWith("as=", StringComparison.Ordinal) && !isList ? $"{text}List" : parameter;
    }
}

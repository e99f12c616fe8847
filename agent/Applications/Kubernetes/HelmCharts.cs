using System.Buffers.Text;
using System.IO.Compression;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>Finds the chart of a release's record, or of a resource that a tool has rendered from a chart without Helm.</summary>
internal static class HelmCharts
{
    /// <summary>How much of a record is unpacked. Its chart's metadata follow the release's notes, and come before the templates.</summary>
    private const int PrefixSizeMax = 1024 * 1024;

    /// <inheritdoc cref="IResourceRules.ChartOf"/>
    public static string Of(string itemPath, JsonObject resource)
    {
        var role = HelmReleases.RoleOf(itemPath, resource);
        if (role.Release is not null)
            return role.State == ReleaseState.Deployed ? InRecord(JsonTree.TextOf(JsonTree.At(resource, ["data", "release"]))) : "";

        // The label is NAME-VERSION. The members of a release have their subcharts' there.
        var label = role is { MemberOf: null, IsHook: false }
            ? JsonTree.TextOf(JsonTree.At(resource, ["metadata", "labels", "helm.sh/chart"]))
            : "";
        var at = Enumerable.Range(0, label.Length).FirstOrDefault(at => label[at] == '-' && IsVersion(label[(at + 1)..]));
        return at == 0 ? label : $"{label[..at]} {label[(at + 1)..]}";

        static bool IsVersion(string text) => text.TrimStart('v').Split('.') is [[_, ..] major, _, ..] && major.All(char.IsAsciiDigit);
    }

    // Helm packs the release with gzip and Base64. A Secret adds Base64 once more.
    private static string InRecord(string value)
    {
        var bytes = Encoding.UTF8.GetBytes(value);
        for (var left = 2; left > 0 && bytes is not [0x1F, 0x8B, ..] && Base64.IsValid(bytes); left--)
            bytes = Convert.FromBase64String(Encoding.ASCII.GetString(bytes));
        try
        {
            using var packed = new GZipStream(new MemoryStream(bytes), CompressionMode.Decompress);
            var prefix = new byte[PrefixSizeMax];
            return InRelease(prefix.AsSpan(0, packed.ReadAtLeast(prefix, prefix.Length, throwOnEndOfStream: false)));
        }
        catch (Exception e) when (e is InvalidDataException or JsonException or InvalidOperationException)
        {
            return "";
        }
    }

    private static string InRelease(ReadOnlySpan<byte> prefix)
    {
        var reader = new Utf8JsonReader(prefix, isFinalBlock: false, default);
        var (names, name) = (new string?[4], "");
        while (reader.Read())
        {
            if (reader.CurrentDepth is < 1 or > 3) continue;
            if (reader.TokenType == JsonTokenType.PropertyName) names[reader.CurrentDepth] = reader.GetString();
            if (reader is not { TokenType: JsonTokenType.String, CurrentDepth: 3 } || names is not [_, "chart", "metadata", var member])
                continue;
            if (member == "name") name = reader.GetString()!;
            else if (member == "version") return $"{name} {reader.GetString()}";
        }

        return name;
    }
}

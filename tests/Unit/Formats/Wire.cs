using System.Security.Cryptography;
using System.Text;

namespace Cheops.Tests.Unit.Formats;

/// <summary>Writes the fields of proto/Operations/ENTRIES.md without the product's writer, for expected bytes.</summary>
internal static class Wire
{
    /// <summary>2023-11-14T22:13:20Z.</summary>
    public const long Time = 1_700_000_000_000;

    public static byte[] Int(int value) => Long(value)[..4];

    public static byte[] Long(long value) => [.. Enumerable.Range(0, 8).Select(at => (byte)(value >> (8 * at)))];

    public static byte[] Id(long value) => [.. Long(value), .. new byte[8]];

    public static byte[] Bytes(byte[] value) => [.. Int(value.Length), .. value];

    public static byte[] Raw(string value) => Encoding.UTF8.GetBytes(value);

    public static byte[] Text(string value) => Bytes(Raw(value));

    public static byte[] Texts(params string[] values) => [.. Int(values.Length), .. values.SelectMany(Text)];

    public static byte[] Key(string service, string collection, string metaId) => [.. Text(service), .. Text(collection), .. Text(metaId)];

    public static byte[] Group(params string[] sites) => SHA256.HashData(Raw(string.Concat(sites.Select(site => site + '\0'))))[..16];

    /// <summary>An id as the API prints it.</summary>
    public static string Printed(ReadOnlySpan<byte> id) => Convert.ToHexStringLower([.. Enumerable.Reverse(id.ToArray())]);

    /// <summary>An operation of Site1 on an object of Kubernetes, for the user <c>dev</c>.</summary>
    public static byte[] OperationOn(string name, long id, byte kind, string method, string target, string body) =>
    [
        .. Id(id), kind, 0, 1, body.Length > 0 ? (byte)1 : (byte)0, .. Long(Time), .. Text("Site1"),
        .. Key("kube", RecordedSites.Maps, name), .. Text("configmaps"), .. Text(method), .. Text(target),
        .. Text("Host: kube\r\nContent-Type: application/json\r\n"), .. Text(body), .. Bytes([]), .. Long(body.Length),
        .. Text("dev"), .. Texts("devs"), .. Int(0),
    ];
}

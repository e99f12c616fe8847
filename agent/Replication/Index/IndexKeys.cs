using System.Buffers;
using System.Security.Cryptography;
using System.Text;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Index;

/// <summary>The index's keys in the table. Their first letters are a stored format.</summary>
/// <remarks>
/// The value of an alias is the key of a record. A resource with several paths has each of its path aliases under the common path too.
/// <list type="table">
/// <item><term>R</term><description>A record, by its group and key (<see cref="StoredRecords"/>).</description></item>
/// <item><term>F</term><description>A flag: some record has had a note that the <see cref="NoteTally"/> counts.</description></item>
/// <item><term>Z</term><description>The position of a service's sweep.</description></item>
/// <item><term>z</term><description>A flag, and under it the last report of each other site.</description></item>
/// <item><term>I</term><description>An alias by the item's path, where no local id differs from the meta-id.</description></item>
/// <item><term>M, L</term><description>Otherwise, aliases by the path with the meta-id and with the local id.</description></item>
/// <item><term>m, l</term><description>Aliases by the bare ids, where a kind does not determine its collection.</description></item>
/// <item><term>u</term><description>Aliases by the unique ids of replicants whose path is not known at some site.</description></item>
/// <item><term>T</term><description>A flag for a service that has ids to translate.</description></item>
/// <item><term>C</term><description>A flag for a collection with such ids, or replicants that no profile describes.</description></item>
/// <item><term>U</term><description>Flags for a service and a collection that have had such a replicant as under u.</description></item>
/// <item><term>D</term><description>The sites that have, or had, shares of a service's resources.</description></item>
/// <item><term>P</term><description>A service's <see cref="DividedContainers"/>.</description></item>
/// <item><term>E</term><description>A flag: some replica has been terminating.</description></item>
/// <item><term>A</term><description>A flag: the records of earlier agents have their aliases by common path.</description></item>
/// <item><term>Q</term><description><see cref="UnverifiedReplicas"/>.</description></item>
/// <item><term>W</term><description>The <see cref="RunTable"/>.</description></item>
/// <item><term>w</term><description>A flag: some container has been unconfirmed.</description></item>
/// <item><term>K</term><description><see cref="KeptReplicas"/>.</description></item>
/// <item><term>G</term><description><see cref="SkippedChanges"/>.</description></item>
/// <item><term>v</term><description>The former values of a mergeable replicant.</description></item>
/// <item><term>O</term><description><see cref="DifferenceTable"/>.</description></item>
/// <item><term>N, n</term><description><see cref="Reliances"/>.</description></item>
/// <item><term>t</term><description>A flag, and under it the <see cref="ReplicaTenants"/>.</description></item>
/// <item><term>H</term><description>The open handovers (<see cref="HandoverGate"/>).</description></item>
/// </list>
/// </remarks>
internal static class IndexKeys
{
    // An id of only these characters needs neither escaping nor normalizing.
    private static readonly SearchValues<byte> Unreserved =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_~"u8);

    private static readonly SearchValues<char> UnreservedCharacters =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_~");

    public static ReadOnlySpan<byte> Records => "R"u8;

    public static ReadOnlySpan<byte> Handovers => "H"u8;

    public static ReadOnlySpan<byte> Tallied => "F"u8;

    public static ReadOnlySpan<byte> Reports => "z"u8;

    public static ReadOnlySpan<byte> Tenants => "t"u8;

    public static ReadOnlySpan<byte> Runs => "W"u8;

    public static ReadOnlySpan<byte> Unconfirmed => "w"u8;

    public static ReadOnlySpan<byte> Terminating => "E"u8;

    public static ReadOnlySpan<byte> CommonPathsAdded => "A"u8;

    /// <summary>The normalized, percent-encoded path of a replicant by its meta-id or by a local id. Its parents have meta-ids.</summary>
    public static byte[] ItemPath(ReplicantKey key, string id)
    {
        if (IsNormal(key.Collection) && id.Length > 0 && !id.AsSpan().ContainsAnyExcept(UnreservedCharacters))
        {
            var plain = new byte[key.Collection.Length + 1 + id.Length];
            plain[Encoding.ASCII.GetBytes(key.Collection, plain)] = (byte)'/';
            Encoding.ASCII.GetBytes(id, plain.AsSpan(key.Collection.Length + 1));
            return plain;
        }

        // Where no path is known, the one by the meta-id stands in. No other resource is there.
        var address = ReplicaAddress.Parse(id);
        var path = Encoding.UTF8.GetBytes(address.Kind == AddressKind.Elsewhere
            ? address.Detail
            : $"{key.Collection}/{Uri.EscapeDataString(address.HasIdInPath ? address.Id : key.MetaId)}");
        return PathNormalizer.Normalize(path, new byte[PathNormalizer.SizeMax(path.Length)]).ToArray();
    }

    /// <summary>The alias by an item's path, under the letter <paramref name="space"/>.</summary>
    public static byte[] Path(char space, string service, ReadOnlySpan<byte> item)
    {
        var key = new byte[2 + service.Length + item.Length];
        WritePath(key, space, service, item);
        return key;
    }

    public static void WritePath(Span<byte> key, char space, string service, ReadOnlySpan<byte> item)
    {
        key[0] = (byte)space;
        Encoding.ASCII.GetBytes(service, key[1..]);
        key[1 + service.Length] = 0;
        item.CopyTo(key[(2 + service.Length)..]);
    }

    /// <summary>The alias by the path of the item with an id in a collection.</summary>
    public static byte[] Item(char space, string service, string collection, ReadOnlySpan<byte> id) => id.ContainsAnyExcept(Unreserved)
        ? Path(space, service, ItemPath(new ReplicantKey(service, collection, ""), Encoding.UTF8.GetString(id)))
        : Joined(space, service, collection, (byte)'/', id);

    /// <summary>The alias by an id without a path.</summary>
    public static byte[] Id(char space, string service, string resource, ReadOnlySpan<byte> id) =>
        Joined(space, service, Ascii.IsValid(resource) ? resource : Encoding.ASCII.GetString(Encoding.ASCII.GetBytes(resource)), 0, id);

    /// <summary>A replicant's key under a letter. It is hashed, since its texts may be longer than a key of the table.</summary>
    public static byte[] Hashed(char space, ReplicantKey key) =>
        [(byte)space, .. SHA256.HashData(Encoding.UTF8.GetBytes($"{key.Service}\0{key.Collection}\0{key.MetaId}"))];

    public static byte[] Service(string service) => [(byte)'T', .. Encoding.ASCII.GetBytes(service)];

    public static byte[] Collection(string service, ReadOnlySpan<byte> path) =>
        [(byte)'C', .. Encoding.ASCII.GetBytes(service), 0, .. path];

    public static byte[] Uncertain(string service, string collection) => Path('U', service, Encoding.UTF8.GetBytes(collection));

    public static byte[] Sweep(string service) => [(byte)'Z', .. Encoding.ASCII.GetBytes(service)];

    public static byte[] Report(string site) => [.. Reports, .. Encoding.UTF8.GetBytes(site)];

    public static byte[] Divided(string service) => [(byte)'D', .. Encoding.ASCII.GetBytes(service)];

    /// <returns>The key's length.</returns>
    public static int WriteContainers(Span<byte> key, string service)
    {
        key[0] = (byte)'P';
        return 1 + Encoding.ASCII.GetBytes(service, key[1..]);
    }

    private static byte[] Joined(char space, string service, string first, byte separator, ReadOnlySpan<byte> second)
    {
        var key = new byte[2 + service.Length + Encoding.UTF8.GetByteCount(first) + 1 + second.Length];
        WritePath(key, space, service, default);
        key[2 + service.Length + Encoding.UTF8.GetBytes(first, key.AsSpan(2 + service.Length))] = separator;
        second.CopyTo(key.AsSpan(^second.Length));
        return key;
    }

    // Whether normalizing certainly leaves a collection's path as it is.
    private static bool IsNormal(string path)
    {
        for (var at = 0; at < path.Length; at++)
        {
            var isPlain = at == 0 || path[at] == '/'
                ? path[at] == '/' && at + 1 < path.Length && path[at + 1] is not ('/' or '.')
                : path[at] == '.' || UnreservedCharacters.Contains(path[at]);
            if (!isPlain) return false;
        }

        return true;
    }
}

using System.Text;

namespace Cheops.Proto.Http2;

/// <summary>The fields that a header block may name by their index: the static table, and one peer's dynamic one (RFC 7541 2.3).</summary>
internal sealed class HpackTable
{
    /// <summary>The default size of a dynamic table, which the agent never changes.</summary>
    public const int SizeMax = 4096;

    private const int EntryOverhead = 32;

    // RFC 7541 Appendix A.
    private const string StaticFields =
        ":authority|:method=GET|:method=POST|:path=/|:path=/index.html|:scheme=http|:scheme=https|:status=200|:status=204|:status=206|"
        + ":status=304|:status=400|:status=404|:status=500|accept-charset|accept-encoding=gzip, deflate|accept-language|accept-ranges|"
        + "accept|access-control-allow-origin|age|allow|authorization|cache-control|content-disposition|content-encoding|"
        + "content-language|content-length|content-location|content-range|content-type|cookie|date|etag|expect|expires|from|host|"
        + "if-match|if-modified-since|if-none-match|if-range|if-unmodified-since|last-modified|link|location|max-forwards|"
        + "proxy-authenticate|proxy-authorization|range|referer|refresh|retry-after|server|set-cookie|strict-transport-security|"
        + "transfer-encoding|user-agent|vary|via|www-authenticate";

    private static readonly Entry[] Static = ReadStatic();

    // A ring, whose newest entry stands before _next.
    private readonly Entry[] _entries = new Entry[SizeMax / EntryOverhead];
    private int _next;
    private int _count;
    private int _size;
    private int _capacity = SizeMax;

    /// <summary>A field. Its bytes stay valid after it has left the table.</summary>
    public readonly struct Entry(byte[] bytes, int nameLength)
    {
        public ReadOnlySpan<byte> Name => bytes.AsSpan(0, nameLength);

        public ReadOnlySpan<byte> Value => bytes.AsSpan(nameLength);

        public int Size => bytes.Length + EntryOverhead;
    }

    /// <summary>The field with an index, from 1.</summary>
    public Entry At(int index)
    {
        var age = index - Static.Length;
        ConnectionErrorException.ThrowIf(index == 0 || age > _count, Http2Error.CompressionError, "a header has an unused index");
        return age <= 0 ? Static[index - 1] : Aged(age);
    }

    public void Add(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        var size = name.Length + value.Length + EntryOverhead;
        EvictDownTo(Math.Max(0, _capacity - size));
        if (size > _capacity) return;
        _entries[_next] = new([.. name, .. value], name.Length);
        _next = (_next + 1) % _entries.Length;
        _count++;
        _size += size;
    }

    public void Resize(int capacity)
    {
        ConnectionErrorException.ThrowIf(capacity > SizeMax, Http2Error.CompressionError, "the header table is larger than allowed");
        EvictDownTo(_capacity = capacity);
    }

    private ref Entry Aged(int age) => ref _entries[(_next - age + _entries.Length) % _entries.Length];

    private void EvictDownTo(int size)
    {
        for (; _size > size; _count--)
        {
            ref var oldest = ref Aged(_count);
            _size -= oldest.Size;
            oldest = default;
        }
    }

    private static Entry[] ReadStatic()
    {
        var fields = StaticFields.Split('|');
        var entries = new Entry[fields.Length];
        for (var i = 0; i < fields.Length; i++)
        {
            var parts = fields[i].Split('=');
            entries[i] = new(Encoding.ASCII.GetBytes(string.Concat(parts)), parts[0].Length);
        }

        return entries;
    }
}

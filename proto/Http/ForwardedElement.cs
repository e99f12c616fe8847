using System.Text;

namespace Cheops.Proto.Http;

/// <summary>
/// What one proxy says in <c>Forwarded</c> of who sent it the request, and how (RFC 7239 4); empty where it does not say.
/// </summary>
/// <param name="For">Who sent it: an address with or without a port, or a name that tells nothing.</param>
/// <param name="Proto">The scheme by which the proxy was asked.</param>
/// <param name="Host">The host for which it was asked.</param>
public readonly record struct ForwardedElement(string For, string Proto, string Host)
{
    private static readonly ForwardedElement Empty = new("", "", "");

    /// <summary>Reads the elements, that of the proxy nearest to the client first; null when the list is malformed.</summary>
    public static List<ForwardedElement>? Read(ReadOnlySpan<byte> list)
    {
        var elements = new List<ForwardedElement>();
        var element = Empty;
        while (true)
        {
            list = list.TrimStart(" \t"u8);
            if (list.IsEmpty || list[0] == ',')
            {
                if (element != Empty) elements.Add(element);
                element = Empty;
                if (list.IsEmpty) return elements;
                list = list[1..];
            }
            else if (list[0] == ';')
            {
                list = list[1..];
            }
            else if (!TryTake(ref list, ref element))
            {
                return null;
            }
        }
    }

    private static bool TryTake(ref ReadOnlySpan<byte> list, ref ForwardedElement element)
    {
        var equals = list.IndexOf((byte)'=');
        if (equals <= 0) return false;
        var name = list[..equals].TrimEnd(" \t"u8);
        if (name.ContainsAnyExcept(MessageHead.TokenBytes)) return false;
        list = list[(equals + 1)..].TrimStart(" \t"u8);
        if (!TryTakeValue(ref list, out var value)) return false;
        list = list.TrimStart(" \t"u8);
        if (!list.IsEmpty && list[0] is not ((byte)',' or (byte)';')) return false;
        if (Ascii.EqualsIgnoreCase(name, "for"u8)) element = element with { For = value };
        else if (Ascii.EqualsIgnoreCase(name, "proto"u8)) element = element with { Proto = value };
        else if (Ascii.EqualsIgnoreCase(name, "host"u8)) element = element with { Host = value };
        return true;
    }

    // Ports and IPv6 addresses must be quoted, and often are not.
    private static bool TryTakeValue(ref ReadOnlySpan<byte> list, out string value)
    {
        var text = new StringBuilder();
        var isQuoted = !list.IsEmpty && list[0] == '"';
        var at = isQuoted ? 1 : 0;
        for (; at < list.Length; at++)
        {
            if (isQuoted ? list[at] == '"' : list[at] is (byte)',' or (byte)';' or (byte)' ' or (byte)'\t') break;
            if (isQuoted && list[at] == '\\' && at + 1 < list.Length) at++;
            text.Append((char)list[at]);
        }

        value = text.ToString();
        if (isQuoted && at >= list.Length) return false;
        list = list[(isQuoted ? at + 1 : at)..];
        return true;
    }
}

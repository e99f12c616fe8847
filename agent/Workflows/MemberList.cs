using System.Text;

namespace Cheops.Agent.Workflows;

/// <summary>
/// Lists of <c>key=value</c> members: <c>tracestate</c> (W3C Trace Context section 3.3) and <c>baggage</c> (W3C Baggage
/// section 3.3). Others' members are passed on as they are.
/// </summary>
internal static class MemberList
{
    /// <summary>The value of a key, without properties; empty when there is none.</summary>
    public static ReadOnlySpan<byte> Find(ReadOnlySpan<byte> list, ReadOnlySpan<byte> key)
    {
        while (!list.IsEmpty)
        {
            var member = Next(ref list);
            if (IsOf(member, key))
                return ValueOf(member);
        }

        return default;
    }

    /// <summary>The list with our member in front, in place of an older one of the key.</summary>
    /// <remarks>
    /// A list that is too long first loses its members of more than <paramref name="longMember"/> characters, the longest first.
    /// Then members are dropped from the end. W3C discourages any other order, since vendors would lose different members.
    /// </remarks>
    public static string Put(ReadOnlySpan<byte> list, string key, string value, int countMax, int lengthMax, int longMember = int.MaxValue)
    {
        var own = key + "=" + value;
        if (list.IsEmpty) return own;
        Span<byte> keyBytes = stackalloc byte[key.Length];
        Encoding.ASCII.GetBytes(key, keyBytes);
        var (others, length) = (new List<string>(), own.Length);

        // A valid list has no more members than that, and the work stays bounded for any other.
        while (!list.IsEmpty && others.Count < countMax)
        {
            var member = Next(ref list);
            if (member.IsEmpty || IsOf(member, keyBytes) || !IsPrintable(member)) continue;
            others.Add(Encoding.ASCII.GetString(member));
            length += 1 + member.Length;
        }

        while (length > lengthMax && Longest(others, longMember) is >= 0 and var longest) Drop(longest);
        while (others.Count > 0 && (length > lengthMax || others.Count >= countMax)) Drop(others.Count - 1);
        others.Insert(0, own);
        return string.Join(',', others);

        void Drop(int at)
        {
            length -= 1 + others[at].Length;
            others.RemoveAt(at);
        }
    }

    // The last of the longest members, if they have more than so many characters; else -1.
    private static int Longest(List<string> members, int moreThan)
    {
        var longest = -1;
        for (var at = members.Count - 1; at >= 0; at--)
        {
            if (members[at].Length > moreThan) (longest, moreThan) = (at, members[at].Length);
        }

        return longest;
    }

    private static ReadOnlySpan<byte> Next(scoped ref ReadOnlySpan<byte> list)
    {
        var comma = list.IndexOf((byte)',');
        var member = comma < 0 ? list : list[..comma];
        list = comma < 0 ? default : list[(comma + 1)..];
        return Trim(member);
    }

    private static bool IsOf(ReadOnlySpan<byte> member, ReadOnlySpan<byte> key)
    {
        var equals = member.IndexOf((byte)'=');
        return equals > 0 && Trim(member[..equals]).SequenceEqual(key);
    }

    private static ReadOnlySpan<byte> ValueOf(ReadOnlySpan<byte> member)
    {
        var value = member[(member.IndexOf((byte)'=') + 1)..];
        return Trim(value.IndexOf((byte)';') is >= 0 and var properties ? value[..properties] : value);
    }

    private static bool IsPrintable(ReadOnlySpan<byte> member) => !member.ContainsAnyExceptInRange((byte)' ', (byte)'~');

    private static ReadOnlySpan<byte> Trim(ReadOnlySpan<byte> text) => text.Trim(" \t"u8);
}

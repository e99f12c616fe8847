namespace Cheops.Agent.Translation.Text;

/// <summary>The short forms of a hexadecimal id that commands accept: a prefix, or <c>PREFIX..SUFFIX</c>, which they also show.</summary>
/// <remarks>
/// A prefix alone would not do for showing. The operations of one copy differ only in their last digits, and some services make ids that
/// begin with the time. A prefix that was unique when it was shown could then come to mean a neighbor.
/// </remarks>
internal static class IdAbbreviation
{
    /// <summary>The shortest abbreviation of an id that Cheops has made.</summary>
    public const int LengthMin = 4;

    /// <summary>The shortest one of a meta-id. Shorter text could be the whole name or number of another resource.</summary>
    public const int MetaIdLengthMin = 8;

    private const string Gap = "..";
    private const int SuffixLength = 4;

    /// <summary>Whether an id is a UUID, with or without dashes. Names and numbers are never abbreviated.</summary>
    public static bool IsLong(string id) => IdShape.Of(id) is IdKind.Uuid or IdKind.CompactUuid;

    /// <summary>The id as tables show it, such as <c>3fa9c21b..07e4</c>.</summary>
    public static string Of(string id) => IsLong(id) ? id[..MetaIdLengthMin] + Gap + id[^SuffixLength..] : id;

    public static bool HasGap(string text) => text.Contains(Gap, StringComparison.Ordinal);

    /// <summary>The text before the gap; all of it when there is none.</summary>
    public static string PrefixOf(string text) => text.Split(Gap, 2)[0];

    /// <summary>Whether a text has the form of an abbreviation whose prefix has at least so many characters.</summary>
    public static bool IsOne(string text, int lengthMin = LengthMin) =>
        PrefixOf(text).Length >= lengthMin
            && text.Split(Gap, 2).All(static part => part.All(static c => char.IsAsciiHexDigit(c) || c == '-'));

    /// <summary>Whether a text is the id itself, or abbreviates it.</summary>
    public static bool Matches(string text, string id)
    {
        var gap = text.IndexOf(Gap, StringComparison.Ordinal);
        var prefix = text.AsSpan(0, gap < 0 ? text.Length : gap);
        var suffix = gap < 0 ? default : text.AsSpan(gap + Gap.Length);
        return prefix.Length >= Math.Min(LengthMin, id.Length) && id.AsSpan().StartsWith(prefix, StringComparison.OrdinalIgnoreCase)
            && id.AsSpan(prefix.Length).EndsWith(suffix, StringComparison.OrdinalIgnoreCase);
    }
}

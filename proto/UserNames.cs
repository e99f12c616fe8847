using System.Collections.Immutable;
using System.Text;

namespace Cheops.Proto;

/// <summary>Which users the agent can assert to a service and tell other sites, exactly as they are.</summary>
public static class UserNames
{
    /// <summary>Longest name of a user or group that released agents carry.</summary>
    private const int PlainNameLengthMax = 512;

    /// <summary>Most groups of one user that released agents carry.</summary>
    private const int PlainGroupCountMax = 128;

    /// <summary>Why a user cannot be carried; null when it can. Leaving a part out would make it another user.</summary>
    public static string? WhyNotCarried(string name, ImmutableArray<string> groups)
    {
        const string Reason = "cannot be carried in a header: it has a control character or a space at one end, or is not valid text";
        if (!IsCarried(name)) return $"the user's name {Reason}";
        foreach (var group in groups)
        {
            if (!IsCarried(group)) return $"the name of one of the user's groups {Reason}";
        }

        return SizeOf(name, groups) <= Bounds.UserSizeMax
            ? null
            : $"the names of the user and of {groups.Length} groups cannot be carried: they exceed {Bounds.UserSizeMax >> 10} KiB";
    }

    /// <summary>Whether a service reads a text from a header as it is. HTTP trims blanks at the ends.</summary>
    public static bool IsCarried(ReadOnlySpan<char> text) =>
        text is not ([' ', ..] or [.., ' ']) && !text.ContainsAnyInRange('\0', '\u001f') && !text.Contains('\u007f');

    /// <summary>Whether a user is beyond what released agents carry: they refuse many groups, and replace what is not ASCII.</summary>
    public static bool IsWide(string name, ImmutableArray<string> groups)
    {
        if (groups.Length > PlainGroupCountMax) return true;
        foreach (var group in groups)
        {
            if (IsWide(group)) return true;
        }

        return IsWide(name);
    }

    /// <summary>Whether one name is beyond what released agents carry.</summary>
    public static bool IsWide(string text) => text.Length > PlainNameLengthMax || !Ascii.IsValid(text);

    /// <summary>The bytes that a user takes in an entry.</summary>
    public static int SizeOf(string name, ImmutableArray<string> groups)
    {
        var size = Encoding.UTF8.GetByteCount(name);
        foreach (var group in groups) size += sizeof(int) + Encoding.UTF8.GetByteCount(group);
        return size;
    }

    /// <summary>The largest body that stays in an entry beside a user, where <paramref name="usual"/> does beside most.</summary>
    public static int BodySizeMax(int usual, string name, ImmutableArray<string> groups) =>
        IsWide(name, groups) ? Math.Max(0, usual - (SizeOf(name, groups) / 2)) : usual;

    /// <summary>What to tell a user for whom the agents of some sites are too old.</summary>
    public static string UpgradeFirst(string sites) =>
        $"the agent of {sites} cannot act for a user with more than {PlainGroupCountMax} groups, or with a name or group that is "
        + $"not ASCII or longer than {PlainNameLengthMax} characters: upgrade {sites}";
}

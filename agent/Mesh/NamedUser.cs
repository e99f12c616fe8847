using System.Globalization;
using System.Text;
using Cheops.Proto;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Mesh;

/// <summary>What a site with <c>CHEOPS_USERS</c> gets in the place of a credential. By itself it proves nothing.</summary>
/// <param name="Site">The site whose service has named the user.</param>
/// <param name="Name">The user's name there.</param>
internal sealed record NamedUser(string Site, string Name)
{
    /// <summary>Bytes of a name in UTF-8.</summary>
    public const int NameSizeMax = 256;

    /// <summary>What stands before a role in a line of the file.</summary>
    public const string RolePrefix = "role=";

    /// <summary>What tells the user from others of that name; empty for nothing, or after an agent that knows no roles.</summary>
    public string Role { get; init; } = "";

    /// <summary>The signature of <see cref="Site"/> on the role, for a name that may be passed on; else empty.</summary>
    public string RoleSignature { get; init; } = "";

    /// <summary>Whether it comes with the client's own change, and not with a read or with something that the agent has derived.</summary>
    public bool IsChange { get; init; }

    /// <summary>When the name first went to another site, by the clock of <see cref="Site"/>; 0 in an operation of that site.</summary>
    public long AtUnixMs { get; init; }

    /// <summary>The sites to which the request went, in the form of <see cref="Via"/>, each with its predecessor's signature.</summary>
    public string Hops { get; init; } = "";

    /// <summary>The user as a line of the file has it.</summary>
    public string Who => $"{Site}:{FullName}";

    /// <summary>The name with the role, for people.</summary>
    public string FullName => Role.Length == 0 ? Quoted(Name) : $"{Quoted(Name)} {RolePrefix}{Quoted(Role)}";

    /// <summary>The role's text. It travels beside the name's, which earlier agents parse strictly and write anew for signatures.</summary>
    public string RoleText => Role.Length == 0 ? "" : $"{Uri.EscapeDataString(Role)};{RoleSignature}";

    /// <summary><see cref="Site"/>, and then the sites of <see cref="Hops"/>.</summary>
    public string[] Way() => [Site, .. Via.Hops(Hops).Select(Via.SiteOf)];

    /// <summary>Whether a text can be a user's name. Different bytes that are no UTF-8 would be one name.</summary>
    public static bool IsName(string text) =>
        text.Length > 0 && Encoding.UTF8.GetByteCount(text) <= NameSizeMax && !text.Any(static c => char.IsControl(c) || c == '\uFFFD');

    /// <summary>The user that an opening names, unchecked; null for none.</summary>
    public static NamedUser? In(StreamOpening opening) => Parse(opening.Named, opening.Role);

    /// <summary>Reads what <see cref="ToString"/> and <see cref="RoleText"/> have written; null for anything else.</summary>
    public static NamedUser? Parse(string text, string roleText) =>
        roleText.Length == 0 ? ParseName(text)
        : roleText.Length <= Bounds.NamedUserLengthMax && roleText.Split(';') is [var escaped, var signature]
            && Uri.UnescapeDataString(escaped) is var role && IsName(role) && !signature.AsSpan().ContainsAnyExceptInRange('!', '~')
            && ParseName(text) is { } user
            ? user with { Role = role, RoleSignature = signature }
        : null;

    // Else a name could pass for another one with a role.
    private static string Quoted(string text) => text.Contains($" {RolePrefix}", StringComparison.Ordinal) ? $"\"{text}\"" : text;

    private static NamedUser? ParseName(string text) =>
        text.Length <= Bounds.NamedUserLengthMax
            && text.Split(';') is [var site, var name, ("change" or "other") and var use, var at, var hops]
        && long.TryParse(at, NumberStyles.None, CultureInfo.InvariantCulture, out var ms)
        && new NamedUser(site, Uri.UnescapeDataString(name)) { IsChange = use == "change", AtUnixMs = ms, Hops = hops } is var user
        && IsName(user.Name) && user.Way().All(static one => ScopeParser.IsName(one))
            ? user
            : null;

    /// <summary>Its text in an opening and in an operation, which is plain ASCII.</summary>
    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture, $"{Site};{Uri.EscapeDataString(Name)};{(IsChange ? "change" : "other")};{AtUnixMs};{Hops}");
}

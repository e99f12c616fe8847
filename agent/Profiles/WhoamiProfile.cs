using System.Buffers;
using System.Collections.Immutable;
using System.IO.Enumeration;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;

namespace Cheops.Agent.Profiles;

/// <summary>Where a service tells whose a credential is.</summary>
/// <param name="Path">What a GET asks for.</param>
/// <param name="Field">The field of the response that has the user's name.</param>
public sealed record WhoamiProfile(SitePath Path, FieldPath Field)
{
    private static readonly SearchValues<char> Special = SearchValues.Create("#?{}*%");

    /// <summary>The path as it is sent.</summary>
    public string Target => Path.Template.Text;

    /// <summary>The fields that tell users of one name apart. The first that a response has is the user's role.</summary>
    public ImmutableArray<FieldPath> Role { get; init; } = [];

    /// <summary>
    /// Whether the service gets no stand-ins from a file that serves another service too. A profile that gains <c>whoami</c> needs this:
    /// such a file was written without it in mind, so it would get the other service's credentials and refuse all its own users.
    /// </summary>
    public bool NeedsOwnFile { get; init; }

    private ImmutableArray<string> Shared { get; init; } = [];

    private ImmutableArray<string> Chosen { get; init; } = [];

    /// <summary>Whether several users may have a name, so that only their roles tell them apart.</summary>
    public bool IsShared(string name) => Matches(Shared, name);

    /// <summary>Whether users can give themselves a name.</summary>
    public bool IsChosen(string name) => Matches(Chosen, name);

    /// <summary>Reads a service's member <c>whoami</c>; null when it has none.</summary>
    internal static WhoamiProfile? Read(ProfileObject service)
    {
        if (service.Object("whoami") is not { } whoami) return null;
        var (target, name) = (whoami.Text("path", required: true), whoami.Text("field", required: true));
        var (path, field) = (IsPlainPath(target) ? SitePath.Parse(target!) : null, name is null ? null : FieldPath.Parse(name));
        if (target is not null && path is null)
            whoami.Mistake(whoami.PathOf("path"), $"'{target}' is not a path such as /api/v1/user, without variables and query");
        if (name is not null && field is null) whoami.Mistake(whoami.PathOf("field"), $"'{name}' is not {ResourceReader.AField}");
        var (role, needsOwnFile) = (whoami.Each("role", FieldPath.Parse, ResourceReader.AField), whoami.Flag("ownFile"));
        var (shared, chosen) = (whoami.Texts("shared"), whoami.Texts("chosen"));
        whoami.Done();
        return path is null || field is null
            ? null
            : new(path, field) { Role = role, NeedsOwnFile = needsOwnFile, Shared = shared, Chosen = chosen };
    }

    // The last pattern that matches decides, and one that begins with ! says no.
    private static bool Matches(ImmutableArray<string> patterns, string name) =>
        patterns.LastOrDefault(pattern => FileSystemName.MatchesSimpleExpression(pattern.TrimStart('!'), name)) is [not '!', ..];

    private static bool IsPlainPath(string? text) => text is ['/', _, ..] and { Length: <= Bounds.TargetSizeMax }
        && !text.AsSpan().ContainsAnyExceptInRange('!', '~') && !text.AsSpan().ContainsAny(Special);
}

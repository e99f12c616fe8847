using System.Buffers;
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

    /// <summary>Reads a service's member <c>whoami</c>; null when it has none.</summary>
    internal static WhoamiProfile? Read(ProfileObject service)
    {
        if (service.Object("whoami") is not { } whoami) return null;
        var (target, name) = (whoami.Text("path", required: true), whoami.Text("field", required: true));
        var (path, field) = (IsPlainPath(target) ? SitePath.Parse(target!) : null, name is null ? null : FieldPath.Parse(name));
        if (target is not null && path is null)
            whoami.Mistake(whoami.PathOf("path"), $"'{target}' is not a path such as /api/v1/user, without variables and query");
        if (name is not null && field is null) whoami.Mistake(whoami.PathOf("field"), $"'{name}' is not {ResourceReader.AField}");
        whoami.Done();
        return path is null || field is null ? null : new(path, field);
    }

    private static bool IsPlainPath(string? text) => text is ['/', _, ..] and { Length: <= Bounds.TargetSizeMax }
        && !text.AsSpan().ContainsAnyExceptInRange('!', '~') && !text.AsSpan().ContainsAny(Special);
}

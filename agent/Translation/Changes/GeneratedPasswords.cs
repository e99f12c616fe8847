using System.Text.Json;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Translation.Changes;

/// <summary>
/// Generates one password for all sites where each site's service would generate its own (<see cref="ResourceProfile.Passwords"/>).
/// </summary>
public static class GeneratedPasswords
{
    private const int Length = 16;

    // Some systems require a character of each class. Characters that are easily confused are left out.
    private static readonly string[] Kinds = ["23456789", "ABCDEFGHJKLMNPQRSTUVWXYZ", "abcdefghijkmnopqrstuvwxyz"];

    /// <summary>
    /// The JSON body with a password in each field that the service would fill; the same body when there is no such field.
    /// </summary>
    public static ReadOnlyMemory<byte> Put(ResourceProfile resource, ReadOnlyMemory<byte> body, Func<byte[]> random)
    {
        foreach (var field in resource.Passwords)
        {
            if (IsLeftOut(field, body)) body = JsonFields.With(field, body.Span, Make(random()));
        }

        return body;
    }

    /// <summary>Generates a password from random bytes.</summary>
    public static string Make(ReadOnlySpan<byte> random)
    {
        Span<char> password = stackalloc char[Length];
        for (var i = 0; i < Length; i++)
        {
            var kind = Kinds[i % Kinds.Length];
            password[i] = kind[random[i % random.Length] % kind.Length];
        }

        return new string(password);
    }

    // The field's parent must be present: 'server.adminPass' does not belong into {"reboot": …}.
    private static bool IsLeftOut(FieldPath field, ReadOnlyMemory<byte> body)
    {
        try
        {
            using var document = JsonDocument.Parse(body);
            var inside = document.RootElement;
            foreach (var name in field.Segments[..^1])
            {
                if (inside.ValueKind != JsonValueKind.Object || !inside.TryGetProperty(name, out inside)) return false;
            }

            return inside.ValueKind == JsonValueKind.Object && !inside.TryGetProperty(field.Segments[^1], out _);
        }
        catch (JsonException)
        {
            return false;
        }
    }
}

using System.Buffers;
using System.Collections.Immutable;
using System.Text.Json;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>The <c>TokenReview</c> resource (authentication.k8s.io/v1), by which an API server says whose a bearer token is.</summary>
internal static class TokenReview
{
    /// <summary>The collection in which reviews are created.</summary>
    public const string Target = "/apis/authentication.k8s.io/v1/tokenreviews";

    /// <summary>The body that asks about <paramref name="token"/>.</summary>
    public static ReadOnlyMemory<byte> Ask(string token)
    {
        var buffer = new ArrayBufferWriter<byte>(256);
        using var json = new Utf8JsonWriter(buffer);
        json.WriteStartObject();
        json.WriteString("apiVersion", "authentication.k8s.io/v1");
        json.WriteString("kind", "TokenReview");
        json.WriteStartObject("spec");
        json.WriteString("token", token);
        json.WriteEndObject();
        json.WriteEndObject();
        json.Flush();
        return buffer.WrittenMemory;
    }

    /// <summary>Reads the user from a response; null when the API server does not know the token.</summary>
    /// <exception cref="FormatException">The response is not a TokenReview, or exceeds the bounds on users.</exception>
    public static UserIdentity? Read(ReadOnlyMemory<byte> response)
    {
        try
        {
            using var document = JsonDocument.Parse(response);
            var status = document.RootElement.GetProperty("status");
            if (!status.TryGetProperty("authenticated", out var known) || !known.GetBoolean()) return null;
            var user = status.GetProperty("user");
            var name = user.GetProperty("username").GetString();
            if (string.IsNullOrEmpty(name)) throw new FormatException("the TokenReview names no user");
            ImmutableArray<string> groups = user.TryGetProperty("groups", out var list) && list.ValueKind == JsonValueKind.Array
                ? [.. list.EnumerateArray().Select(group => group.GetString() ?? "")]
                : [];
            return Checked(new UserIdentity(name, groups)
            {
                Uid = user.TryGetProperty("uid", out var uid) ? uid.GetString() ?? "" : "",
                Extra = user.TryGetProperty("extra", out var extra) && extra.ValueKind == JsonValueKind.Object
                    ? [.. extra.EnumerateObject().SelectMany(
                        one => one.Value.EnumerateArray().Select(value => KeyValuePair.Create(one.Name, value.GetString() ?? "")))]
                    : [],
            });
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            throw new FormatException("the API server's response is not a TokenReview", e);
        }
    }

    private static UserIdentity Checked(UserIdentity user)
    {
        if (UserNames.WhyNotCarried(user.Name, user.Groups) is { } reason) throw new FormatException(reason);
        if (user.Extra.Length > Bounds.UserExtraCountMax
            || user.Extra.Sum(one => one.Key.Length + one.Value.Length) > Bounds.UserExtraSizeMax)
            throw new FormatException(
                "the user's extra attributes exceed the limit: "
                + $"{Bounds.UserExtraCountMax} values, {Bounds.UserExtraSizeMax} characters");

        // These values become headers. Refuse one that a header cannot carry, because it must be neither cut nor smuggled.
        if (user.Uid.Length > Bounds.UserUidLengthMax || !UserNames.IsCarried(user.Uid)
            || user.Extra.Any(one => one.Key.Length == 0 || one.Key.Any(char.IsControl) || one.Value.Any(char.IsControl)))
            throw new FormatException("the user's uid or extra attributes cannot be sent in a header");
        return user;
    }
}

using Cheops.Proto;

namespace Cheops.Agent.Identity;

/// <summary>Tells by names what holds credentials.</summary>
internal static class CredentialNames
{
    // Parts of names that applications give to fields, parameters and resources with credentials, such as X-Service-Token or api_key.
    private static readonly string[] Words =
        ["token", "secret", "passw", "credential", "api-key", "apikey", "auth-key", "cookie", "authorization"];

    private static readonly Memo<bool> ByName =
        new(static name => Array.Exists(Words, word => name.Contains(word, StringComparison.OrdinalIgnoreCase)));

    /// <summary>Whether a name says that what has it is, or holds, a credential.</summary>
    public static bool Has(string name) => ByName.Of(name);
}

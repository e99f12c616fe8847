namespace Cheops.Proto.Links;

/// <summary>The public keys that a site announces. Within an agent they are one text, with commas between.</summary>
/// <param name="Shared">The key with which agents of earlier releases both encrypt and check signatures, in Base64.</param>
/// <param name="Separate">
/// What those agents ignore, each in Base64url: the key for agreements, the one for signatures, and former keys whose signatures still
/// count. Empty at a site with such an agent.
/// </param>
public readonly record struct PublicKeys(string Shared, string Separate)
{
    /// <summary>Longest <see cref="Separate"/>.</summary>
    public const int SeparateLengthMax = 1024;

    /// <summary>Splits what <see cref="ToString"/> has made.</summary>
    public static PublicKeys Parse(string text) =>
        text.IndexOf(',', StringComparison.Ordinal) is >= 0 and var at ? new(text[..at], text[(at + 1)..]) : new(text, "");

    /// <summary>Whether a site's text has keys of their own for agreements and signatures.</summary>
    public static bool AreSeparate(string text) => text.Contains(',', StringComparison.Ordinal);

    /// <summary>The keys as one text; empty for none.</summary>
    public override string ToString() => Shared.Length == 0 || Separate.Length == 0 ? Shared : $"{Shared},{Separate}";
}

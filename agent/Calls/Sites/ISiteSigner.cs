namespace Cheops.Agent.Calls.Sites;

/// <summary>Signs as this site, and checks the signatures of all sites.</summary>
internal interface ISiteSigner
{
    /// <summary>A signature in Base64url.</summary>
    string Sign(ReadOnlySpan<byte> content);

    /// <summary>False also when the site's key is not known.</summary>
    bool IsSignedBy(string site, ReadOnlySpan<byte> content, string signature);
}

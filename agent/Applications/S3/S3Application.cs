namespace Cheops.Agent.Applications.S3;

/// <summary>The parts of Cheops that know S3's API.</summary>
public static class S3Application
{
    /// <summary>The format that a profile chooses by <c>errors: s3</c>.</summary>
    public static Application Formats { get; } = new("s3") { Errors = new S3Errors() };

    /// <summary>Adds S3's signatures to other rules.</summary>
    public static ApplicationRules AddTo(ApplicationRules rules) => rules with { Signatures = S3Signatures.Instance };
}

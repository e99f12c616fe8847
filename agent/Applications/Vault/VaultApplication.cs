namespace Cheops.Agent.Applications.Vault;

/// <summary>The parts of Cheops that know Vault. Everything else is data in the profile <c>vault</c>.</summary>
public static class VaultApplication
{
    /// <summary>The format that a profile chooses by <c>errors: vault</c>.</summary>
    public static Application Formats { get; } = new("vault") { Errors = new VaultErrors() };
}

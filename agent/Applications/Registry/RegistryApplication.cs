namespace Cheops.Agent.Applications.Registry;

/// <summary>The parts of Cheops that know the API of OCI registries. Everything else is data in the profile <c>oci-registry</c>.</summary>
public static class RegistryApplication
{
    /// <summary>The format that a profile chooses by <c>errors: oci-registry</c>.</summary>
    public static Application Formats { get; } = new("oci-registry") { Errors = new RegistryErrors() };
}

namespace Cheops.Agent.Applications.OpenStack;

/// <summary>The parts of Cheops that know OpenStack's APIs.</summary>
public static class OpenStackApplication
{
    /// <summary>The format that a profile chooses by <c>errors: openstack</c>, and that of openrc files.</summary>
    public static Application Formats { get; } = new("openstack") { Errors = new OpenStackErrors(), Credentials = new OpenRcFormat() };

    /// <summary>Adds OpenStack's rules to others, which still apply where OpenStack's own do not.</summary>
    public static ApplicationRules AddTo(ApplicationRules rules) => rules with
    {
        Fields = rules.Fields with { CollectionPrefixes = [.. rules.Fields.CollectionPrefixes, "os_"] },
        Resources = new OpenStackResources(rules.Resources),
        Identity = new KeystoneIdentity(),
    };
}

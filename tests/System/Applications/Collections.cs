namespace Cheops.Tests.System.Applications;

/// <summary>The tests with Kubernetes run one after the other, most of them on the same two control planes.</summary>
[CollectionDefinition(Name)]
public sealed class WithKubernetes : ICollectionFixture<KubernetesSitesWithWitness>
{
    public const string Name = "Kubernetes";
}

/// <summary>The tests with OpenStack run one after the other, on the same two sites.</summary>
[CollectionDefinition(Name)]
public sealed class WithOpenStack : ICollectionFixture<OpenStackSites>
{
    public const string Name = "OpenStack";
}

using Cheops.Agent.Applications;
using Cheops.Agent.Applications.Alertmanager;
using Cheops.Agent.Applications.Gitea;
using Cheops.Agent.Applications.Kubernetes;
using Cheops.Agent.Applications.OpenStack;
using Cheops.Agent.Applications.Registry;
using Cheops.Agent.Applications.Rest;
using Cheops.Agent.Applications.S3;
using Cheops.Agent.Applications.Vault;

namespace Cheops.Agent.Hosting;

/// <summary>The applications that this executable knows. A new application is one more line in the list.</summary>
public static class KnownApplications
{
    /// <summary>The catalog from which all profiles choose.</summary>
    public static ApplicationCatalog Catalog { get; } = new(
        RestApplication.WithGuesses(KubernetesApplication.AddTo, OpenStackApplication.AddTo, S3Application.AddTo),
        [
            KubernetesApplication.Formats,
            OpenStackApplication.Formats,
            RegistryApplication.Formats,
            S3Application.Formats,
            GiteaApplication.Formats,
            AlertmanagerApplication.Formats,
            VaultApplication.Formats,
        ]);
}

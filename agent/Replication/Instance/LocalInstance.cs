using Cheops.Agent.Calls;
using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Model;

namespace Cheops.Agent.Replication.Instance;

/// <summary>The ways to this site's service instances, composed.</summary>
internal sealed class LocalInstance
{
    public LocalInstance(
        ReplicationContext context,
        IReplicaService service,
        IdTranslation translation,
        CredentialSeal seal,
        IServiceCredentials credentials,
        RandomBytes random)
    {
        Translation = translation;
        Limiters = new ServiceLimiters(context.Time, context.Closing);
        Client = new InstanceClient(context.Site, service, seal, credentials, Limiters, context.Profiles, context.Time);
        Reader = new ReplicaReader(context, Client, translation);
        Versions = new ServedVersions(context, Reader);
        Ids = new ReplicaIds(context, translation, random);
        Operations = new OperationFactory(context, random);
        References = new NumberedReferences(context, Reader, translation);
        Contents = new ReplicaContents(context, Reader, Versions, Ids);
        Copier = new ReplicaCopier(context, Reader, Contents, References, translation);
    }

    public IdTranslation Translation { get; }

    public ServiceLimiters Limiters { get; }

    public InstanceClient Client { get; }

    public ReplicaReader Reader { get; }

    public NumberedReferences References { get; }

    public ServedVersions Versions { get; }

    public ReplicaIds Ids { get; }

    public OperationFactory Operations { get; }

    public ReplicaContents Contents { get; }

    public ReplicaCopier Copier { get; }
}

using Cheops.Agent.Calls.Rewrites;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Rights;
using Cheops.Agent.Replication.Instance.Sending;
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
        RandomBytes random,
        SiteKeys? keys = null,
        OperationWorkflows? workflows = null,
        Reliances? reliances = null,
        SiteKeys? siteUsers = null,
        ReplicaTenants? tenants = null)
    {
        (Workflows, Reliances) = (workflows, reliances);
        keys ??= SiteKeys.InMemory();
        Signer = new SiteSigner(context.Site, seal, context.Mesh, keys);
        Envelopes = new Envelopes(seal);
        NamingSites = new NamingSites(context.Mesh, siteUsers ?? SiteKeys.InMemory());
        Credentials = new SealedCredentials(context, seal, Signer, keys, NamingSites);
        var signatures = new NameSignatures(Signer);
        StandIns = new StandIns(context, signatures);
        Users = new ForeignUsers(context.Site, context.Mesh, Signer);
        Origins = new OperationOrigins(context, Signer);
        Translation = translation;
        Limiters = new ServiceLimiters(context.Time, context.Closing);
        Client = new InstanceClient(context, service, seal, credentials, Limiters, Users, StandIns, workflows);
        Reader = new ReplicaReader(context, Client, translation);
        DryRunCatalog = new DryRunCatalog(context, Reader);
        ChangeRight = new ChangeRight(context, Client, Reader, DryRunCatalog);
        Versions = new ServedVersions(context, Reader);
        Ids = new ReplicaIds(context, translation, random);
        Operations = new OperationFactory(context, random, tenants);
        var whoami = new WhoamiReader(context, Credentials, Operations, Reader);
        Naming = new UserNaming(NamingSites, whoami, Credentials, signatures, StandIns, context.Time);
        References = new NumberedReferences(context, Reader, translation);
        Variables = new LookedUpVariables(context, Reader, Ids);
        Tenants = new TenantLook(context, Reader, tenants);
        FreeNames = new FreeNames(context.Time);
        EqualReplicas = new EqualReplicas(context, Client);
        Contents = new ReplicaContents(context, Reader, Versions, Ids);
        Copier = new ReplicaCopier(context, Reader, Contents, References, translation) { Workflows = workflows, Reliances = reliances };
    }

    public OperationWorkflows? Workflows { get; }

    public Reliances? Reliances { get; }

    public SiteSigner Signer { get; }

    public Envelopes Envelopes { get; }

    public SealedCredentials Credentials { get; }

    public ForeignUsers Users { get; }

    public NamingSites NamingSites { get; }

    public UserNaming Naming { get; }

    public StandIns StandIns { get; }

    public OperationOrigins Origins { get; }

    public DryRunCatalog DryRunCatalog { get; }

    public ChangeRight ChangeRight { get; }

    public IdTranslation Translation { get; }

    public ServiceLimiters Limiters { get; }

    public InstanceClient Client { get; }

    public ReplicaReader Reader { get; }

    public NumberedReferences References { get; }

    public LookedUpVariables Variables { get; }

    public TenantLook Tenants { get; }

    public FreeNames FreeNames { get; }

    public EqualReplicas EqualReplicas { get; }

    public ServedVersions Versions { get; }

    public ReplicaIds Ids { get; }

    public OperationFactory Operations { get; }

    public ReplicaContents Contents { get; }

    public ReplicaCopier Copier { get; }
}

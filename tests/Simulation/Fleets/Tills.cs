using System.Collections.Immutable;
using Cheops.Agent.Fleets;
using Cheops.Agent.Identity;
using Cheops.Agent.Mesh;
using Cheops.Tests.Simulation.Chains;
using Cheops.Tests.Simulation.Checkers;
using Cheops.Tests.Simulation.Coverage;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Fleets;

/// <summary>The application of the worlds of fleets: its profile, each site's <see cref="Till"/>, and the agents' settings.</summary>
internal sealed class Tills : IServiceCredentials
{
    public const string Service = "till";
    public const string FleetName = "prices";
    public const string Whoami = "/v1/me";
    public const string StandInPrefix = "for-";

    /// <summary>The user who writes notes.</summary>
    public const string Annotator = "ann";

    private const string Merge = """
        "operations": { "merge": { "method": "PATCH", "idempotent": true, "contentType": "application/merge-patch+json" } }
        """;

    private readonly World _world;
    private readonly Dictionary<string, Till> _tills;
    private readonly Dictionary<string, FleetFiles> _files = [];

    public Tills(World world, FleetScenario plan)
    {
        (_world, Plan) = (world, plan);
        _tills = world.Scenario.Sites.ToDictionary(site => site, site => new Till(world, this, site));
        Chain = plan.Chain is null ? null : new(world, History);
        Members = new(world, History) { Signing = Chain is null ? null : Chain.OnSigned };
        var rights = new SiteRights((site, user, _) => RefusalOf(site, user.Name, null) is null, [], "", [])
        {
            AreOfFleet = true,
            MakesUnasked = plan.ChoosesIds,
        };
        Rights = new(rights) { Allowances = world.Allowances };
        world.ServiceBackups.Add(site => _tills[site].Backup());
    }

    public FleetScenario Plan { get; }

    /// <summary>The application that stands in the tills' place in a world of a chain; null in any other.</summary>
    public Chain? Chain { get; }

    public FleetHistory History { get; } = new();

    public FleetMembers Members { get; }

    public RightsJudge Rights { get; }

    /// <summary>Whether people have given each user all rights, and made services take every value.</summary>
    public bool AcceptAll { get; set; }

    /// <summary>Whether the scenario's steps are still happening.</summary>
    public bool AreWritten { get; set; } = true;

    public string Profile => Chain is not null ? Chain.Profile : Plan.ChoosesIds
        ? $$"""
            { "profile": "tills", "services": { "till": { "whoami": { "path": "{{Whoami}}", "field": "login" }, "resources": { "items": {
                "collection": "{{Till.Items}}", "id": "id", "naturalKey": "name",
                "siteSpecific": ["version", "created_at"], {{Merge}} } } } } }
            """
        : $$"""
            { "profile": "kubernetes", "services": { "till": { "identity": "frontProxy", "operators": ["system:masters"], "resources": {
                "items": { "collection": "{{Till.Items}}", "id": "metadata.name", "idChosenBy": "client", "naturalKey": "metadata.name",
                  "sameness": "metadata.uid", "guard": "metadata.uid", "createdAt": "metadata.creationTimestamp", {{Merge}},
                  "siteSpecific": ["metadata.uid", "metadata.resourceVersion", "metadata.creationTimestamp", "metadata.managedFields"]
                } } } } }
            """;

    public static Sender SenderOf(string user) => new(user, "staff");

    /// <summary>The settings that the manual recommends: only admin sites write, and each user has a stand-in.</summary>
    public SitePolicy PolicyOf(string site) => new()
    {
        Admins = FleetScenario.Admins,
        Rules = FleetScenario.Admins.ToImmutableDictionary(admin => admin, _ => "write"),
        StandIns = !Plan.ChoosesIds ? SitePolicy.Open.StandIns : SitePolicy.Open.StandIns.Add(Service, new(
            Merging.MergeScenario.Users.ToDictionary(
                user => (StandIn.AnySite, user, ""),
                user => new StandIn("Authorization", $"Bearer {StandInPrefix}{user}", ServesAll: FleetScenario.Admins.Contains(site))))),
    };

    public Till this[string site] => _tills[site];

    /// <summary>The membership, the labels and the files of one start of an agent.</summary>
    public FleetSurroundings SurroundingsOf(string site, FleetFiles files, TimeProvider time)
    {
        if (_files.GetValueOrDefault(site, files) != files)
        {
            History.Add(new DiskLost(site));
            Rights.OnForgotten(site);

            // Without an image or a backup, the site is removed, and joins under its name with another key.
            if (!_world.Scenario.Steps.Any(step => step is TakeImage or TakeBackup && ((Disaster)step).Site == site)) Members.Admit(site);
        }

        _files[site] = files;
        var trust = Members.TrustOf(site);
        files.Storing = value => History.Add(new Stored(site, value));
        return new(
            trust, new(trust, files.In("labels"), time), files.In, IsMetered: false, line => _world.Tell(site, null, $"logs: {line}"));
    }

    /// <summary>The status with which a site refuses a write; null if it does not.</summary>
    /// <param name="site">The site.</param>
    /// <param name="user">The write's user.</param>
    /// <param name="copied">The value, if an agent writes it; else null.</param>
    public int? RefusalOf(string site, string user, string? copied) => AcceptAll ? null
        : user == FleetScenario.Limited && Plan.Strict.Contains(site) ? 403
        : History.RequestOf(copied) is { IsBad: true } ? 422
        : null;

    public void OnWarning(string site, string line)
    {
        if (AreWritten && line.EndsWith("(CHEOPS_DRIFT)", StringComparison.Ordinal)) _world.OnFault(Fault.Repair, site);
        if (line.Contains("without a record", StringComparison.Ordinal)) History.Add(new LeftoversTold(site));
    }

    bool IServiceCredentials.Has(string service) => Plan.ChoosesIds && service == Service;

    string IServiceCredentials.WhyNone(string service) => NoServiceCredentials.Instance.WhyNone(service);

    ValueTask<ReadOnlyMemory<byte>> IServiceCredentials.GetAsync(
        string service, ReadOnlyMemory<byte> refused, CancellationToken cancellation) =>
        new(Plan.ChoosesIds && service == Service ? "Authorization: Bearer cheops\r\n"u8.ToArray() : default(ReadOnlyMemory<byte>));
}

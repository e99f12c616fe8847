using System.Collections.Frozen;
using System.Collections.Immutable;
using Cheops.Agent.Applications;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Profiles;

/// <summary>What Cheops must know of an application's API (docs/applications.md), with the code that it has chosen. Immutable.</summary>
/// <param name="Name">The profile's name.</param>
/// <param name="Services">Its services by name; <c>*</c> stands for every service that no profile names.</param>
public sealed record Profile(string Name, FrozenDictionary<string, ServiceProfile> Services)
{
    /// <summary>The service name that stands for every other one.</summary>
    public const string AnyService = "*";
}

/// <summary>What is known of one service.</summary>
public sealed record ServiceProfile
{
    /// <summary>Its name, as in <c>CHEOPS_SERVICES</c>.</summary>
    public required string Name { get; init; }

    /// <summary>The code that interprets its API, chosen by the profile's name.</summary>
    public required ApplicationRules Rules { get; init; }

    /// <summary>How its requests are told to belong to a workflow.</summary>
    public Correlation Correlation { get; init; } = Correlation.None;

    /// <summary>
    /// What becomes of a request to this service that carries no id and comes from a service which has requests of
    /// several scopes under way.
    /// </summary>
    public AmbiguityRule Ambiguous { get; init; }

    /// <summary>How another site acts for the user; a resource may say otherwise.</summary>
    public IdentityRule Identity { get; init; }

    /// <summary>The schemes of <c>Authorization</c> whose credentials each site issues for itself.</summary>
    public ImmutableArray<string> SiteTokens { get; init; } = [];

    /// <summary>The headers, and the parameters with a question mark, that choose a tenant although their names do not say so.</summary>
    public ImmutableArray<string> Tenants { get; init; } = [];

    /// <summary>Where it tells whose a credential is, which <c>CHEOPS_USERS</c> needs; null when that is not known.</summary>
    public WhoamiProfile? Whoami { get; init; }

    /// <summary>The form in which its clients read errors.</summary>
    public IErrorFormat Errors { get; init; } = ProblemErrors.Instance;

    /// <summary>Asserts users to the service; null where credentials are passed on instead.</summary>
    public IFrontProxy? FrontProxy => Identity == IdentityRule.FrontProxy ? Rules.FrontProxy : null;

    /// <summary>How it is asked whether it would take a request; null where it cannot be.</summary>
    public TrialProfile? Trial { get; init; }

    /// <summary>How clients read what they bring to a manifest; null where none is known that does.</summary>
    public ApplyProfile? Apply { get; init; }

    /// <summary>The groups in which an operator's commands act, where the agent asserts users.</summary>
    public ImmutableArray<string> Operators { get; init; } = [];

    /// <summary>What the names of the users begin with that are the application's own, such as its controllers and nodes.</summary>
    public ImmutableArray<string> OwnUsers { get; init; } = [];

    /// <summary>
    /// Users that belong to a site, such as its controllers, as far as their names tell: they see and change what is there alone.
    /// </summary>
    public ImmutableArray<string> OfSite { get; init; } = [];

    /// <summary>Whether a user belongs to its site.</summary>
    public bool IsOfSite(string? user) =>
        user is not null && OfSite.Any(name => name[^1] == '*' ? user.StartsWith(name[..^1], StringComparison.Ordinal) : user == name);

    /// <summary>Where it tells its version; null when it is not known.</summary>
    public VersionSource? Version { get; init; }

    /// <summary>Where it lists the versions of its API; null when that is not known.</summary>
    public DiscoveryProfile? Discovery { get; init; }

    /// <summary>How it answers with lists.</summary>
    public ListProfile Lists { get; init; } = ListProfile.Conventions;

    /// <summary>Where an element of a list of several sites tells whose it is; null where there is no place for it.</summary>
    public FieldPath? SiteField { get; init; }

    /// <summary>What every site has by nature: of several sites, the own one answers.</summary>
    public ImmutableArray<SitePath> OfEverySite { get; init; } = [];

    /// <summary>Collections that say who may do what, or which kinds of resource there are: refusals may come of what is in them.</summary>
    public ImmutableArray<SitePath> Governs { get; init; } = [];

    /// <summary>What a deletion may take along.</summary>
    public CascadeRule Cascades { get; init; }

    /// <summary>The paths whose reads show credentials. A site that may only read is refused them.</summary>
    public ImmutableArray<SitePath> Credentials { get; init; } = [];

    /// <summary>The paths with secrets that give no access to the service. They count as credentials, but stand-ins reach them.</summary>
    public ImmutableArray<SitePath> Confidential { get; init; } = [];

    /// <summary>The reads that change something. A site that may only read is refused them.</summary>
    public UnsafeReads UnsafeReads { get; init; } = UnsafeReads.None;

    /// <summary>What is known of its gRPC methods.</summary>
    public GrpcProfile Grpc { get; init; } = GrpcProfile.None;

    /// <summary>Its kinds of resource, by name.</summary>
    public FrozenDictionary<string, ResourceProfile> Resources { get; init; } = FrozenDictionary<string, ResourceProfile>.Empty;

    /// <summary>The other services whose resources its own refer to.</summary>
    public ImmutableArray<string> RefersTo { get; init; } = [];

    /// <summary>Its kinds that other resources are in, or that define other kinds.</summary>
    public ImmutableArray<ResourceProfile> Containers { get; init; } = [];

    /// <summary>Whether any of its kinds has another <see cref="ResourceProfile.Placement"/> than once.</summary>
    public bool HasPlacements { get; init; }

    /// <summary>Whether any of its kinds has an <see cref="ResourceProfile.About"/>.</summary>
    public bool HasAbout { get; init; }

    /// <summary>Finds the resource that a path names.</summary>
    public PathMatcher Paths { get; init; } = PathMatcher.Empty;

    /// <summary>The same under the name that a service really has: what is known of every other service is called <c>*</c>.</summary>
    public ServiceProfile Named(string name) => name == Name ? this : this with { Name = name };
}

/// <summary>What becomes of a sub-request whose workflow cannot be told.</summary>
public enum AmbiguityRule
{
    /// <summary>It is refused.</summary>
    Refuse,
    /// <summary>It runs where it is, as if it had no scope.</summary>
    Local,
}

/// <summary>What a service may delete together with a resource.</summary>
public enum CascadeRule
{
    /// <summary>Any other resource of the service.</summary>
    Anywhere,
    /// <summary>Only its contents, and what refers to it or names it as an owner.</summary>
    References,
}

/// <summary>How another site acts for the user who sent a request.</summary>
public enum IdentityRule
{
    /// <summary>The credential that came with the request is passed on.</summary>
    PassCredential,
    /// <summary>The site's agent asserts the user by a front proxy's certificate.</summary>
    FrontProxy,
    /// <summary>The site's agent uses a service credential of its own.</summary>
    ServiceCredential,
}

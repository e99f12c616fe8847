using System.Collections.Immutable;
using Cheops.Agent.Support;
using Cheops.Agent.Transport;
using Cheops.Proto;
using Cheops.Proto.Links;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Mesh;

/// <summary>The other sites as the rest of the agent sees them: who is there, and streams to and from them.</summary>
/// <remarks>Implemented over NATS leaf nodes, and in memory for tests; both pass one contract suite.</remarks>
public interface IMesh
{
    /// <summary>What is known of every site named in the configuration, this one first. A snapshot, swapped whole.</summary>
    ImmutableArray<SiteStatus> Sites { get; }

    /// <summary>Opens a stream to the agent of another site. Completes without waiting for the network.</summary>
    /// <returns>A channel; its reader sees a reset with a <see cref="LinkException"/> when the peer refuses or is lost.</returns>
    /// <exception cref="LinkException">The site is not known, known as down, draining, or has too many streams open.</exception>
    Channel OpenStream(string site, StreamOpening opening);

    /// <summary>Before a stream is opened: makes a link to a site that has none until it is needed. At once for any other site.</summary>
    /// <exception cref="LinkException">It is not reached now; nothing was sent.</exception>
    ValueTask ReachAsync(string site) => default;

    /// <summary>The same for what may be repeated: it does not wait for a metered link that rests, but leaves with the heartbeat.</summary>
    /// <exception cref="LinkException">It is not reached now; nothing was sent.</exception>
    ValueTask WakeAsync(string site) => ReachAsync(site);

    /// <summary>Has heartbeats tell a digest from now on. Other sites find it in <see cref="SiteStatus.Digests"/>.</summary>
    void Announce(Func<Digests, Digests> change)
    {
    }

    /// <summary>Has heartbeats tell <see cref="SiteStatus.Failing"/> from now on.</summary>
    void AnnounceFailing(string services)
    {
    }

    /// <summary>What the operator allows other sites here. A reload replaces it.</summary>
    SitePolicy Policy => SitePolicy.Open;

    /// <summary>What another site may do here now. This site itself may do everything.</summary>
    Grant GrantTo(string site) => Grant.All;

    /// <summary>Whether a site's invitations and removals count here now (<c>CHEOPS_ADMINS</c>). This site's own always do.</summary>
    bool Honours(string site) => true;

    /// <summary>Has heartbeats tell from now on which links have ended, so that neighbours know whom this site reaches.</summary>
    void TellUnlinked()
    {
    }

    /// <summary>Whether a site is an invited one that others can dial. All members come to the same answer.</summary>
    bool CanBeDialled(string site) => false;

    /// <summary>The labels that admin sites have given a site.</summary>
    Labels LabelsOf(string site) => Labels.None;

    /// <summary>The known sites that have some labels.</summary>
    IEnumerable<string> SitesWith(Labels labels) => Sites.Select(static site => site.Name).Where(site => LabelsOf(site).Include(labels));

    /// <summary>Takes the streams that other sites open. Set once, before the mesh starts.</summary>
    Func<InboundStream, Task> StreamHandler { set; }
}

/// <summary>What opens a stream: everything the other site must know that is not in the HTTP request itself.</summary>
public sealed record StreamOpening
{
    /// <summary>The service at the other site that the request is for.</summary>
    public required string Service { get; init; }

    /// <summary>The workflow the request belongs to; null when it has no scope.</summary>
    public WorkflowOrigin? Workflow { get; init; }

    /// <summary>The user for whom the other site acts through its front proxy; null to pass credentials on as they are.</summary>
    public UserIdentity? User { get; init; }

    /// <summary>The client's address, for <c>Forwarded</c>; empty when it is not known.</summary>
    public string ClientAddress { get; init; } = "";

    /// <summary><c>http</c> or <c>https</c>: how the client reached the first agent.</summary>
    public string Scheme { get; init; } = "http";

    /// <summary>The random name of a client that signs in connections, not requests (NTLM, Negotiate); empty for any other.</summary>
    public string SignedIn { get; init; } = "";

    /// <summary>
    /// Whether the other site is to carry the request out as one that is replicated: by the group that the workflow's scope names, of
    /// which it is a member, or, without one, by the group of its replicant that the path names.
    /// </summary>
    public bool Replicate { get; init; }

    /// <summary>Whether the elements of the list that is asked for are to tell which sites share them.</summary>
    public bool Shared { get; init; }

    /// <summary>Whether both directions consist of records, in which bodies may be compressed.</summary>
    public bool Compressed { get; init; }

    /// <summary>The sites that the request has passed (<see cref="Mesh.Via"/>); empty where the link says all.</summary>
    public string Via { get; init; } = "";

    /// <summary>The text of a <see cref="NamedUser"/>, sent in the place of a credential; empty where the request has its own.</summary>
    public string Named { get; init; } = "";

    /// <summary>That user's <see cref="NamedUser.RoleText"/>.</summary>
    public string Role { get; init; } = "";
}

/// <summary>The workflow that a forwarded request belongs to, so that its sub-requests keep their scope at the other site.</summary>
/// <param name="Id">The workflow's id (32 lower-case hexadecimal digits, usable as a W3C trace id).</param>
/// <param name="Scope">The scope as text, with <c>here</c> already replaced by the site where the request came in.</param>
public sealed record WorkflowOrigin(string Id, string Scope);

/// <summary>A stream that another site opened. <paramref name="FromSite"/> is proven by the link, not claimed in it.</summary>
/// <param name="FromSite">The site at the other end.</param>
/// <param name="Opening">What it said on opening.</param>
/// <param name="Channel">The stream.</param>
public sealed record InboundStream(string FromSite, StreamOpening Opening, Channel Channel)
{
    /// <summary>The sites that its request has passed, <see cref="FromSite"/> last.</summary>
    public string Via => Mesh.Via.To(Opening.Via, FromSite);

    /// <summary>Whether its request is still allowed, after the settings have changed; null before it was judged.</summary>
    public Func<bool>? IsStillAllowed { get; set; }

    /// <summary>The credential with which the opening's service gets the request; null unless its named user was admitted.</summary>
    public StandIn? StandIn { get; set; }
}

/// <summary>How a site is known at one moment.</summary>
public enum SiteState
{
    /// <summary>Not heard from since this agent started.</summary>
    Unknown,
    /// <summary>Heard from within the heartbeat bound.</summary>
    Up,
    /// <summary>Up, but taking no new requests.</summary>
    Draining,
    /// <summary>Not heard from within the bound, or known to be gone.</summary>
    Down,
    /// <summary>Speaks a newer major version of the link protocol, and is refused.</summary>
    Incompatible,
}

/// <summary>What is known of one site, with its age: what was not heard from recently is never shown as healthy.</summary>
public sealed record SiteStatus
{
    /// <summary>The site's name.</summary>
    public required string Name { get; init; }

    /// <summary>Whether this is the agent's own site.</summary>
    public bool IsSelf { get; init; }

    /// <summary>Its state as of the last change.</summary>
    public required SiteState State { get; init; }

    /// <summary>When the site was last heard from; null for never.</summary>
    public DateTimeOffset? HeardAt { get; init; }

    /// <summary>Round-trip time, as the median of the last heartbeats; null when not measured. Zero for this site.</summary>
    public TimeSpan? RoundTrip { get; init; }

    /// <summary>The shortest of those heartbeats' round trips. It tells the distance also while the processor is busy.</summary>
    public TimeSpan? ShortestRoundTrip { get => field ?? RoundTrip; init; }

    /// <summary>How long a round trip may take now, with the line's queue; zero when not measured.</summary>
    public TimeSpan Delay { get; init; }

    /// <summary>The time-out for some round trips with this site, which is <paramref name="least"/> on a fast link.</summary>
    public TimeSpan Timeout(TimeSpan least, int roundTrips) => least + (roundTrips * Delay);

    /// <summary>When <see cref="RoundTrip"/> was last updated.</summary>
    public DateTimeOffset? RoundTripAt { get; init; }

    /// <summary>Round-trip times that the site reports to others, by their names.</summary>
    public ImmutableDictionary<string, TimeSpan> RoundTripsFromThere { get; init; } = ImmutableDictionary<string, TimeSpan>.Empty;

    /// <summary>The services the site offers, each with its version (<c>major.minor</c>, empty when unknown).</summary>
    public ImmutableDictionary<string, string> Services { get; init; } = ImmutableDictionary<string, string>.Empty;

    /// <summary>The services that do not answer there, each with the reason.</summary>
    public ImmutableDictionary<string, string> Troubles { get; init; } = ImmutableDictionary<string, string>.Empty;

    /// <summary>How the reason in <see cref="Troubles"/> begins for a service that takes connections, and sends no response.</summary>
    public const string NoResponse = "no response within";

    /// <summary>Whether a service is known to take connections there, and to send no response.</summary>
    public bool Hangs(string service) => Troubles.GetValueOrDefault(service)?.StartsWith(NoResponse, StringComparison.Ordinal) == true;

    /// <summary>The services that respond there but keep failing replicated changes, with commas between.</summary>
    public string Failing { get; init; } = "";

    /// <summary>Whether a service is among <see cref="Failing"/>.</summary>
    public bool IsFailing(string service) => Failing.Length > 0 && Failing.Split(',').Contains(service);

    /// <summary>Whether a service is known not to respond there, or to keep failing.</summary>
    public bool IsSick(string service) => Troubles.ContainsKey(service) || IsFailing(service);

    /// <summary>Whether nothing is known that would keep it from executing a change of a service now.</summary>
    public bool IsHealthyFor(string service) => IsUpAndWritable && !IsSick(service);

    /// <summary>Whether its entry in the catalog has its services, which a new entry lacks.</summary>
    public bool HasToldServices { get; init; }

    /// <summary>The services for which it has listeners and no instance. Known only of this site.</summary>
    public ImmutableArray<string> WithoutInstance { get; init; } = [];

    /// <summary>What it allows this site, as it was heard last. Only that site enforces it.</summary>
    public Grant Grant { get; init; } = Grant.All;

    /// <summary>What this site allows it. Known only in what is shown to people.</summary>
    public Grant Granted { get; init; } = Grant.All;

    /// <summary>What it allows third sites, as it was heard last. It tells that only to sites that may write there.</summary>
    public SitePolicy Policy { get; init; } = SitePolicy.Open;

    /// <summary>The random name of the site's durable data, made with it; empty when it was not heard.</summary>
    public string Incarnation { get; init; } = "";

    /// <summary>The site's <see cref="Proto.Links.PublicKeys"/>; empty when it was not heard.</summary>
    public string SealingKey { get; init; } = "";

    /// <summary>The services for which it has <c>CHEOPS_USERS</c>, with commas between. It tells them with its key.</summary>
    public string UserServices { get; init; } = "";

    /// <summary>The state of its disk, as it was heard last. Agents up to 0.3.0 do not tell it.</summary>
    public DiskState Disk { get; init; }

    /// <summary>Whether its syncs take a second or more, so that a change which it decides holds up later ones for seconds.</summary>
    public bool HasSlowDisk { get; init; }

    /// <summary>Whether it is up and can record something: a site with a sick disk takes no part in a change.</summary>
    public bool IsUpAndWritable => State == SiteState.Up && Disk == DiskState.Working;

    /// <summary>Whether it said that it holds replicas.</summary>
    public bool HoldsReplicants { get; init; }

    /// <summary>The newest version of groups' entries that the agent there reads; 0 when it was not heard.</summary>
    public byte EntryVersion { get; init; }

    /// <summary>Whether it passes links between others that have no direct one.</summary>
    public bool Relays { get; init; }

    /// <summary>The site through which the link goes; empty for a direct one.</summary>
    public string Through { get; init; } = "";

    /// <summary>For how much longer than usual it may be silent, as its line is slow or nothing here needs the link now.</summary>
    public TimeSpan Rest { get; init; }

    /// <summary>The <c>CHEOPS_HEARTBEAT</c> that both ends of its link have agreed on.</summary>
    public TimeSpan Heartbeat { get; init; }

    /// <summary>Whether its link is to carry as little as possible while nobody uses it.</summary>
    public bool IsMetered => Heartbeat.TotalMilliseconds > Bounds.HeartbeatMs;

    /// <summary>Whether two machines run under its name.</summary>
    public bool IsDuplicated { get; init; }

    /// <summary>How far its clock is ahead of this site's; null when that is not known.</summary>
    public TimeSpan? ClockOffset { get; init; }

    /// <summary>What the links to it have carried; null when it has had none. These counters go on growing.</summary>
    public LinkCounts? Counts { get; init; }

    /// <summary>Whether it is down although its connection seems to stand.</summary>
    public bool IsSilent { get; init; }

    /// <summary>Another number after each start of its agent, which a link that rests may not show otherwise.</summary>
    public uint Session { get; init; }

    /// <summary>The digests of its last heartbeat.</summary>
    public Digests Digests { get; init; } = Digests.None;

    /// <summary>Sites that it has said to have no direct link with now.</summary>
    public ImmutableArray<string> AwayFromThere { get; init; } = [];

    /// <summary>The same, also where the link is not metered, if it has called <see cref="IMesh.TellUnlinked"/>.</summary>
    public ImmutableArray<string> UnlinkedFromThere { get; init; } = [];

    /// <summary>
    /// Whether links to it are made when they are needed, each through another site. Until a try shows otherwise, it is taken for up.
    /// </summary>
    public bool IsOccasional { get; init; }

    /// <summary>Whether it is taken for up, and has no link now.</summary>
    public bool IsIdle => IsOccasional && State == SiteState.Up && Through.Length == 0;

    /// <summary>Whether it has had a link with a site, and has not said on a metered link that this has ended.</summary>
    public bool HasLinkWith(string site) => RoundTripsFromThere.ContainsKey(site) && !AwayFromThere.Contains(site);

    /// <summary>Whether it has said to have a direct link with a site now.</summary>
    public bool HasDirectLinkWith(string site) => HasLinkWith(site) && !UnlinkedFromThere.Contains(site);

    /// <summary>Whether it offers a service, by what it said last; null when nothing is known of its services.</summary>
    public bool? Offers(string service) => Services.ContainsKey(service) ? true
        : HasToldServices || Incarnation.Length > 0 ? false
        : State is SiteState.Up or SiteState.Draining && !(IsIdle && Services.IsEmpty) ? false
        : null;

    /// <summary>Whether it may offer a service: one that was not heard from may offer anything.</summary>
    public bool MayOffer(string service) => Offers(service) != false;

    /// <summary>
    /// Whether its links prove its name, as those of invited sites do. Known only in what is shown to people, and of other sites.
    /// </summary>
    public bool? IsProven { get; init; }

    /// <summary>The site that invited it; empty for none. Known only in what is shown to people.</summary>
    public string InvitedBy { get; init; } = "";

    /// <summary>Its labels. Known only in what is shown to people.</summary>
    public Labels Labels { get; init; } = Labels.None;

    /// <summary>Whether it does not honour this site's invitations and removals. Known only in what is shown to people.</summary>
    public bool Dissents { get; init; }

    /// <summary>The version of the agent there.</summary>
    public string AgentVersion { get; init; } = "";

    /// <summary>Why the site is in this state, in words for a person.</summary>
    public string Reason { get; init; } = "";
}

/// <summary>Why a stream could not be opened, or ended other than in an orderly way.</summary>
public enum LinkError
{
    /// <summary>No site of that name is configured.</summary>
    UnknownSite,
    /// <summary>The site is known as down; nothing was sent.</summary>
    SiteDown,
    /// <summary>The site is draining; nothing was executed.</summary>
    Draining,
    /// <summary>Too many streams, here or there; nothing was executed.</summary>
    TooManyStreams,
    /// <summary>The opening arrived past its deadline and was dropped; nothing was executed.</summary>
    Late,
    /// <summary>The other site offers no such service, or an incompatible version; nothing was executed.</summary>
    ServiceRefused,
    /// <summary>The other end reset the stream.</summary>
    Reset,
    /// <summary>The link was lost while the stream was open; what was under way may have been executed.</summary>
    LinkLost,
    /// <summary>The other site's agent would not understand the opening; nothing was sent.</summary>
    TooOld,
}

/// <summary>A stream over a link failed.</summary>
/// <param name="site">The site at the other end.</param>
/// <param name="error">What happened.</param>
/// <param name="detail">In words for a person.</param>
public sealed class LinkException(string site, LinkError error, string detail) : IOException(detail)
{
    /// <summary>The site at the other end.</summary>
    public string Site { get; } = site;

    /// <summary>What happened.</summary>
    public LinkError Error { get; } = error;

    /// <summary>Whether nothing that was sent on the stream can have been executed.</summary>
    public bool NothingExecuted => Error is not (LinkError.Reset or LinkError.LinkLost);
}

namespace Cheops.Proto;

/// <summary>
/// The bounds that several files use. Any other bound stands beside its only user. Sizes are in bytes, times in milliseconds.
/// How the bounds relate to one another is asserted by the unit test <c>BoundsTests</c>.
/// </summary>
public static class Bounds
{
    /// <summary>Largest head of a request or response: start line and all fields, with the blank line.</summary>
    public const int HeadSizeMax = 64 * 1024;

    /// <summary>Most field lines in one head, and most trailer fields of one message.</summary>
    public const int FieldCountMax = 200;

    /// <summary>Longest request target.</summary>
    public const int TargetSizeMax = 32 * 1024;

    /// <summary>Most bytes of chunk extensions in one chunk head.</summary>
    public const int ChunkExtensionSizeMax = 256;

    /// <summary>Most bytes of the whole trailer section of one message.</summary>
    public const int TrailerSizeMax = 8 * 1024;

    /// <summary>Longest scope, as text after percent-decoding.</summary>
    public const int ScopeLengthMax = 4096;

    /// <summary>Longest round-trip time that <c>around</c> takes, in milliseconds.</summary>
    public const long ScopeDurationMaxMs = 3_600_000;

    /// <summary>Most sites that one plan names, counted before what occurs twice is dropped.</summary>
    public const int PlanSiteCountMax = 4096;

    /// <summary>How many responses show that a site is faster than another.</summary>
    public const int FastestSampleCountMin = 3;

    /// <summary>Largest profile document.</summary>
    public const int ProfileSizeMax = 1024 * 1024;

    /// <summary>Most replicants that are known to rely on one resource.</summary>
    public const int ReliantsMax = 256;

    /// <summary>Largest text that is kept of a mirrored resource, for when its site is down.</summary>
    public const int MirrorTextSizeMax = 64 * 1024;

    /// <summary>Most sites in a mesh.</summary>
    public const int SiteCountMax = 1024;

    /// <summary>Longest name of a site.</summary>
    public const int SiteNameLengthMax = 63;

    /// <summary>Longest name of a service.</summary>
    public const int ServiceNameLengthMax = 63;

    /// <summary>Bytes of one kept body (one that may have to be sent again) held in memory before it goes to disk.</summary>
    public const int BodyMemorySizeMax = 256 * 1024;

    /// <summary>The smallest body that is compressed.</summary>
    public const int CompressedBodySizeMin = 512;

    /// <summary>The most bytes that one compressed block inflates to. Part of the format.</summary>
    public const int CompressedBlockSizeMax = 64 * 1024;

    /// <summary>Largest file of a service credential, and longest token, in bytes.</summary>
    public const int CredentialSizeMax = 16 * 1024;

    /// <summary>A token of the site's own is replaced so long before it expires: a request takes its time, and clocks differ.</summary>
    public const int TokenRenewBeforeMs = 60_000;

    /// <summary>Most bytes of a user's name and groups together. Go's servers take 1 MiB of headers.</summary>
    public const int UserSizeMax = 256 * 1024;

    /// <summary>The same for a replicated change: an entry may name two users, and has a body too.</summary>
    public const int RecordedUserSizeMax = 128 * 1024;

    /// <summary>Longest uid of a user, in characters.</summary>
    public const int UserUidLengthMax = 512;

    /// <summary>Most values beyond name, groups and uid that are asserted of one user.</summary>
    public const int UserExtraCountMax = 64;

    /// <summary>Longest that all of them are together with their names, in characters: they travel in one frame with the groups.</summary>
    public const int UserExtraSizeMax = 8 * 1024;

    /// <summary>Buffer in which a connection waits for a head.</summary>
    public const int SmallBufferSize = 4 * 1024;

    /// <summary>Buffer of a connection whose reads fill it.</summary>
    public const int LargeBufferSize = 64 * 1024;

    /// <summary>Bytes that pass so at a time.</summary>
    public const int PassedSizeMax = 512 * 1024;

    /// <summary>Largest head and piece of a body that are joined into one send by copying.</summary>
    public const int JoinedSendSizeMax = 16 * 1024;

    /// <summary>Most requests under way at one listener; past it 503.</summary>
    public const int ListenerRequestsMax = 8_192;

    /// <summary>How long a connection may wait for the first byte of its next request.</summary>
    public const int IdleTimeMaxMs = 120_000;

    /// <summary>How long a head may take from its first byte to its last.</summary>
    public const int HeadTimeMaxMs = 15_000;

    /// <summary>How long a client may keep the agent waiting for the next piece of a body.</summary>
    public const int BodyStallTimeMaxMs = 60_000;

    /// <summary>
    /// Fewest bytes a second of a client's body, over the time for which the agent has to wait for it: each byte gives back its
    /// share of <see cref="BodyStallTimeMaxMs"/>, which is spent by waiting, so that a body that drips ends although no piece of it is
    /// late.
    /// </summary>
    public const int BodyRateMin = 240;

    /// <summary>How long a client may keep the agent waiting to take the next piece of an answer.</summary>
    public const int WriteStallTimeMaxMs = 60_000;

    /// <summary>How long a service may take from the request's last byte to the head of its response.</summary>
    public const int ResponseTimeMaxMs = 600_000;

    /// <summary>How long a tunnel (after an upgrade) may carry nothing.</summary>
    public const int TunnelIdleTimeMaxMs = 4 * 3_600_000;

    /// <summary>How long what a client still sends is awaited after a refusal.</summary>
    public const int LingerStallTimeMaxMs = 2_000;

    /// <summary>How long a connection to a service instance may take to be made, TLS included.</summary>
    public const int ConnectTimeMaxMs = 5_000;

    /// <summary>How long a connection to a service instance is kept unused; below what common servers keep theirs.</summary>
    public const int PoolIdleTimeMaxMs = 30_000;

    /// <summary>How often deadlines are looked at: none passes early, and none more than two of these late.</summary>
    public const int DeadlineSweepMs = 250;

    /// <summary>How long a request of the agent's own to a service may take.</summary>
    public const int OwnCallTimeMaxMs = 10_000;

    /// <summary>Largest body of an answer that the agent keeps for itself (token reviews, versions).</summary>
    public const int OwnCallAnswerSizeMax = 1024 * 1024;

    // ---- links between sites ----

    /// <summary>How often each link carries a heartbeat in each direction.</summary>
    public const int HeartbeatMs = 1_000;

    /// <summary>Most heartbeats that a site sends a second on links that nothing needs: with more links they are rarer.</summary>
    public const int HeartbeatsAtRestMax = 8;

    /// <summary>The longest <c>CHEOPS_HEARTBEAT</c>.</summary>
    public const int HeartbeatSettingMaxMs = 300_000;

    /// <summary>Least heartbeats within <c>CHEOPS_TAKE_OVER_AFTER</c>, which counts from when a site is missed.</summary>
    public const int HeartbeatsPerTakeOverMin = 10;

    /// <summary>How often sites compare without a cause, where a link is metered or digests tell of no change.</summary>
    public const int RestTalkMs = 3_600_000;

    /// <summary>By how many times the rest of it the silence may be longer: TCP's time-out for a lost packet, and its way.</summary>
    public const int LinkSilenceRoundTrips = 4;

    /// <summary>Heartbeats that may be missing, in either direction, before a site is down.</summary>
    public const int HeartbeatsMissedMax = 3;

    /// <summary>Largest payload of one frame: with its header below the <c>max_payload</c> of nats-server.</summary>
    public const int FramePayloadSizeMax = 128 * 1024;

    /// <summary>The same for a frame that opens a stream, which names the user. JSON makes at most three bytes of one.</summary>
    public const int OpenPayloadSizeMax = (3 * UserSizeMax) + (160 * 1024);

    /// <summary>Largest message, or burst of a stream's writes, that overtakes bodies.</summary>
    public const int SmallWriteSizeMax = 4 * 1024;

    /// <summary>
    /// Bytes of each direction of a stream that go over the control link: heads and small answers never wait behind bulk.
    /// </summary>
    public const int StreamControlSizeMax = 64 * 1024;

    /// <summary>Window of a stream before its reader has taken anything.</summary>
    public const int StreamWindowStartSize = 64 * 1024;

    /// <summary>Largest window of one stream.</summary>
    public const int StreamWindowSizeMax = 8 * 1024 * 1024;

    /// <summary>
    /// Bytes received from other sites that may wait to be read, over all streams; a stream that would go past it is reset.
    /// </summary>
    public const long LinkReceivedHeldMax = 96L * 1024 * 1024;

    /// <summary>How long a lane may go without an acknowledgement that it is owed before its frames count as lost, at least.</summary>
    public const int LaneSilenceMaxMs = 30_000;

    /// <summary>How often a link is judged.</summary>
    public const int LinkTickMs = HeartbeatMs / 4;

    /// <summary>Bytes in flight on a link before its speed is known: less than a second at 128 kbit/s.</summary>
    public const int LinkWindowStartSize = 12 * 1024;

    /// <summary>What a frame takes on the line beside its payload: its header, and those of NATS, TLS and TCP.</summary>
    public const int FrameCost = 192;

    /// <summary>Bytes a second that any line carries beside bodies without building a queue.</summary>
    public const int SmallTrafficRate = 8_000;

    /// <summary>Most services that a heartbeat names.</summary>
    public const int HeartbeatServicesMax = 256;

    /// <summary>Most characters of the sites that a request has passed, with their signatures: at least six of them.</summary>
    public const int ViaLengthMax = 1024;

    /// <summary>Characters of a user's name as it travels between sites, with the sites that it has passed and their signatures.</summary>
    public const int NamedUserLengthMax = 2048;

    /// <summary>Pause before nats-server is started again, at first.</summary>
    public const int NatsRestartPauseMinMs = 200;

    /// <summary>Seconds for which nats-server waits for a write, and on a slow line for the answer to a ping.</summary>
    public const int NatsPatienceS = 30;

    /// <summary>How long the local nats-server may keep a message from being taken.</summary>
    public const int LinkSendTimeMaxMs = 5_000;

    /// <summary>Longest value of a setting, in characters.</summary>
    public const int SettingLengthMax = 64 * 1024;

    /// <summary>Most entries of <c>CHEOPS_SERVICES</c>.</summary>
    public const int ServiceCountMax = 256;

    /// <summary>Largest file of environment variables.</summary>
    public const int EnvironmentFileSizeMax = 256 * 1024;

    /// <summary>Largest file of certificates or a key (all authorities of a system are about 250 KiB).</summary>
    public const int CertificateFileSizeMax = 2 * 1024 * 1024;

    /// <summary>Largest answer of an agent's API that a command reads.</summary>
    public const int ApiAnswerSizeMax = 16 * 1024 * 1024;

    /// <summary>Most bytes of a request's body to the agent's API. The largest has a fleet's overrides.</summary>
    public const int ApiBodySizeMax = 4 * 1024 * 1024;

    /// <summary>How long one command compares replicas. It reports that replicants are left after that.</summary>
    public const int CheckTimeMaxMs = 60_000;

    /// <summary>How long an agent works on one request of a command with <c>--wait</c>. The command then repeats it.</summary>
    public const int UnlimitedCommandTimeMaxMs = 7 * 86_400_000;

    /// <summary>How long one request waits for the result of a long command; less than <see cref="ApiTimeMaxMs"/>.</summary>
    public const int CommandFollowMaxMs = 2_000;

    /// <summary>How often a progress line is drawn, and how often a command looks whether what it waits for has come.</summary>
    public const int ProgressIntervalMs = 250;

    /// <summary>How long a command waits for an agent's API.</summary>
    public const int ApiTimeMaxMs = 5_000;

    // ---- operation log ----

    /// <summary>Size of a page of the operation log, as a power of two (512 KiB). A record never spans two pages.</summary>
    public const int LogPageSizeBits = 19;

    /// <summary>
    /// Bytes of room that the operation log keeps for what becomes of operations that are accepted already: with less, new ones are
    /// refused, as on a full disk.
    /// </summary>
    public const int LogReserveSize = 2 * 1024 * 1024;

    /// <summary>Largest OpenAPI document from which a profile is inferred (Kubernetes' has 5 MB).</summary>
    public const int OpenApiSizeMax = 32 * 1024 * 1024;

    // ---- groups (raft/) ------------------------------------------------------------------------------------------

    /// <summary>
    /// Bytes of one entry of a group's log, or of one piece of a snapshot; a record's payload must hold it with its framing.
    /// </summary>
    public const int GroupEntrySizeMax = 352 * 1024;

    /// <summary>Largest message between the hosts of two sites, before it is cut into frames: one largest entry and its framing.</summary>
    public const int GroupMessageSizeMax = GroupEntrySizeMax + 4 * 1024;

    /// <summary>The round trip from which a site is far: saving a round trip is then worth more messages and syncs.</summary>
    public const int FarRoundTripMs = 20;

    /// <summary>Appends, or reports of executed operations, that are in flight to a far site at once.</summary>
    public const int GroupPipelineMax = 32;

    /// <summary>Bytes in flight to a follower, behind which no further append leaves.</summary>
    public const int GroupPipelineSizeMax = 16 * 1024;

    /// <summary>The most by which slow links lengthen a wait for a group, and so a command.</summary>
    public const int LinkAllowanceMaxMs = 120_000;

    /// <summary>
    /// How long one site tries to remove another from its groups, in milliseconds; what is not decided by then is told as not done.
    /// </summary>
    public const int SiteRemovalTimeMaxMs = 20_000;

    /// <summary>How long a write waits for its group to leave out a site that is not allowed any more, in milliseconds.</summary>
    public const int NarrowingWaitMaxMs = 8_000;

    /// <summary>Replicants that the log names when their sites stop allowing each other to write.</summary>
    public const int NarrowedNamesMax = 20;

    /// <summary>Times that sites were removed from a group and came back, which a replay of its log can tell apart.</summary>
    public const int AbsencesKept = 1024;

    /// <summary>
    /// How long the command waits until a site, and the others that it asks, have told what became of it, in milliseconds.
    /// </summary>
    public const int SiteRemovalAnswerTimeMaxMs = 10 * SiteRemovalTimeMaxMs;

    // ---- the replicant table and contents (store/) -----------------------------------------------------------------

    /// <summary>Bytes of a key of the replicant table.</summary>
    public const int TableKeySizeMax = 4 * 1024;

    /// <summary>Bytes of a value of the replicant table.</summary>
    public const int TableValueSizeMax = 384 * 1024;

    /// <summary>Bytes of the mark of a checkpoint.</summary>
    public const int TableMarkSizeMax = 1024 * 1024;

    /// <summary>Largest body that is kept durably.</summary>
    public const long ContentSizeMax = 16L * 1024 * 1024 * 1024;

    // ---- translation of ids (agent/Translation) ----------------------------------------------------------------------

    /// <summary>Longest name, string or number of a JSON text that is looked at; longer ones pass as they are.</summary>
    public const int JsonTokenSizeMax = 8 * 1024;

    /// <summary>Deepest nesting of a JSON text that is read; what is deeper passes as it is.</summary>
    public const int JsonDepthMax = 1024;

    /// <summary>Bytes of an object that may name owners: Kubernetes takes no larger request.</summary>
    public const int OwnedObjectSizeMax = 3 * 1024 * 1024;

    /// <summary>Bytes from the start of a binary body, such as Kubernetes' protobuf, that are searched for the resource's id.</summary>
    public const int BodyHeadSizeMax = 64 * 1024;

    // ---- lists of several sites (agent/Spread) ------------------------------------------------------------------------

    /// <summary>Largest element of a list that is joined with others; one of each site is held.</summary>
    public const int ListElementSizeMax = 8 * 1024 * 1024;

    /// <summary>What is held of the parts of one joined list while their sites wait for their turn.</summary>
    public const int ListAheadSizeMax = 4 * 1024 * 1024;

    /// <summary>Most ids of elements that are remembered while one joined page is made.</summary>
    public const int ListIdsKeptMax = 32_768;

    /// <summary>What an answer may have beside the elements of its list.</summary>
    public const int ListFrameSizeMax = 256 * 1024;

    /// <summary>Largest continuation, before it is encoded: a target with it still fits (<see cref="TargetSizeMax"/>).</summary>
    public const int ListContinuationSizeMax = 12 * 1024;

    /// <summary>How long the next piece of a site's list is awaited once it is that site's turn.</summary>
    public const int ListPieceTimeMaxMs = 60_000;

    /// <summary>Sites for which one version can stand: a target with it still fits (<see cref="TargetSizeMax"/>).</summary>
    public const int JointVersionSitesMax = 256;

    /// <summary>
    /// Shortest pause before a site that does not answer is asked again for what changes there; each pause is twice as long as the one
    /// before.
    /// </summary>
    public const int WatchPauseMinMs = 500;

    /// <summary>Longest such pause, and how often a watch looks whether its sites are still those of its scope.</summary>
    public const int WatchPauseMaxMs = 5_000;

    // ---- replication (agent/Replication) -------------------------------------------------------------------------------

    /// <summary>Sites of one group, its witness among them.</summary>
    public const int GroupSitesMax = 64;

    /// <summary>Sites of a group of <c>&amp;~</c> that is read. 0.2.0 has begun groups of as many sites as a scope could name.</summary>
    public const int GroupSitesReadMax = PlanSiteCountMax;

    /// <summary>Largest weight of a site in a division: computing the shares takes as many steps as all weights together.</summary>
    public const int ShareWeightMax = 100;

    /// <summary>Largest number that is divided between sites.</summary>
    public const int DividedTotalMax = int.MaxValue;

    /// <summary>Largest text that says how numbers are divided between sites, in bytes.</summary>
    public const int SharesSizeMax = 4 * GroupSitesMax * (SiteNameLengthMax + 8) + 2048;

    /// <summary>Largest answer of a site that is added to another's, in bytes.</summary>
    public const int SummedAnswerSizeMax = 4 * 1024 * 1024;

    /// <summary>Most replicants that one list or watch is known to hold unfinished, and most lists of which that is kept.</summary>
    public const int HeldAggregatesMax = 1_024;

    /// <summary>Bytes of a resource's id.</summary>
    public const int LocalIdSizeMax = 1024;

    /// <summary>Most paths that are read for a new resource after the guessed one has failed.</summary>
    public const int PathCandidatesMax = 6;

    /// <summary>
    /// By how many milliseconds a resource may seem older than the create that has made it: the clocks of sites and services differ.
    /// </summary>
    public const int CreationSlackMs = 10_000;

    /// <summary>Most pages of a list that are read to find a resource by its natural key.</summary>
    public const int LookupPagesMax = 1_000;

    /// <summary>Largest identity, which distinguishes a replica from another resource of its name.</summary>
    public const int IdentitySizeMax = 512;

    /// <summary>Largest excerpt that a group records of the response with which a service has refused an operation.</summary>
    public const int ResponseExcerptSizeMax = 1024;

    /// <summary>Largest response of a service to an operation that is held in memory. Of a larger one, an outline is.</summary>
    public const int OperationResponseSizeMax = 4 * 1024 * 1024;

    /// <summary>How long a client waits for the outcome of its operation before it gets 504.</summary>
    public const int OperationWaitMaxMs = 50_000;

    /// <summary>Most resources that one replicated change may name by numbers that a site has counted up. Each site reads each.</summary>
    public const int NumberedReferencesMax = 256;

    /// <summary>Most needed resources that are looked up, or brought along, for one resource.</summary>
    public const int NeedsMax = 128;

    /// <summary>Most characters of an id that is looked up as a needed resource's.</summary>
    public const int NeededIdLengthMax = 255;

    /// <summary>Longest pause between two looks for a resource for want of which a change has failed.</summary>
    public const int NeedPauseMaxMs = 15_000;

    /// <summary>How long a site may take for a preflight or a dry run.</summary>
    public const int PreflightTimeMaxMs = 1_000;

    /// <summary>Most replicants of one group that are queued for a repair in the background.</summary>
    public const int RepairsMax = 100;

    /// <summary>Pause between two samples for drift. A sample compares the replicants that changed last.</summary>
    public const int SamplePauseMs = 60_000;

    /// <summary>Largest representation that is copied or compared with another site's.</summary>
    public const int ComparedSizeMax = 32 * 1024 * 1024;

    /// <summary>
    /// How long a site may take to compare for an operator's command, to compare what is larger than an entry, or to look up a need that
    /// is required or to be copied.
    /// </summary>
    public const int SlowProbeTimeMaxMs = 20_000;

    /// <summary>Most replicants of which a site's replica differs on purpose.</summary>
    public const int DifferingReplicantsMax = 10_000;

    /// <summary>Most own fields of a replica whose names other sites are told.</summary>
    public const int DifferenceNamesMax = 32;

    /// <summary>Most replicants whose last changes, or last probes, a site remembers.</summary>
    public const int RecentChangesMax = 4096;

    /// <summary>How long, after the decision, a client's response waits for the other sites that are up.</summary>
    public const int ReplicaWaitMaxMs = 500;

    /// <summary>Most bytes of all warnings of one response.</summary>
    public const int WarningsSizeMax = 4 * 1024;

    /// <summary>How long a deciding site may be unreachable before another site decides.</summary>
    public const int DeciderSilentMaxMs = 5_000;

    /// <summary>How long a request waits after a start until it is known whether it names a replicant, in milliseconds.</summary>
    public const int RecoveryTimeMaxMs = 5_000;

    /// <summary>Bytes of a verbatim resource whose references are read: registries take no larger manifest.</summary>
    public const int VerbatimSizeMax = 4 * 1024 * 1024;

    /// <summary>Most resources that one verbatim resource refers to, directly or through others.</summary>
    public const int ReferencedContentsMax = 4_096;

    /// <summary>How long a response waits for uploads and verbatim resources to arrive at the other sites that are up.</summary>
    public const int ContentWaitMaxMs = 30_000;

    /// <summary>Most paths of deleted resources that are remembered.</summary>
    public const int DeletedPathsKeptMax = 1_024;

    /// <summary>Heartbeats between two scans for sites that were removed from the mesh and still count in groups here.</summary>
    public const int GoneSitesTicks = 5;

    /// <summary>Most pairs that one scan gives a witness, one after the other: their groups may all be asleep.</summary>
    public const int WitnessesAtOnceMax = 16;

    /// <summary>Shortest pause before a following site tries an operation again, in milliseconds; doubled each time.</summary>
    public const int FollowPauseMinMs = 100;

    /// <summary>
    /// How long a following site's service may say "not allowed" or "not there" before that counts as a refusal, in milliseconds.
    /// </summary>
    public const int FollowRefusedMs = 30_000;

    /// <summary>The age beyond which a following site takes an operation for a part of a backlog, in milliseconds.</summary>
    public const int FollowFreshMs = 5_000;

    /// <summary>Most runs for which one operation waits at the other sites.</summary>
    public const int RunsAwaitedMax = 32;

    /// <summary>Most unfinished runs that are read before one write, or in one heartbeat.</summary>
    public const int RunsReadMax = 8;

    /// <summary>Longest pause between two reads of a run for which an operation waits, in milliseconds.</summary>
    public const int RunPauseMaxMs = 1_000;

    /// <summary>Longest pause before a following site tries an operation again, in milliseconds.</summary>
    public const int FollowPauseMaxMs = 15_000;

    /// <summary>
    /// Most earlier operations that are read to find the cause of a refusal, or one that must come first. With more, one of them is
    /// assumed to be it.
    /// </summary>
    public const int EarlierReadMax = 256;

    /// <summary>How long a client's deletion waits for earlier changes at the deciding site before it is refused, in ms.</summary>
    public const int DeletionWaitMaxMs = 10_000;

    /// <summary>Most earlier operations whose paths are compared with that of an operation before it is executed.</summary>
    public const int NestedEarlierMax = 4096;

    /// <summary>
    /// Permits at one service of a site: so many for operations that the site decides, and so many for those that it follows.
    /// </summary>
    public const int OperationsInFlightMax = 128;

    /// <summary>
    /// How long an operation that this site decides waits for a permit. After that it is not executed, and its client learns so while it
    /// still waits.
    /// </summary>
    public const int PermitWaitMaxMs = 30_000;

    /// <summary>Most results that one entry reports.</summary>
    public const int AppliedManyMax = 256;

    /// <summary>Operations of one group that are not finished at all sites; past it new ones are refused as busy.</summary>
    public const int OperationsPendingMax = 100_000;

    /// <summary>Finished operations of one group that the API still shows.</summary>
    public const int OperationsFinishedKept = 1_000;

    /// <summary>Requests that make a replica at a site that is added: its create, and what is below it.</summary>
    public const int MoveCopiesMax = 4;

    /// <summary>Comings and goings of a replicant that a group remembers.</summary>
    public const int MoveMarksKept = 8;

    /// <summary>Sites that a replicant has left last, of which it is known where they had it.</summary>
    public const int FormerSitesMax = 16;

    /// <summary>Largest request or response of a call between agents about a move.</summary>
    public const int MoveCallSizeMax = 64 * 1024;

    /// <summary>How long a site may take to respond to a call about a move.</summary>
    public const int MoveCallTimeMaxMs = 10_000;

    /// <summary>How long a site accepts no changes for a handover that it may still call off, in milliseconds.</summary>
    public const int HandoverTimeMaxMs = 40_000;

    // ---- membership ----------------------------------------------------------------------------------------------------

    /// <summary>Bytes of what a site tells of itself, of a key and of a certificate among them.</summary>
    public const int SiteEntrySizeMax = 8 * 1024;

    /// <summary>Most addresses of one site.</summary>
    public const int SiteAddressesMax = 8;

    /// <summary>So many invited sites, the first ones, are all linked with each other; later ones are linked with some.</summary>
    public const int SitesAllLinkedMax = 32;

    /// <summary>Most invited sites in a mesh.</summary>
    public const int MembersMax = 4096;

    /// <summary>Most signed invitations and removals that a site passes on.</summary>
    public const int DeedsMax = 65_536;

    /// <summary>Most invitations and removals of a key that its end lists as still valid.</summary>
    public const int DeedsListedMax = MembersMax;

    /// <summary>Most admins that a site names in its entry, and most sites there whose invitation it does not honour.</summary>
    public const int DisagreementsToldMax = 64;

    /// <summary>
    /// Bytes of what is told of sites in one message, beyond one entry: all that a newcomer is told at once fits into one message of
    /// nats-server.
    /// </summary>
    public const int ToldSizeMax = 256 * 1024;

    /// <summary>How long news are gathered before more are told.</summary>
    public const int NewsPauseMs = 250;

    /// <summary>Most keys of removed sites that are remembered.</summary>
    public const int SitesRemovedMax = 65_536;

    /// <summary>Most removed sites that still hear that they are, the last ones: each takes a connection.</summary>
    public const int RemovedToldMax = 16;

    /// <summary>Most invitations that a site remembers; past it the oldest that is over is forgotten.</summary>
    public const int InvitationsMax = 256;

    /// <summary>Longest line of an invitation.</summary>
    public const int JoinLineLengthMax = 16 * 1024;

    /// <summary>For how long the line of an invitation that is over still says why.</summary>
    public const int InvitationToldMs = 7 * 24 * 3_600_000;

    /// <summary>How many days a certificate between sites is good; half-way through it is renewed.</summary>
    public const int SiteCertificateDays = 90;

    /// <summary>How wrong the clock of a site that joins may be, in milliseconds: by more, certificates would not hold.</summary>
    public const int ClockWrongMaxMs = 6 * 3_600_000;

    /// <summary>How long an address of the site that invites may take to answer a newcomer.</summary>
    public const int JoinConnectTimeMaxMs = 4_000;

    /// <summary>How long a newcomer waits for each answer.</summary>
    public const int JoinAnswerTimeMaxMs = 15_000;

    /// <summary>How long one try to join may take while it gets on: the welcome of a large mesh needs a minute at 128 kbit/s.</summary>
    public const int JoinTalkTimeMaxMs = 120_000;

    /// <summary>How long <c>ping</c> waits for one step on a fast line.</summary>
    public const int PingStepTimeMaxMs = 4_000;

    /// <summary>Largest body by which a rate is measured. Each is twice the one before.</summary>
    public const int PingBodySizeMax = 512 * 1024;

    /// <summary>The pause between a newcomer's tries of the addresses in its invitation.</summary>
    public const int JoinRoundPauseMs = 300;

    /// <summary>How long a site waits for another's answer about members.</summary>
    public const int MemberAnswerTimeMaxMs = 3_000;

    /// <summary>Bytes of what sites tell each other about members.</summary>
    public const int CatalogSizeMax = 8 * 1024 * 1024;

    /// <summary>How often a site looks whether there is something to do for its links with invited sites.</summary>
    public const int MemberTickMs = 1_000;

    /// <summary>How often a site looks at its own addresses, and at what has an age.</summary>
    public const int MemberLookMs = 5_000;

    /// <summary>How long a command waits until the sites of the mesh are up.</summary>
    public const int JoinLinkTimeMaxMs = 15_000;

    /// <summary>How long <c>join</c> and <c>leave</c> wait for the agent.</summary>
    public const int JoinTimeMaxMs = 60_000;

    /// <summary>How long a renewal of a site's keys waits for those of other sites.</summary>
    public const int RenewalWaitMaxMs = 180_000;

    // ---- links through other sites -------------------------------------------------------------------------------------

    /// <summary>
    /// How long a site is not reached before a way through another one is looked for; then between two tries, twice as long each time.
    /// </summary>
    public const int RelayPauseMinMs = 2 * HeartbeatMs;

    /// <summary>Longest pause between two tries.</summary>
    public const int RelayPauseMaxMs = 32_000;

    /// <summary>How long it may take on fast lines until both ends of a link have proven who they are.</summary>
    public const int RelayAnswerTimeMaxMs = 5_000;

    /// <summary>Round trips that are allowed for making a link or a lane: connection, certificates, TLS, greetings.</summary>
    public const int LinkSetupRoundTrips = 10;

    /// <summary>How many sites are asked in one try.</summary>
    public const int RelaysAskedMax = 3;

    /// <summary>Most links between others that may go through a site: what their streams may hold leaves room for its own.</summary>
    public const int RelayLinksMax = 256;

    // ---- merging (&~) ----

    /// <summary>Bytes of one transfer between two sites: all records of a group that the other lacks.</summary>
    public const int MergeMessageSizeMax = 512 * 1024 * 1024;

    /// <summary>Bytes of one call of such a transfer.</summary>
    public const int MergePartSize = 1024 * 1024;

    /// <summary>Replaced changes of a replicant that are kept for sites that lag.</summary>
    public const int MergeReplacedKept = 16;

    /// <summary>Fields of a replicant that sites compare after actions.</summary>
    public const int MergeTouchedMax = 256;

    /// <summary>How often a site reasserts its values between two changes of users.</summary>
    public const int MergeReassertionsMax = 2;

    /// <summary>Operations of each site that a replicant's backlog names.</summary>
    public const int MergeBacklogMax = 8;
}

namespace Cheops.Proto;

/// <summary>
/// Every bound that a request, a frame, a scope or a queue meets, in one place. Sizes are in bytes, times in
/// milliseconds. How the bounds relate to one another is asserted by the unit test <c>BoundsTests</c>.
/// It is long because it is a table: whoever changes a bound sees the others beside it.
/// </summary>
public static class Bounds
{
    /// <summary>Largest head of a request or response: start line and all fields, with the blank line.</summary>
    public const int HeadSizeMax = 64 * 1024;

    /// <summary>Most field lines in one head, and most trailer fields of one message.</summary>
    public const int FieldCountMax = 200;

    /// <summary>Room for the fields that are added to a head, at first.</summary>
    public const int AddedFieldsUsualSize = 256;

    /// <summary>Longest request target.</summary>
    public const int TargetSizeMax = 32 * 1024;

    /// <summary>Most bytes of chunk extensions in one chunk head.</summary>
    public const int ChunkExtensionSizeMax = 256;

    /// <summary>Most bytes of the whole trailer section of one message.</summary>
    public const int TrailerSizeMax = 8 * 1024;

    /// <summary>Longest scope, as text after percent-decoding.</summary>
    public const int ScopeLengthMax = 4096;

    /// <summary>Deepest nesting of parentheses in a scope.</summary>
    public const int ScopeDepthMax = 32;

    /// <summary>Longest round-trip time that <c>around</c> takes, in milliseconds.</summary>
    public const long ScopeDurationMaxMs = 3_600_000;

    /// <summary>Longest scope text whose tree is remembered for the next request.</summary>
    public const int ScopeCachedLengthMax = 512;

    /// <summary>Most scope trees remembered.</summary>
    public const int ScopeCacheCountMax = 4096;

    /// <summary>Most sites that one plan names, counted before what occurs twice is dropped.</summary>
    public const int PlanSiteCountMax = 4096;

    /// <summary>How many of a site's last responses <c>fastest</c> goes by.</summary>
    public const int FastestSampleCountMax = 7;

    /// <summary>How many responses show that a site is faster than another.</summary>
    public const int FastestSampleCountMin = 3;

    /// <summary>The least difference that changes the order of <c>fastest</c>.</summary>
    public const int FastestMarginMs = 5;

    /// <summary>What each recent failure adds to a site's time.</summary>
    public const int FastestFailureMs = 5_000;

    /// <summary>The shortest wait without a response that counts against a site; also the guess for one at an unknown distance.</summary>
    public const int FastestStallMinMs = 1_000;

    /// <summary>After how long without a request a site's times are forgotten.</summary>
    public const int FastestMemoryMs = 600_000;

    /// <summary>Of so many reads with <c>fastest</c>, one also measures a site further back.</summary>
    public const int FastestReadsPerProbe = 20;

    /// <summary>The same for a site that was last measured <see cref="FastestProbeAgeMs"/> ago.</summary>
    public const int FastestReadsPerRareProbe = 5;

    /// <summary>From which age on a site's time is renewed after fewer reads.</summary>
    public const int FastestProbeAgeMs = 10_000;

    /// <summary>How long a probe waits for its response.</summary>
    public const int FastestProbeTimeMaxMs = 30_000;

    /// <summary>How many of the first places of <c>fastest</c> are given by speed.</summary>
    public const int FastestPlaceCountMax = 16;

    /// <summary>How many orders of <c>fastest</c> are kept.</summary>
    public const int FastestOrderCountMax = 128;

    /// <summary>Of how many lists it is kept at which site they began.</summary>
    public const int FastestListCountMax = 8192;

    /// <summary>How long an unused order, or the site of a list, is kept. Longer than Kubernetes lets a watch last.</summary>
    public const int FastestOrderLifeMs = 7_200_000;

    /// <summary>Most locations that the <c>Cheops-Plan</c> header tells of one by one.</summary>
    public const int PlanTrailCountMax = 32;

    /// <summary>Largest profile document.</summary>
    public const int ProfileSizeMax = 1024 * 1024;

    /// <summary>Most mistakes of one profile that are told.</summary>
    public const int ProfileMistakeCountMax = 100;

    /// <summary>Most workflows that are remembered; past it the oldest finished one is forgotten early.</summary>
    public const int WorkflowCountMax = 65_536;

    /// <summary>How long a workflow is remembered after its answer, unless its service's profile says otherwise.</summary>
    public const int WorkflowKeepMs = 60_000;

    /// <summary>Longest time a profile may have a workflow remembered after its answer.</summary>
    public const int WorkflowKeepMaxMs = 24 * 3_600_000;

    /// <summary>Most workflows that are known to have been forgotten, so that a late sub-request of one is told from others.</summary>
    public const int WorkflowGoneCountMax = 32_768;

    /// <summary>How long, after the last one was forgotten, it is known which workflows were.</summary>
    public const int WorkflowGoneKeepMs = 4 * 3_600_000;

    /// <summary>How often workflows that have expired are looked for.</summary>
    public const int WorkflowSweepMs = 10_000;

    /// <summary>Most ids besides its own by which one workflow is known.</summary>
    public const int WorkflowAliasCountMax = 8;

    /// <summary>Longest id, chosen by clients or services, by which a workflow is known.</summary>
    public const int WorkflowAliasLengthMax = 128;

    /// <summary>Most things of this site that are known to have been made with something of another one; the oldest are forgotten first.</summary>
    public const int LoanCountMax = 10_000;

    /// <summary>Most things of other sites that are remembered with one of this site.</summary>
    public const int LoansOfOneMax = 16;

    /// <summary>Most borrowers that a lending site is told of; the newest count.</summary>
    public const int LoansToldMax = 2_048;

    /// <summary>Bytes of what a lending site is told.</summary>
    public const int LoansToldSizeMax = 1024 * 1024;

    /// <summary>Most replicants that are known to rely on one resource.</summary>
    public const int ReliantsMax = 256;

    /// <summary>Most resources that the warnings of one deletion name.</summary>
    public const int ReliantsNamedMax = 4;

    /// <summary>How long a deletion waits for the read that shows whether its user may learn of a resource that relies on it.</summary>
    public const int ReliantReadTimeMaxMs = 3_000;

    /// <summary>Most resources that a site knows though they live at one site alone: its own and those of others.</summary>
    public const int KnownThingsMax = 4096;

    /// <summary>Most admissions and refusals of users by the sites of such resources that are remembered.</summary>
    public const int KnownVerdictsMax = 16_384;

    /// <summary>Largest text that is kept of one of them, for when its site is away.</summary>
    public const int KnownTextSizeMax = 64 * 1024;

    /// <summary>Most bytes that a site tells another of them at once: the states of all, or one.</summary>
    public const int KnownStatesSizeMax = 256 * 1024;

    /// <summary>How long a site has to take in what it is told of them, in milliseconds.</summary>
    public const int KnownTellTimeMaxMs = 2_000;

    /// <summary>How long until a site is told again that did not take it.</summary>
    public const int KnownRetryMs = 30_000;

    /// <summary>How often a site is told again what it should know.</summary>
    public const int KnownTellAgainMs = 300_000;

    /// <summary>How long one is known that was deleted, and that nobody has asked for since.</summary>
    public const int KnownEndingKeepMs = 3_600_000;

    /// <summary>How long one that is only read is not looked at again for others.</summary>
    public const int KnownLookAgainMs = 5_000;

    /// <summary>How many of them are looked at when something is deleted with what is in it, or a collection.</summary>
    public const int KnownLooksMax = 64;

    /// <summary>Most sites in a mesh.</summary>
    public const int SiteCountMax = 1024;

    /// <summary>Longest name of a site.</summary>
    public const int SiteNameLengthMax = 63;

    /// <summary>Longest name of a service.</summary>
    public const int ServiceNameLengthMax = 63;

    /// <summary>Bytes of one kept body (one that may have to be sent again) held in memory before it goes to disk.</summary>
    public const int BodyMemorySizeMax = 256 * 1024;

    /// <summary>The memory that all parsed documents of an agent may take at once, by their estimated costs.</summary>
    public const long DocumentBudgetSize = 64 * 1024 * 1024;

    /// <summary>What each byte of a document's text costs in copies and strings.</summary>
    public const int DocumentCostPerByte = 6;

    /// <summary>What each of its values costs in nodes and fields.</summary>
    public const int DocumentCostPerValue = 256;

    /// <summary>The cost up to which a document is not counted.</summary>
    public const int DocumentCostFree = 512 * 1024;

    /// <summary>How long the holders of that budget may stand still, before one waiting document exceeds it.</summary>
    public const int DocumentStallMs = 5_000;

    /// <summary>The same while a holder computes.</summary>
    public const int DocumentComputingMaxMs = 60_000;

    /// <summary>The characters in the paths of all fields of a mergeable document. Each path repeats the names above it.</summary>
    public const long FieldPathsLengthMax = 64 * 1024 * 1024;

    /// <summary>Largest body that is kept.</summary>
    public const long BodySpillSizeMax = 16L * 1024 * 1024 * 1024;

    /// <summary>The least round-trip time of a link whose bodies are compressed. A nearer site is reached faster without.</summary>
    public const int CompressionRoundTripMinMs = 3;

    /// <summary>The smallest body that is compressed.</summary>
    public const int CompressedBodySizeMin = 512;

    /// <summary>The smallest piece of a body that is compressed.</summary>
    public const int CompressedBlockSizeMin = 64;

    /// <summary>The most bytes that one compressed block inflates to. Part of the format.</summary>
    public const int CompressedBlockSizeMax = 64 * 1024;

    /// <summary>Bytes of a body's earlier blocks that a compressed block may refer to. Part of the format.</summary>
    public const int CompressionHistorySize = 16 * 1024;

    /// <summary>Bytes of a body after which it is judged whether compressing pays.</summary>
    public const int CompressionTrialSize = 8 * 1024;

    /// <summary>From this size on a body gets a quicker level, and must shrink by half instead of an eighth.</summary>
    public const int CompressedDownloadSizeMin = 1024 * 1024;

    /// <summary>The most bytes that stay plain before a body that does not shrink is tried again.</summary>
    public const int IncompressibleSizeMax = 8 * 1024 * 1024;

    /// <summary>A link compresses for at most one part in so many of the time.</summary>
    public const int CompressionTimeShare = 5;

    /// <summary>For how long a link may compress beyond its share, after a pause.</summary>
    public const int CompressionBurstMs = 250;

    /// <summary>Bytes of a body that stay plain when its link's time for compressing is spent.</summary>
    public const int CompressionPauseSize = 256 * 1024;

    /// <summary>Disk that all kept bodies together may take.</summary>
    public const long BodySpillTotalMax = 32L * 1024 * 1024 * 1024;

    /// <summary>How long the user of a bearer token is cached (the default of kube-apiserver's own webhook cache).</summary>
    public const int TokenUserTtlMs = 10_000;

    /// <summary>Most bearer tokens whose users are cached.</summary>
    public const int TokenUserCountMax = 4096;

    /// <summary>Largest file of a service credential, and longest token, in bytes.</summary>
    public const int CredentialSizeMax = 16 * 1024;

    /// <summary>A token of the site's own is replaced so long before it expires: a request takes its time, and clocks differ.</summary>
    public const int TokenRenewBeforeMs = 60_000;

    /// <summary>How long OpenStack's identity service remembers by default that a token was withdrawn, after it has expired, in seconds.</summary>
    public const int ExpirationBufferS = 1800;

    /// <summary>The longest that a site may say it remembers that, in seconds: two days, as long as expired tokens are taken at all.</summary>
    public const int ExpirationBufferMaxS = 172_800;

    /// <summary>After no token could be obtained, none is asked for so long: identity services lock out who fails often.</summary>
    public const int CredentialPauseMs = 10_000;

    /// <summary>Most bytes of a user's name and groups together. Go's servers take 1 MiB of headers.</summary>
    public const int UserSizeMax = 256 * 1024;

    /// <summary>The same for a replicated change: an entry may name two users, and has a body too.</summary>
    public const int RecordedUserSizeMax = 128 * 1024;

    /// <summary>Longest uid of a user, in characters.</summary>
    public const int UserUidLengthMax = 512;

    /// <summary>Longest name of a user or group that released agents carry.</summary>
    public const int PlainNameLengthMax = 512;

    /// <summary>Most groups of one user that released agents carry.</summary>
    public const int PlainGroupCountMax = 128;

    /// <summary>Most values beyond name, groups and uid that are asserted of one user.</summary>
    public const int UserExtraCountMax = 64;

    /// <summary>Longest that all of them are together with their names, in characters: they travel in one frame with the groups.</summary>
    public const int UserExtraSizeMax = 8 * 1024;

    /// <summary>Buffer in which a connection waits for a head.</summary>
    public const int SmallBufferSize = 4 * 1024;

    /// <summary>Buffer of a connection whose reads fill it.</summary>
    public const int LargeBufferSize = 64 * 1024;

    /// <summary>Most small buffers kept for use again.</summary>
    public const int SmallBufferCountMax = 256;

    /// <summary>Most large buffers kept for use again.</summary>
    public const int LargeBufferCountMax = 64;

    /// <summary>Small buffers that a thread keeps for itself.</summary>
    public const int ThreadSmallBufferCountMax = 16;

    /// <summary>Large buffers that a thread keeps for itself.</summary>
    public const int ThreadLargeBufferCountMax = 2;

    /// <summary>What each method on the way of a request keeps on a thread for the next requests, when many have waited at once.</summary>
    public const int ReusedMethodsMax = 1024;

    /// <summary>What must be left of a body so that it passes between two sockets without being read.</summary>
    public const int PassedSizeMin = 128 * 1024;

    /// <summary>Bytes that pass so at a time.</summary>
    public const int PassedSizeMax = 512 * 1024;

    /// <summary>Pipes of the system kept for that.</summary>
    public const int SystemPipeCountMax = 16;

    /// <summary>Largest head and piece of a body that are joined into one send by copying.</summary>
    public const int JoinedSendSizeMax = 16 * 1024;

    /// <summary>Most connections at one listener.</summary>
    public const int ListenerConnectionsMax = 16_384;

    /// <summary>Most requests under way at one listener; past it 503.</summary>
    public const int ListenerRequestsMax = 8_192;

    /// <summary>Most combinations of method, scheme and status that one metric tells apart; past it statuses are told by their class.</summary>
    public const int DurationSeriesMax = 256;

    /// <summary>Pending connections that the kernel keeps for a listener.</summary>
    public const int ListenBacklog = 1024;

    /// <summary>How long a connection may wait for the first byte of its next request.</summary>
    public const int IdleTimeMaxMs = 120_000;

    /// <summary>How long a head may take from its first byte to its last.</summary>
    public const int HeadTimeMaxMs = 15_000;

    /// <summary>How long a client may keep the agent waiting for the next piece of a body.</summary>
    public const int BodyStallTimeMaxMs = 60_000;

    /// <summary>How long after its receipt a stored body is read without a check of its hash.</summary>
    public const int BodyTrustedMs = 30_000;

    /// <summary>
    /// Fewest bytes a second of a client's body, over the time for which the agent has to wait for it: each byte gives back its
    /// share of <see cref="BodyStallTimeMaxMs"/>, which is spent by waiting, so that a body that drips ends although no piece of it is late.
    /// </summary>
    public const int BodyRateMin = 240;

    /// <summary>How long a client may keep the agent waiting to take the next piece of an answer.</summary>
    public const int WriteStallTimeMaxMs = 60_000;

    /// <summary>How long a service may take from the request's last byte to the head of its response.</summary>
    public const int ResponseTimeMaxMs = 600_000;

    /// <summary>How long a tunnel (after an upgrade) may carry nothing.</summary>
    public const int TunnelIdleTimeMaxMs = 4 * 3_600_000;

    /// <summary>How long what a client still sends is read and dropped after it was answered.</summary>
    public const int LingerTimeMaxMs = 30_000;

    /// <summary>How long what a client still sends is awaited after a refusal.</summary>
    public const int LingerStallTimeMaxMs = 2_000;

    /// <summary>How long a connection to a service instance may take to be made, TLS included.</summary>
    public const int ConnectTimeMaxMs = 5_000;

    /// <summary>How long a TLS handshake of a client may take.</summary>
    public const int HandshakeTimeMaxMs = 10_000;

    /// <summary>
    /// Connections to one service instance kept for use again. Answers come in bursts: nearly all connections
    /// can be free for a moment, and what is closed then has to be opened again at once.
    /// </summary>
    public const int PoolIdleCountMax = 2048;

    /// <summary>How long a connection to a service instance is kept unused; below what common servers keep theirs.</summary>
    public const int PoolIdleTimeMaxMs = 30_000;

    /// <summary>
    /// How long a connection to a service instance is used: a service whose name has moved is followed although it still answers
    /// where it was.
    /// </summary>
    public const int PoolLifeTimeMaxMs = 30_000;

    /// <summary>
    /// How long a connection may have been unused to carry a request that cannot be sent twice; below what any common server keeps
    /// one, also when it does not say so.
    /// </summary>
    public const int PoolFreshTimeMaxMs = 1_000;

    /// <summary>Clients at other sites that are known to have signed in connections here; past it the longest unused one is forgotten.</summary>
    public const int SignedInClientsMax = 4_096;

    /// <summary>How often deadlines are looked at: none passes early, and none more than two of these late.</summary>
    public const int DeadlineSweepMs = 250;

    /// <summary>How long requests under way may go on after SIGTERM.</summary>
    public const int DrainTimeMaxMs = 25_000;

    /// <summary>How long a request of the agent's own to a service may take.</summary>
    public const int OwnCallTimeMaxMs = 10_000;

    /// <summary>Largest body of an answer that the agent keeps for itself (token reviews, versions).</summary>
    public const int OwnCallAnswerSizeMax = 1024 * 1024;

    /// <summary>Most bytes that are read and dropped after a connection's last answer.</summary>
    public const long LingerSizeMax = 64L * 1024 * 1024;

    /// <summary>How long a listener waits before it tries again when the system has no connection to give.</summary>
    public const int AcceptPauseMs = 100;

    // ---- links between sites ----

    /// <summary>How often each link carries a heartbeat in each direction.</summary>
    public const int HeartbeatMs = 1_000;

    /// <summary>Most heartbeats that a site sends a second on links that nothing needs: with more links they are rarer.</summary>
    public const int HeartbeatsAtRestMax = 8;

    /// <summary>Longest time between two heartbeats that is believed.</summary>
    public const int HeartbeatRestMaxMs = 600_000;

    /// <summary>The longest <c>CHEOPS_HEARTBEAT</c>.</summary>
    public const int HeartbeatSettingMaxMs = 300_000;

    /// <summary>Least heartbeats within <c>CHEOPS_TAKE_OVER_AFTER</c>, which counts from when a site is missed.</summary>
    public const int HeartbeatsPerTakeOverMin = 10;

    /// <summary>How often sites compare without a cause, where a link is metered or digests tell of no change.</summary>
    public const int RestTalkMs = 3_600_000;

    /// <summary>Most heartbeats between two comparisons of groups that differ and stay as they are.</summary>
    public const int MeetingPauseMax = 256;

    /// <summary>The step of the time of day after which a member compares its clock with the others.</summary>
    public const int ClockJumpMinMs = 20_000;

    /// <summary>How often it does so anyway.</summary>
    public const int ClocksComparedMs = 86_400_000;

    /// <summary>Most heartbeats for which a site does not tell its round trips anew.</summary>
    public const int RoundTripsToldAgeMax = 120;

    /// <summary>The least change of a round trip that is told before that.</summary>
    public const int RoundTripNewsMinUs = 2_000;

    /// <summary>The longest round trip that a link's time-outs grow with.</summary>
    public const int LinkDelayMaxMs = 5_000;

    /// <summary>For how long a slow round trip counts for them, once there are newer ones.</summary>
    public const int LinkDelayKeptMs = 15_000;

    /// <summary>The round trip that three heartbeats of silence have room for.</summary>
    public const int LinkDelayFreeMs = 100;

    /// <summary>By how many times the rest of it the silence may be longer: TCP's time-out for a lost packet, and its way.</summary>
    public const int LinkSilenceRoundTrips = 4;

    /// <summary>Heartbeats that may be missing, in either direction, before a site is down.</summary>
    public const int HeartbeatsMissedMax = 3;

    /// <summary>Largest payload of one frame: with its header below the <c>max_payload</c> of nats-server.</summary>
    public const int FramePayloadSizeMax = 128 * 1024;

    /// <summary>The same for a frame that opens a stream, which names the user. JSON makes at most three bytes of one.</summary>
    public const int OpenPayloadSizeMax = (3 * UserSizeMax) + (160 * 1024);

    /// <summary>Largest piece of a stream in one frame.</summary>
    public const int StreamChunkSizeMax = 64 * 1024;

    /// <summary>The same on the slowest lines: an eighth of a second at 128 kbit/s.</summary>
    public const int StreamChunkSizeMin = 2 * 1024;

    /// <summary>Largest message, or burst of a stream's writes, that overtakes bodies.</summary>
    public const int SmallWriteSizeMax = 4 * 1024;

    /// <summary>Bytes of each direction of a stream that go over the control link: heads and small answers never wait behind bulk.</summary>
    public const int StreamControlSizeMax = 64 * 1024;

    /// <summary>Window of a stream before its reader has taken anything.</summary>
    public const int StreamWindowStartSize = 64 * 1024;

    /// <summary>Largest window of one stream.</summary>
    public const int StreamWindowSizeMax = 8 * 1024 * 1024;

    /// <summary>Most credit that an opening gives for its response, beyond the first window.</summary>
    public const int StreamAdvanceSizeMax = 1024 * 1024;

    /// <summary>What such credit may add up to at a site.</summary>
    public const long StreamAdvanceBudget = 12L * 1024 * 1024;

    /// <summary>The round trip from which openings give it.</summary>
    public const int StreamAdvanceFromMs = 5;

    /// <summary>What the windows of all streams of a site may add up to, beyond what each starts with.</summary>
    public const long StreamWindowBudget = 24L * 1024 * 1024;

    /// <summary>Bytes received from other sites that may wait to be read, over all streams; a stream that would go past it is reset.</summary>
    public const long LinkReceivedHeldMax = 96L * 1024 * 1024;

    /// <summary>Buffer into which small pieces of a stream are gathered, so that a stream of single bytes costs no more than its window.</summary>
    public const int StreamGatherSize = 4 * 1024;

    /// <summary>Bytes of a lane's frames that wait for the transport before streams and messages have to wait.</summary>
    public const int LaneBufferSize = 256 * 1024;

    /// <summary>Most such bytes; a peer that provokes more loses its streams.</summary>
    public const int LaneBufferSizeMax = 2 * 1024 * 1024;

    /// <summary>Most bytes of messages that wait for a link's window; further ones are refused.</summary>
    public const int LinkMessagesQueuedSizeMax = 16 * 1024 * 1024;

    /// <summary>Longest wait in a peer's queues that is believed.</summary>
    public const int LinkBacklogMaxMs = 300_000;

    /// <summary>Open streams from which a link gathers frames before it sends them.</summary>
    public const int LinkGatherStreamsMin = 4;

    /// <summary>How long a lane may go without an acknowledgement that it is owed before its frames count as lost, at least.</summary>
    public const int LaneSilenceMaxMs = 30_000;

    /// <summary>Heartbeats that are sent out of turn between two in turn, so that a link comes up at once.</summary>
    public const int HeartbeatAnswersMax = 4;

    /// <summary>How often a link is judged.</summary>
    public const int LinkTickMs = HeartbeatMs / 4;

    /// <summary>Most streams open on one link.</summary>
    public const int LinkStreamsMax = 4096;

    /// <summary>Bytes in flight on a link before its speed is known: less than a second at 128 kbit/s.</summary>
    public const int LinkWindowStartSize = 12 * 1024;

    /// <summary>What a frame takes on the line beside its payload: its header, and those of NATS, TLS and TCP.</summary>
    public const int FrameCost = 192;

    /// <summary>Smallest window of a link.</summary>
    public const int LinkWindowSizeMin = 2 * StreamChunkSizeMin;

    /// <summary>A window up to this size shrinks only for a queue of <see cref="LineQueueMaxMs"/>.</summary>
    public const int LinkWindowSmallSize = 2 * StreamChunkSizeMax;

    /// <summary>Largest window of a link.</summary>
    public const int LinkWindowSizeMax = 8 * 1024 * 1024;

    /// <summary>A link may fill the queue of its line for one round trip, and at least for this long.</summary>
    public const int LineQueueMinMs = 50;

    /// <summary>And at most for this long.</summary>
    public const int LineQueueMaxMs = 300;

    /// <summary>How long a line's rate and distance are believed without being measured again.</summary>
    public const int LineMeasureKeptMs = 30_000;

    /// <summary>Bytes a second that any line carries beside bodies without building a queue.</summary>
    public const int SmallTrafficRate = 8_000;

    /// <summary>How long an opening is worth carrying out.</summary>
    public const int OpenTimeMaxMs = 5_000;

    /// <summary>Longest detail in a reset.</summary>
    public const int ResetDetailSizeMax = 512;

    /// <summary>Most services that a heartbeat names.</summary>
    public const int HeartbeatServicesMax = 256;

    /// <summary>Most characters of the sites that a request has passed, with their signatures: at least six of them.</summary>
    public const int ViaLengthMax = 1024;

    /// <summary>Pause before nats-server is started again, at first.</summary>
    public const int NatsRestartPauseMinMs = 200;

    /// <summary>Longest pause before nats-server is started again.</summary>
    public const int NatsRestartPauseMaxMs = 10_000;

    /// <summary>Least seconds between two pings of nats-server.</summary>
    public const int NatsPingMinS = 5;

    /// <summary>Most seconds between them on metered links: routers forget connections that are silent for long.</summary>
    public const int NatsPingMaxS = 120;

    /// <summary>Seconds for which nats-server waits for a write, and on a slow line for the answer to a ping.</summary>
    public const int NatsPatienceS = 30;

    /// <summary>Seconds for which a link is down before the agent has nats-server dial it anew.</summary>
    public const int NatsRedialAfterS = 2;

    /// <summary>The round trip from which on a line is slow.</summary>
    public const int SlowLineMs = 400;

    /// <summary>For how long it counts as slow afterwards.</summary>
    public const int SlowLineKeptMs = 3_600_000;

    /// <summary>How long host names of other sites are waited for, also at the start: the own site must not wait for a name server.</summary>
    public const int PeerLookupMaxMs = 1_000;

    /// <summary>How often they are looked up.</summary>
    public const int PeerLookupMs = 10_000;

    /// <summary>For how long nats-server says more than usual, to tell the name of a site that it refused.</summary>
    public const int NatsDebugMaxMs = 10_000;

    /// <summary>How long the local nats-server may keep a message from being taken.</summary>
    public const int LinkSendTimeMaxMs = 5_000;

    /// <summary>How long a body waits for the bulk lane of a site that is up: nats-server dials again after a second or two.</summary>
    public const int BulkLaneWaitMaxMs = 3_000;

    /// <summary>Longest value of a setting, in characters.</summary>
    public const int SettingLengthMax = 64 * 1024;

    /// <summary>Most entries of <c>CHEOPS_SERVICES</c>.</summary>
    public const int ServiceCountMax = 256;

    /// <summary>Largest file of environment variables.</summary>
    public const int EnvironmentFileSizeMax = 256 * 1024;

    /// <summary>Largest file of certificates or a key (all authorities of a system are about 250 KiB).</summary>
    public const int CertificateFileSizeMax = 2 * 1024 * 1024;

    /// <summary>Longest line of the log, in characters; longer values are cut.</summary>
    public const int LogLineLengthMax = 8 * 1024;

    /// <summary>Most log lines that wait to be written; further ones are dropped and counted.</summary>
    public const int LogQueueCountMax = 4096;

    /// <summary>Largest answer of an agent's API that a command reads.</summary>
    public const int ApiAnswerSizeMax = 16 * 1024 * 1024;

    /// <summary>How long one command compares replicas. It reports that replicants are left after that.</summary>
    public const int CheckTimeMaxMs = 60_000;

    /// <summary>Most replicants whose records a check holds at a time.</summary>
    public const int CheckBatchSize = 1_000;

    /// <summary>Most results that a check of all replicants lists; it counts the others.</summary>
    public const int CheckListedMax = 10_000;

    /// <summary>Most long commands whose progress or result an agent keeps.</summary>
    public const int LongCommandsMax = 64;

    /// <summary>How long an agent works on one request of a command with <c>--wait</c>. The command then repeats it.</summary>
    public const int UnlimitedCommandTimeMaxMs = 7 * 86_400_000;

    /// <summary>How long another site may read data to compare them, for a command with <c>--wait</c>.</summary>
    public const int UnlimitedProbeTimeMaxMs = 6 * 3_600_000;

    /// <summary>How long one request waits for the result of a long command; less than <see cref="ApiTimeMaxMs"/>.</summary>
    public const int CommandFollowMaxMs = 2_000;

    /// <summary>After how long without such a request the client of a long command counts as gone.</summary>
    public const int CommandAbandonedMs = 15_000;

    /// <summary>How long the result of a long command is kept for its client.</summary>
    public const int CommandResultKeptMs = 60_000;

    /// <summary>How often a progress line is drawn, and how often a command looks whether what it waits for has come.</summary>
    public const int ProgressIntervalMs = 250;

    /// <summary>The time over which a progress line averages its rate.</summary>
    public const int ProgressRateWindowMs = 5_000;

    /// <summary>Longest pause before a command with <c>--wait</c> repeats a request that had no final result.</summary>
    public const int CommandRepeatPauseMaxMs = 15_000;

    /// <summary>How long a command with <c>--wait</c> waits for an agent that has stopped responding, as in a restart.</summary>
    public const int CommandAgentAwayMaxMs = 60_000;

    /// <summary>Most replicants whose replicas are compared concurrently.</summary>
    public const int ConcurrentChecksMax = 8;

    /// <summary>Most retries that one command records concurrently.</summary>
    public const int ConcurrentRetriesMax = 128;

    /// <summary>How long a command waits for an agent's API.</summary>
    public const int ApiTimeMaxMs = 5_000;

    /// <summary>How long a replicant is looked for among all of them by a name alone; less than a command waits.</summary>
    public const int NameSearchTimeMaxMs = 2_000;

    /// <summary>Most connections at once through the proxy of <c>cheops run</c>.</summary>
    public const int RunProxyConnectionsMax = 1024;

    /// <summary>Most warnings that <c>cheops run</c> remembers, so that it prints each once.</summary>
    public const int RunNotesMax = 4096;

    // ---- operation log ----

    /// <summary>Largest payload of one record: a body of <see cref="BodyMemorySizeMax"/> with its head and ids; it fits on a page.</summary>
    public const int LogPayloadSizeMax = 384 * 1024;

    /// <summary>Size of a page of the operation log, as a power of two (512 KiB). A record never spans two pages.</summary>
    public const int LogPageSizeBits = 19;

    /// <summary>Memory that holds the newest pages of the operation log, as a power of two (4 MiB).</summary>
    public const int LogMemorySizeBits = 22;

    /// <summary>Size of one file of the operation log, as a power of two (4 MiB): what is no longer needed is given back in such pieces.</summary>
    public const int LogSegmentSizeBits = 22;

    /// <summary>Bytes appended to the operation log that are not yet on stable storage; appends past it wait.</summary>
    public const int LogInFlightSizeMax = 2 * 1024 * 1024;

    /// <summary>
    /// Bytes of room that the operation log keeps for what becomes of operations that are accepted already: with less, new ones are
    /// refused, as on a full disk.
    /// </summary>
    public const int LogReserveSize = 2 * 1024 * 1024;

    /// <summary>Bytes that a record of the operation log takes beside what it carries, and a little for what that is framed in.</summary>
    public const int LogRecordOverhead = 128;

    /// <summary>Looks at a log that has grown between two tries to give it back, when nothing could be given back the last times.</summary>
    public const int LogReclaimTicksMax = 16;

    /// <summary>
    /// Milliseconds after a commit of the operation log until its slots tell of it. Damage of what was appended after that can be mistaken for
    /// what a crash left half written.
    /// </summary>
    public const int LogSlotDelayMs = 100;

    /// <summary>Most appends that wait for room; further ones are refused.</summary>
    public const int LogAppendsWaitingMax = 8192;

    /// <summary>Largest OpenAPI document from which a profile is inferred (Kubernetes' has 5 MB).</summary>
    public const int OpenApiSizeMax = 32 * 1024 * 1024;

    // ---- groups (raft/) ------------------------------------------------------------------------------------------

    /// <summary>Bytes of one entry of a group's log, or of one piece of a snapshot; a record's payload must hold it with its framing.</summary>
    public const int GroupEntrySizeMax = 352 * 1024;

    /// <summary>Largest index of an entry, and largest term; a record that tells of more is none that a group has written.</summary>
    public const ulong GroupIndexMax = 1UL << 62;

    /// <summary>Largest message between the hosts of two sites, before it is cut into frames: one largest entry and its framing.</summary>
    public const int GroupMessageSizeMax = GroupEntrySizeMax + 4 * 1024;

    /// <summary>Bytes of entries sent in one append, unless a single entry is larger.</summary>
    public const int GroupAppendSizeMax = 256 * 1024;

    /// <summary>The round trip from which a site is far: saving a round trip is then worth more messages and syncs.</summary>
    public const int FarRoundTripMs = 20;

    /// <summary>Appends, or reports of executed operations, that are in flight to a far site at once.</summary>
    public const int GroupPipelineMax = 32;

    /// <summary>Bytes in flight to a follower, behind which no further append leaves.</summary>
    public const int GroupPipelineSizeMax = 16 * 1024;

    /// <summary>Bytes a second that time-outs expect of a line at least: a quarter of 128 kbit/s, since transfers share it.</summary>
    public const int LineRateMin = 4_000;

    /// <summary>The most by which slow links lengthen a wait for a group, and so a command.</summary>
    public const int LinkAllowanceMaxMs = 120_000;

    /// <summary>Bytes held of one site's messages whose fragments have not all arrived.</summary>
    public const int GroupPartialSizeMax = 4 * GroupMessageSizeMax;

    /// <summary>Most questions of one site that are being answered at once; further ones are dropped, as lost ones are.</summary>
    public const int GroupQuestionsMax = 4096;

    /// <summary>Most entries that are proposed at one site to one group and not applied yet; further ones are refused as busy.</summary>
    public const int GroupProposalsMax = 4096;

    /// <summary>Bytes of a group's newest entries kept in memory, so that they need not be read again; more only while they are not durable.</summary>
    public const int GroupRecentSizeMax = 256 * 1024;

    /// <summary>Bytes of the newest entries of all groups of a site kept in memory; more only while they are not durable.</summary>
    public const long GroupRecentTotalMax = 8L * 1024 * 1024;

    /// <summary>Groups that a site is removed from at once.</summary>
    public const int GroupRemovalsMax = 16;

    /// <summary>How long one site tries to remove another from its groups, in milliseconds; what is not decided by then is told as not done.</summary>
    public const int SiteRemovalTimeMaxMs = 20_000;

    /// <summary>How long a request waits for a removed site to be taken back into a group, in milliseconds.</summary>
    public const int ReturnTimeMaxMs = 8_000;

    /// <summary>How long a write waits for its group to leave out a site that is not allowed any more, in milliseconds.</summary>
    public const int NarrowingWaitMaxMs = 8_000;

    /// <summary>How long the command that sets weights waits for the sites that are up to take their shares, in milliseconds.</summary>
    public const int ShareTakenWaitMaxMs = 10_000;

    /// <summary>Replicants that the log names when their sites stop allowing each other to write.</summary>
    public const int NarrowedNamesMax = 20;

    /// <summary>How long a group shows that a member has not honoured a removal, in milliseconds.</summary>
    public const int DisputeShownMs = 24 * 3_600_000;

    /// <summary>Characters of the rules for third sites that a heartbeat carries. A site with more tells none.</summary>
    public const int HeartbeatRulesLengthMax = 16 * 1024;

    /// <summary>Times that sites were removed from a group and came back, which a replay of its log can tell apart.</summary>
    public const int AbsencesKept = 1024;

    /// <summary>How long the command waits until a site, and the others that it asks, have told what became of it, in milliseconds.</summary>
    public const int SiteRemovalAnswerTimeMaxMs = 10 * SiteRemovalTimeMaxMs;

    /// <summary>Fewest operations, of those that have not faded, of which a leader tells where most of them come from.</summary>
    public const int GroupLeadOperationsMin = 20;

    /// <summary>Share of a group's operations, in percent, from which on the site that sends them is given the lead.</summary>
    public const int GroupLeadPercentMin = 67;

    /// <summary>Most groups that a site is a member of. The mark of the table's checkpoint names them all.</summary>
    public const int GroupCountMax = 32_768;

    // ---- the replicant table and contents (store/) -----------------------------------------------------------------

    /// <summary>Bytes of a key of the replicant table.</summary>
    public const int TableKeySizeMax = 4 * 1024;

    /// <summary>Bytes of a value of the replicant table.</summary>
    public const int TableValueSizeMax = 384 * 1024;

    /// <summary>Bytes of the mark of a checkpoint.</summary>
    public const int TableMarkSizeMax = 1024 * 1024;

    /// <summary>Size of a page of the table's log, as a power of two (512 KiB). A record never spans two pages.</summary>
    public const int TablePageSizeBits = 19;

    /// <summary>Memory that holds the newest pages of the table's log, as a power of two (4 MiB).</summary>
    public const int TableMemorySizeBits = 22;

    /// <summary>Size of one file of the table's log, as a power of two (4 MiB): what is no longer needed is given back in such pieces.</summary>
    public const int TableSegmentSizeBits = 22;

    /// <summary>Largest body that is kept durably.</summary>
    public const long ContentSizeMax = 16L * 1024 * 1024 * 1024;

    /// <summary>Disk that all durably kept bodies together may take, whole and partial.</summary>
    public const long ContentTotalMax = 64L * 1024 * 1024 * 1024;

    // ---- translation of ids (agent/Translation) ----------------------------------------------------------------------

    /// <summary>Longest name, string or number of a JSON text that is looked at; longer ones pass as they are.</summary>
    public const int JsonTokenSizeMax = 8 * 1024;

    /// <summary>Deepest nesting of a JSON text that is read; what is deeper passes as it is.</summary>
    public const int JsonDepthMax = 1024;

    /// <summary>Segments of a path, from its start, in which ids are translated.</summary>
    public const int TranslatedSegmentsMax = 64;

    /// <summary>White space before a member that may be removed, kept as it is; more of it in one place is dropped.</summary>
    public const int JsonSpaceKeptMax = 1024;

    /// <summary>Bytes of an object that may name owners: Kubernetes takes no larger request.</summary>
    public const int OwnedObjectSizeMax = 3 * 1024 * 1024;

    /// <summary>Bytes from the start of a binary body, such as Kubernetes' protobuf, that are searched for the resource's id.</summary>
    public const int BodyHeadSizeMax = 64 * 1024;

    // ---- lists of several sites (agent/Spread) ------------------------------------------------------------------------

    /// <summary>Largest element of a list that is joined with others; one of each site is held.</summary>
    public const int ListElementSizeMax = 8 * 1024 * 1024;

    /// <summary>What is held of the parts of one joined list while their sites wait for their turn.</summary>
    public const int ListAheadSizeMax = 4 * 1024 * 1024;

    /// <summary>What is held of a joined page before its head is sent: a failure up to there is an error response.</summary>
    public const int ListHeldSizeMax = 1024 * 1024;

    /// <summary>Most further pages that one site is asked for to make one joined page.</summary>
    public const int ListFollowsMax = 1000;

    /// <summary>Most elements of a list with replicants that is read whole for each page, so that its total is exact.</summary>
    public const int ListCountedMax = 1000;

    /// <summary>Most pages of such a list.</summary>
    public const int ListCountedPagesMax = 32;

    /// <summary>Most ids of elements that are remembered while one joined page is made.</summary>
    public const int ListIdsKeptMax = 32_768;

    /// <summary>Largest joined list of names, which is held whole; each name counts 128 bytes more.</summary>
    public const int NameListSizeMax = 32 * 1024 * 1024;

    /// <summary>What an answer may have beside the elements of its list.</summary>
    public const int ListFrameSizeMax = 256 * 1024;

    /// <summary>Largest continuation, before it is encoded: a target with it still fits (<see cref="TargetSizeMax"/>).</summary>
    public const int ListContinuationSizeMax = 12 * 1024;

    /// <summary>How long the heads of all sites' answers are awaited before a list begins with those that are there.</summary>
    public const int ListHeadsTimeMaxMs = 5_000;

    /// <summary>Lists of which is remembered whether their elements are in a place that several sites have together.</summary>
    public const int KindsToldMax = 4096;

    /// <summary>How long other sites are awaited that are asked whether a new name is free: who is not heard holds nothing up.</summary>
    public const int NameAskedTimeMaxMs = 1_000;

    /// <summary>How long the next piece of a site's list is awaited once it is that site's turn.</summary>
    public const int ListPieceTimeMaxMs = 60_000;

    /// <summary>Sites for which one version can stand: a target with it still fits (<see cref="TargetSizeMax"/>).</summary>
    public const int JointVersionSitesMax = 256;

    /// <summary>How long a site's watch may be silent before it is asked anew from where it was; services send a bookmark each minute.</summary>
    public const int WatchSilenceMaxMs = 600_000;

    /// <summary>Shortest pause before a site that does not answer is asked again for what changes there; each pause is twice as long as the one before.</summary>
    public const int WatchPauseMinMs = 500;

    /// <summary>Longest such pause, and how often a watch looks whether its sites are still those of its scope.</summary>
    public const int WatchPauseMaxMs = 5_000;

    /// <summary>Elements that a site is asked for at once when a watch begins with what is there.</summary>
    public const int WatchPageSize = 500;

    // ---- replication (agent/Replication) -------------------------------------------------------------------------------

    /// <summary>Sites of one group, its witness among them.</summary>
    public const int GroupSitesMax = 64;

    /// <summary>Sites of a group of <c>&amp;~</c> that is read. 0.2.0 has begun groups of as many sites as a scope could name.</summary>
    public const int GroupSitesReadMax = PlanSiteCountMax;

    /// <summary>Bytes of a replicant's path. A key of the table has it after the service, and with the id of a replica.</summary>
    public const int ReplicantPathSizeMax = TableKeySizeMax - 256;

    /// <summary>Incidents that are kept until a person dismisses them. One more stands for all beyond them.</summary>
    public const int IncidentsMax = 100;

    /// <summary>Replicants that an incident names.</summary>
    public const int IncidentNamesMax = 10;

    /// <summary>Largest weight of a site in a division: computing the shares takes as many steps as all weights together.</summary>
    public const int ShareWeightMax = 100;

    /// <summary>Largest number that is divided between sites.</summary>
    public const int DividedTotalMax = int.MaxValue;

    /// <summary>Shortest silence after which a site's share may be taken over; it counts from when its link is found down.</summary>
    public const int TakeOverAfterMinMs = 1_000;

    /// <summary>Longest such silence.</summary>
    public const long TakeOverAfterMaxMs = 30L * 86_400_000;

    /// <summary>Largest text that says how numbers are divided between sites, in bytes.</summary>
    public const int SharesSizeMax = 4 * GroupSitesMax * (SiteNameLengthMax + 8) + 2048;

    /// <summary>Largest answer of a site that is added to another's, in bytes.</summary>
    public const int SummedAnswerSizeMax = 4 * 1024 * 1024;

    /// <summary>What is held of one list's elements while other sites are asked for their shares of them.</summary>
    public const int SummedAheadSizeMax = 1024 * 1024;

    /// <summary>What such an element counts for beside its own size: so many are asked for at once.</summary>
    public const int SummedAheadShare = SummedAheadSizeMax / 32;

    /// <summary>How long a site that did not answer for its share of one element is not asked for those of others in the same list or watch.</summary>
    public const int SilentShareTimeMs = 10_000;

    /// <summary>Most replicants that one list or watch is known to hold unfinished, and most lists of which that is kept.</summary>
    public const int HeldWholesMax = 1_024;

    /// <summary>Most elements of a joined list whose names are kept, to warn when another site has one of them too.</summary>
    public const int NamesakesComparedMax = 1_024;

    /// <summary>How long after a list or an event a new watch looks again at what was held in it.</summary>
    public const int HeldWholesTimeMs = 900_000;

    /// <summary>The pause before a watch looks again at what it holds for a reason of whose end nobody tells it.</summary>
    public const int HeldLookPauseMs = 2_000;

    /// <summary>Most replicants of which a site remembers that it has deleted its replica, while others may still have theirs.</summary>
    public const int DeletedKnownMax = 4_096;

    /// <summary>How long it remembers one.</summary>
    public const int DeletedKnownTimeMs = 900_000;

    /// <summary>Bytes of a resource's id.</summary>
    public const int LocalIdSizeMax = 1024;

    /// <summary>Most paths that are read for a new resource after the guessed one has failed.</summary>
    public const int PathCandidatesMax = 6;

    /// <summary>Most paths with capitals, and most collections from before a change of the profile, that are kept in memory.</summary>
    public const int PathHintsMax = 16_384;

    /// <summary>The first pause before a new resource's path is read again after a 404. Each further pause is twice as long.</summary>
    public const int PathPauseFirstMs = 60;

    /// <summary>How long a create waits for its resource to show at the guessed path. Later changes read that path again.</summary>
    public const int PathLateMaxMs = 1_000;

    /// <summary>
    /// By how many milliseconds a resource may seem older than the create that has made it: the clocks of sites and services differ.
    /// </summary>
    public const int CreationSlackMs = 10_000;

    /// <summary>Most pages of a list that are read to find a resource by its natural key.</summary>
    public const int LookupPagesMax = 1_000;

    /// <summary>Largest identity, which distinguishes a replica from another resource of its name.</summary>
    public const int IdentitySizeMax = 512;

    /// <summary>Bytes of a credential sealed for one site.</summary>
    public const int SealedSizeMax = 16 * 1024;

    /// <summary>Largest excerpt that a group records of the response with which a service has refused an operation.</summary>
    public const int ResponseExcerptSizeMax = 1024;

    /// <summary>Largest response of a service to an operation that is held in memory. Of a larger one, an outline is.</summary>
    public const int OperationResponseSizeMax = 4 * 1024 * 1024;

    /// <summary>Bytes of such an outline from which on it takes only the members that name the resource.</summary>
    public const int OutlineSizeMax = 2 * 1024 * 1024;

    /// <summary>How long a client waits for the outcome of its operation before it gets 504.</summary>
    public const int OperationWaitMaxMs = 50_000;

    /// <summary>Most resources that one replicated change may name by numbers that a site has counted up. Each site reads each.</summary>
    public const int NumberedReferencesMax = 256;

    /// <summary>Most needed resources that are looked up, or brought along, for one resource.</summary>
    public const int NeedsMax = 128;

    /// <summary>Most characters of an id that is looked up as a needed resource's.</summary>
    public const int NeededIdLengthMax = 255;

    /// <summary>Most attempts to give a copy its original's field managers, while controllers change it.</summary>
    public const int WritersTriesMax = 8;

    /// <summary>Longest pause between two looks for a resource for want of which a change has failed.</summary>
    public const int NeedPauseMaxMs = 15_000;

    /// <summary>How long a refused <c>deep</c> request waits for the deletion of each copy that was made for it.</summary>
    public const int NeedWithdrawalWaitMaxMs = 3_000;

    /// <summary>How long after its start an agent holds an ordered change for the sealing keys of sites that it has not heard.</summary>
    public const int SealingKeysWaitMaxMs = 5_000;

    /// <summary>How long lookups of needs use the short timeout for a site's service, after the long one has expired.</summary>
    public const int LookupPatiencePauseMs = 300_000;

    /// <summary>How long a site may take for a preflight or a dry run.</summary>
    public const int PreflightTimeMaxMs = 1_000;

    /// <summary>How long a site may take to report what it has under a replicant's name.</summary>
    public const int ProbeTimeMaxMs = 3_000;

    /// <summary>First backoff before a site that has refused a replica or a change is asked again. It doubles each time.</summary>
    public const int RepairPauseMinMs = 10_000;

    /// <summary>Longest backoff before a site that has refused a replica or a change is asked again.</summary>
    public const int RepairPauseMaxMs = 3_600_000;

    /// <summary>Most replicants of one group that are queued for a repair in the background.</summary>
    public const int RepairsMax = 100;

    /// <summary>How long a list of replicants shows the result of a probe without probing again.</summary>
    public const int ListProbeAgeMs = 30_000;

    /// <summary>The same for a probe that could not compare every site's replica.</summary>
    public const int ListProbeRetryMs = 1_000;

    /// <summary>How long a list of replicants waits for its probes.</summary>
    public const int ListProbeWaitMs = 1_000;

    /// <summary>Most replicants that are probed for one list.</summary>
    public const int ListProbesMax = 64;

    /// <summary>Pause between two samples for drift. A sample compares the replicants that changed last.</summary>
    public const int SamplePauseMs = 60_000;

    /// <summary>Replicants in one sample for drift.</summary>
    public const int SamplesMax = 3;

    /// <summary>Most replicants whose differing replicas are remembered for the metrics.</summary>
    public const int FindingsMax = 4_096;

    /// <summary>Pause between two rounds in which differing replicas that are due are compared again.</summary>
    public const int FindingsRoundPauseMs = 2_000;

    /// <summary>Most replicants in one such round.</summary>
    public const int FindingsPerRoundMax = 8;

    /// <summary>A count of operations or replicants is reused for a millisecond per this many of them.</summary>
    public const int VitalsOperationsPerMs = 10;

    /// <summary>Pause between two evaluations of the alerts for the log.</summary>
    public const int AlertPauseMs = 5_000;

    /// <summary>A site that has an older operation pending raises an alert.</summary>
    public const int LagAlertSeconds = 300;

    /// <summary>Less free space for the data directory raises a warning.</summary>
    public const int DiskLowSize = 256 * 1024 * 1024;

    /// <summary>Less free space is a critical alert: the operation log soon cannot make its next segment.</summary>
    public const int DiskFullSize = 16 * 1024 * 1024;

    /// <summary>A certificate that ends sooner raises an alert.</summary>
    public const int CertificateAlertSeconds = 14 * 86_400;

    /// <summary>Two sites' clocks that differ by more raise an alert.</summary>
    public const int ClockAlertSeconds = 60;

    /// <summary>More server errors of a service in a row raise an alert.</summary>
    public const int ErrorStreakMax = 2;

    /// <summary>For how long such errors count after the last one.</summary>
    public const int ErrorStreakKeptMs = 5 * 60_000;

    /// <summary>By how much a site's clock must be set or drift before its heartbeats tell that.</summary>
    public const int ClockNewsMinMs = 2_000;

    /// <summary>Pause between two comparisons of all replicants, in milliseconds.</summary>
    public const int ComparePauseMs = 3_600_000;

    /// <summary>The same when a sample shows a new difference.</summary>
    public const int CompareAgainPauseMs = 600_000;

    /// <summary>Most replicants that are compared because a sample differs.</summary>
    public const int ComparedMax = 2_000;

    /// <summary>Largest representation that is copied or compared with another site's.</summary>
    public const int ComparedSizeMax = 32 * 1024 * 1024;

    /// <summary>
    /// How long a site may take to compare for an operator's command, to compare what is larger than an entry, or to look up a need that
    /// is required or to be copied.
    /// </summary>
    public const int SlowProbeTimeMaxMs = 20_000;

    /// <summary>How often a repair sends a change again that has met a newer version of the replica.</summary>
    public const int RepairConflictsMax = 3;

    /// <summary>Most replicants of which a site's replica differs on purpose.</summary>
    public const int DifferingReplicantsMax = 10_000;

    /// <summary>Most bytes of a replica, its differences and a request that changes it alone, together.</summary>
    public const int DifferenceSizeMax = 256 * 1024;

    /// <summary>Most own fields of a replica whose names other sites are told.</summary>
    public const int DifferenceNamesMax = 32;

    /// <summary>How often a site looks for differences that it has still to tell, to settle or to forget.</summary>
    public const int DifferencesSweepMs = 5_000;

    /// <summary>After how long a site is told of differences again, in case it has lost its data.</summary>
    public const int DifferencesRetellMs = 300_000;

    /// <summary>Most bytes of the paths by which an operation says what its person has changed.</summary>
    public const int ChangedFieldsSizeMax = 4 * 1024;

    /// <summary>Most replicants whose last changes, or last probes, a site remembers.</summary>
    public const int RecentChangesMax = 4096;

    /// <summary>How many changes of one replicant are remembered.</summary>
    public const int RecentChangesOfOneMax = 8;

    /// <summary>Two writers are reported as a conflict if each overwrites the other twice within this time.</summary>
    public const long ConflictTimeMaxMs = 6 * 3_600_000;

    /// <summary>How long a dry run may take that converts a divided resource to JSON. The write cannot go on without it.</summary>
    public const int DividedDryRunTimeMaxMs = 20_000;

    /// <summary>
    /// Most open operations of a group whose sites still get a preflight. With more, the sites are too far behind to judge.
    /// </summary>
    public const int PreflightOpenMax = 1_000;

    /// <summary>How long it is cached for which requests a service has dry runs.</summary>
    public const int DryRunPathsKeepMs = 60_000;

    /// <summary>Largest OpenAPI document that is read to find the requests that have dry runs.</summary>
    public const int DryRunPathsSizeMax = 64 * 1024 * 1024;

    /// <summary>How long, after the decision, a client's response waits for the other sites that are up.</summary>
    public const int ReplicaWaitMaxMs = 500;

    /// <summary>How long a read under <c>&amp;&amp;</c> waits for a majority and for earlier operations.</summary>
    public const int StrongReadWaitMaxMs = 12_000;

    /// <summary>How long an operation waits for the reads before it. A read that has no response by then fails.</summary>
    public const int ReadHoldMaxMs = 2_000;

    /// <summary>Most characters of one warning to a client, as they are written.</summary>
    public const int WarningLengthMax = 512;

    /// <summary>Most bytes of all warnings of one response.</summary>
    public const int WarningsSizeMax = 4 * 1024;

    /// <summary>
    /// How long a service may still execute a request after its connection has broken, a gateway has given up, or the agent has ended.
    /// Until then the request's replica is neither read nor changed.
    /// </summary>
    public const int AbandonedTimeMaxMs = 5_000;

    /// <summary>How long the journal's note of a change outside any group stays open, for the next such change.</summary>
    public const int UnorderedNoteKeptMs = 1_000;

    /// <summary>How long a deciding site may be unreachable before another site decides.</summary>
    public const int DeciderSilentMaxMs = 5_000;

    /// <summary>How long a request waits after a start until it is known whether it names a replicant, in milliseconds.</summary>
    public const int RecoveryTimeMaxMs = 5_000;

    /// <summary>How long after its start an agent without data holds requests while it waits for other sites' reports.</summary>
    public const int StartHoldMaxMs = 5_000;

    /// <summary>How often such an agent looks for new links, and at how far it has caught up.</summary>
    public const int ReportPollMs = 50;

    /// <summary>How long one attempt to get a site's report may take, and one to catch up with its groups.</summary>
    public const int ReportTimeMaxMs = 5_000;

    /// <summary>How long an agent that gives no report is allowed for telling of its groups.</summary>
    public const int OlderReportTimeMs = 2 * HeartbeatMs;

    /// <summary>The largest report.</summary>
    public const int ReportSizeMax = 4 * 1024 * 1024;

    /// <summary>Most sites that are asked, nearest first, whether a path names a replicant of theirs.</summary>
    public const int RemoteSitesMax = 128;

    /// <summary>How long a site may take to respond whether a path names a replicant of its own.</summary>
    public const int RemoteTimeMaxMs = 1_000;

    /// <summary>How long the other sites' responses about a path are cached.</summary>
    public const int RemoteCacheKeepMs = 2_000;

    /// <summary>Most paths whose responses are cached. While the cache is full, no site is asked about another path.</summary>
    public const int RemoteCachedMax = 256;

    /// <summary>
    /// How long a path means this site's own resource after that was deleted: a repeated DELETE must not delete a replicant of that name at
    /// other sites.
    /// </summary>
    public const int DeletedPathKeepMs = 600_000;

    /// <summary>Bytes of a verbatim resource whose references are read: registries take no larger manifest.</summary>
    public const int VerbatimSizeMax = 4 * 1024 * 1024;

    /// <summary>Most resources that one verbatim resource refers to, directly or through others.</summary>
    public const int ReferencedContentsMax = 4_096;

    /// <summary>How long a response waits for uploads and verbatim resources to arrive at the other sites that are up.</summary>
    public const int ContentWaitMaxMs = 30_000;

    /// <summary>Most tokens that a site has issued, and most hashes that clients have asked for, that are remembered.</summary>
    public const int SiteBoundValuesMax = 4_096;

    /// <summary>How long those are remembered.</summary>
    public const int SiteBoundTimeMaxMs = 3_600_000;

    /// <summary>Most paths of deleted resources that are remembered.</summary>
    public const int DeletedPathsKeptMax = 1_024;

    /// <summary>Heartbeats between two scans for sites that were removed from the mesh and still count in groups here.</summary>
    public const int GoneSitesTicks = 5;

    /// <summary>Heartbeats between two scans for pairs of sites that lack a witness.</summary>
    public const int WitnessTicks = 5;

    /// <summary>Most pairs that one scan gives a witness, one after the other: their groups may all be asleep.</summary>
    public const int WitnessesAtOnceMax = 16;

    /// <summary>How long a witness may be silent before another site takes its place, if there is one, in milliseconds.</summary>
    public const int WitnessSilentMaxMs = 600_000;

    /// <summary>How long after a replicant's deletion a create of its name is meant for the same sites.</summary>
    public const int ReplacementTimeMaxMs = 60_000;

    /// <summary>Heartbeats between two checkpoints of the replicant table.</summary>
    public const int CheckpointTicks = 10;

    /// <summary>Shortest pause before a following site tries an operation again, in milliseconds; doubled each time.</summary>
    public const int FollowPauseMinMs = 100;

    /// <summary>How long a following site's service may say "not allowed" or "not there" before that counts as a refusal, in milliseconds.</summary>
    public const int FollowRefusedMs = 30_000;

    /// <summary>The age beyond which a following site takes an operation for a part of a backlog, in milliseconds.</summary>
    public const int FollowFreshMs = 5_000;

    /// <summary>Longest backoff between two reads that check whether a service has finished an operation that it accepted.</summary>
    public const int ReadinessPauseMaxMs = 2_000;

    /// <summary>How long a service may take to finish an operation that it accepted, before later operations go on.</summary>
    public const int ReadinessMaxMs = 3_600_000;

    /// <summary>Most runs, such as jobs, whose ends a site remembers. The oldest that all sites have passed goes first.</summary>
    public const int RunsKeptMax = 4096;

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

    /// <summary>The same under <c>&amp;~</c>, where those changes need no other site.</summary>
    public const int MergeDeletionWaitMaxMs = 1_000;

    /// <summary>Most earlier changes that the warning of a deletion names.</summary>
    public const int DeletionNamesMax = 3;

    /// <summary>Most earlier operations whose paths are compared with that of an operation before it is executed.</summary>
    public const int NestedEarlierMax = 4096;

    /// <summary>
    /// Most operations that a group remembers as lately executed here: one of them may explain a refusal that was in flight.
    /// </summary>
    public const int DoneLatelyKept = 256;

    /// <summary>Most later operations on a replicant that are searched for a newer credential of an earlier operation's user.</summary>
    public const int LaterCredentialsMax = 8;

    /// <summary>
    /// Permits at one service of a site: so many for operations that the site decides, and so many for those that it follows.
    /// </summary>
    public const int OperationsInFlightMax = 128;

    /// <summary>
    /// How long an operation that this site decides waits for a permit. After that it is not executed, and its client learns so while it
    /// still waits.
    /// </summary>
    public const int PermitWaitMaxMs = 30_000;

    /// <summary>Time between two retries at a service that responds but does not execute operations.</summary>
    public const int RetrySpacingMs = 5;

    /// <summary>Most results that one entry reports.</summary>
    public const int AppliedManyMax = 256;

    /// <summary>Operations of one group that are not finished at all sites; past it new ones are refused as busy.</summary>
    public const int OperationsPendingMax = 100_000;

    /// <summary>Finished operations of one group that the API still shows.</summary>
    public const int OperationsFinishedKept = 1_000;

    /// <summary>Bytes of operations' entries kept in memory, of all groups, so that they need not be read again.</summary>
    public const int OperationsKeptSizeMax = 8 * 1024 * 1024;

    /// <summary>Requests that make a replica at a site that is added: its create, and what is below it.</summary>
    public const int MoveCopiesMax = 4;

    /// <summary>Bytes of a body that travels within a move's opening entry; larger ones are kept by their content.</summary>
    public const int MoveCopyBodySizeMax = 64 * 1024;

    /// <summary>Comings and goings of a replicant that a group remembers.</summary>
    public const int MoveMarksKept = 8;

    /// <summary>Sites that a replicant has left last, of which it is known where they had it.</summary>
    public const int FormerSitesMax = 16;

    /// <summary>Groups through which one replicant that has moved on and on is followed, when a request names sites that it has left.</summary>
    public const int MoveHopsMax = 64;

    /// <summary>Largest request or response of a call between agents about a move.</summary>
    public const int MoveCallSizeMax = 64 * 1024;

    /// <summary>How long a site may take to respond to a call about a move.</summary>
    public const int MoveCallTimeMaxMs = 10_000;

    /// <summary>How long whoever moves a replicant may take before another member completes the move, in milliseconds.</summary>
    public const int MoverSilentMaxMs = 10_000;

    /// <summary>How long the leaving or the return of a site waits for mergeable changes to be passed on, in milliseconds.</summary>
    public const int MergeFlushMaxMs = 3_000;

    /// <summary>Handovers that a site takes part in at once.</summary>
    public const int HandoversMax = 32;

    /// <summary>How long a site accepts no changes for a handover that it may still call off, in milliseconds.</summary>
    public const int HandoverTimeMaxMs = 40_000;

    /// <summary>The first pause before the sites of a handover are asked again, in milliseconds.</summary>
    public const int HandoverPauseMinMs = 10;

    /// <summary>How long a write waits for the end of its replicant's handover, in milliseconds.</summary>
    public const int HandoverWriteWaitMaxMs = 10_000;

    /// <summary>How long a site that a handover leaves out tries to delete its replica, in milliseconds.</summary>
    public const int HandoverDeletionMaxMs = 3_000;

    // ---- membership ----------------------------------------------------------------------------------------------------

    /// <summary>Bytes of what a site tells of itself, of a key and of a certificate among them.</summary>
    public const int SiteEntrySizeMax = 8 * 1024;

    /// <summary>Most addresses of one site.</summary>
    public const int SiteAddressesMax = 8;

    /// <summary>So many invited sites, the first ones, are all linked with each other; later ones are linked with some.</summary>
    public const int SitesAllLinkedMax = 32;

    /// <summary>Most invited sites in a mesh.</summary>
    public const int MembersMax = 4096;

    /// <summary>Most entries that a site passes on: those of members, of removed keys, and of sites that it does not honour.</summary>
    public const int SitesHeardMax = 4 * MembersMax;

    /// <summary>Most signed invitations and removals that a site passes on.</summary>
    public const int DeedsMax = 65_536;

    /// <summary>Most invitations and removals of a key that its end lists as still valid.</summary>
    public const int DeedsListedMax = MembersMax;

    /// <summary>Most signed invitations, or removals, of one key that a call carries beside gossip.</summary>
    public const int DeedsToldMax = 4;

    /// <summary>Bytes of a signed invitation or removal, with that list.</summary>
    public const int DeedSizeMax = 160 * 1024;

    /// <summary>Most admins that a site names in its entry, and most sites there whose invitation it does not honour.</summary>
    public const int DisagreementsToldMax = 64;

    /// <summary>Bytes of what an entry says of its site's services; what is past it is not told there.</summary>
    public const int EntryServicesSizeMax = 2048;

    /// <summary>Bytes of news that are told unasked; with more, members compare what they know.</summary>
    public const int NewsSizeMax = 64 * 1024;

    /// <summary>
    /// Bytes of what is told of sites in one message, beyond one entry: all that a newcomer is told at once fits into one message of nats-server.
    /// </summary>
    public const int ToldSizeMax = 256 * 1024;

    /// <summary>How long a site that one member compares with takes part in no other comparison, after each message.</summary>
    public const int NewsTurnMs = 1_000;

    /// <summary>Digests in one message between members, beyond those of one part of what they compare.</summary>
    public const int NewsDigestsMax = 8192;

    /// <summary>How many members are told of news at once: each tells as many, so that thousands know within seconds.</summary>
    public const int NewsToldMax = 4;

    /// <summary>How long news are gathered before more are told.</summary>
    public const int NewsPauseMs = 250;

    /// <summary>How often a site compares what it knows with another one, while nothing happens.</summary>
    public const int NewsCompareMs = 5_000;

    /// <summary>Questions in a row to one member until both know the same; the rest follows at the next comparison.</summary>
    public const int NewsStepsMax = 256;

    /// <summary>Most keys of removed sites that are remembered.</summary>
    public const int SitesRemovedMax = 65_536;

    /// <summary>Most removed sites that still hear that they are, the last ones: each takes a connection.</summary>
    public const int RemovedToldMax = 16;

    /// <summary>How often a site that reaches another one, and is not linked with it, asks why.</summary>
    public const int RefusedAskMs = 30_000;

    /// <summary>Most invitations that a site remembers; past it the oldest that is over is forgotten.</summary>
    public const int InvitationsMax = 256;

    /// <summary>Longest line of an invitation.</summary>
    public const int JoinLineLengthMax = 16 * 1024;

    /// <summary>Sites that one behind NAT asks to take a newcomer in its place.</summary>
    public const int InvitersAskedMax = 3;

    /// <summary>How long an invitation is good when nothing else is said.</summary>
    public const int InvitationTimeMs = 24 * 3_600_000;

    /// <summary>For how long the line of an invitation that is over still says why.</summary>
    public const int InvitationToldMs = 7 * 24 * 3_600_000;

    /// <summary>How many days a certificate between sites is good; half-way through it is renewed.</summary>
    public const int SiteCertificateDays = 90;

    /// <summary>Most sites that are asked whether they reach this one.</summary>
    public const int ReachAskedMax = 3;

    /// <summary>Of how many sites that dial it a site keeps certificates, to dial them when it has moved.</summary>
    public const int SpareCertificatesMax = 8;

    /// <summary>With how many near sites one asks for a lasting link.</summary>
    public const int NearSitesMax = 3;

    /// <summary>How many such wishes of others a site fulfils.</summary>
    public const int NearGuestsMax = 16;

    /// <summary>A site is near when twice the round trip to it, and this, is at most the average.</summary>
    public const int NearGainMinMs = 10;

    /// <summary>How long a site may take to answer when its distance is measured.</summary>
    public const int NearAnswerTimeMaxMs = 1_000;

    /// <summary>How often the nearest sites are looked for.</summary>
    public const int NearLookMs = 86_400_000;

    /// <summary>How often a site looks whether certificates are to be renewed.</summary>
    public const int CertificateLookMs = 3_600_000;

    /// <summary>Longest time after which a site asks others again at which addresses they reach it.</summary>
    public const int ReachLookMs = 3_600_000;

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

    /// <summary>How long the command waits for all steps.</summary>
    public const int PingTimeMaxMs = 180_000;

    /// <summary>Bytes that need packets of full size, also with jumbo frames.</summary>
    public const int PingPacketsSize = 9 * 1024;

    /// <summary>Largest body by which a rate is measured. Each is twice the one before.</summary>
    public const int PingBodySizeMax = 512 * 1024;

    /// <summary>A body tells the rate of a line only if it took this long, and three round trips.</summary>
    public const int PingBodyTimeMs = 250;

    /// <summary>How often a newcomer tries the addresses of a line while the site there is not ready.</summary>
    public const int JoinRoundsMax = 16;

    /// <summary>Between two of these, in milliseconds.</summary>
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

    // ---- links through other sites -------------------------------------------------------------------------------------

    /// <summary>How long a site is not reached before a way through another one is looked for; then between two tries, twice as long each time.</summary>
    public const int RelayPauseMinMs = 2 * HeartbeatMs;

    /// <summary>Longest pause between two tries.</summary>
    public const int RelayPauseMaxMs = 32_000;

    /// <summary>How long it may take on fast lines until both ends of a link have proven who they are.</summary>
    public const int RelayAnswerTimeMaxMs = 5_000;

    /// <summary>Round trips that are allowed for making a link or a lane: connection, certificates, TLS, greetings.</summary>
    public const int LinkSetupRoundTrips = 10;

    /// <summary>How many sites are asked in one try.</summary>
    public const int RelaysAskedMax = 3;

    /// <summary>How long a link through another site is kept when the site is reached again, or nothing uses it.</summary>
    public const int RelayKeptMs = 10 * HeartbeatMs;

    /// <summary>How many times longer than on a direct link heartbeats may take through another site.</summary>
    public const int RelayPatience = 5;

    /// <summary>Most links between others that may go through a site: what their streams may hold leaves room for its own.</summary>
    public const int RelayLinksMax = 256;

    /// <summary>Bytes that are relayed in one turn.</summary>
    public const int RelayPieceSize = 16 * 1024;

    /// <summary>Links that a site makes at the same time to sites that have none until they are needed.</summary>
    public const int OccasionalLinksMadeMax = 32;

    /// <summary>Most certificates that are remembered for such links.</summary>
    public const int OccasionalCertificatesMax = 1024;

    /// <summary>Largest message of a link through another site: as over NATS.</summary>
    public const int RelayedMessageSizeMax = 1024 * 1024;

    // ---- everything else -----------------------------------------------------------------------------------------------

    /// <summary>How often the services of a site are asked for their versions.</summary>
    public const int VersionAskMs = 60_000;

    /// <summary>Milliseconds between two looks whether this site's services can be reached.</summary>
    public const int ServiceLookMs = 3_000;

    /// <summary>Milliseconds within which a service must take a connection, or answer when none of its requests ends.</summary>
    public const int ServiceLookTimeMaxMs = 2_000;

    /// <summary>How long until a service whose version is not known yet is asked again.</summary>
    public const int VersionAskAgainMs = 5_000;

    /// <summary>Bytes that one agent may add to a head on its way to another's: what a client may send still arrives.</summary>
    public const int HeadAddedSizeMax = 16 * 1024;

    /// <summary>Field lines that one agent may add to a head on its way to another's.</summary>
    public const int FieldsAddedMax = 56;

    /// <summary>Most hops that <c>Max-Forwards</c> lets a request take; more count as these.</summary>
    public const int MaxForwardsMax = 255;

    // ---- traces ---------------------------------------------------------------------------------------------------

    /// <summary>Spans that <c>OTEL_BSP_MAX_QUEUE_SIZE</c> may let wait for export.</summary>
    public const int TraceQueueSizeMax = 262_144;

    /// <summary>Characters of a span's attribute.</summary>
    public const int TraceValueLengthMax = 512;

    /// <summary>Bytes of a collector's response.</summary>
    public const int TraceResponseSizeMax = 1024 * 1024;

    /// <summary>The first pause after an export has failed.</summary>
    public const int TracePauseMinMs = 1_000;

    /// <summary>The longest such pause.</summary>
    public const int TracePauseMaxMs = 30_000;

    /// <summary>The longest pause that a collector can ask for.</summary>
    public const int TraceRetryAfterMaxMs = 300_000;

    /// <summary>How long an agent that ends tries to export its last spans.</summary>
    public const int TraceFlushMaxMs = 4_000;

    /// <summary>Attempts of one operation at one site that all have a span. Of later ones, every power of two has.</summary>
    public const int TraceAttemptsShown = 8;

    /// <summary>Calls that have a span in one attempt, and for one operation outside its attempts.</summary>
    public const int TraceCallsMax = 64;

    /// <summary>Operations whose attempts are counted.</summary>
    public const int TraceOperationsMax = 4_096;

    // ---- merging (&~) ----

    /// <summary>Bytes of one transfer between two sites: all records of a group that the other lacks.</summary>
    public const int MergeMessageSizeMax = 512 * 1024 * 1024;

    /// <summary>Bytes of one call of such a transfer.</summary>
    public const int MergePartSize = 1024 * 1024;

    /// <summary>How long such a call, or a transfer between two calls, may make no progress.</summary>
    public const int MergeCallTimeMaxMs = 120_000;

    /// <summary>Bytes of deltas that a group keeps for sites that lag. Beyond that they get whole records.</summary>
    public const int MergeTailSizeMax = 2 * 1024 * 1024;

    /// <summary>How long a change waits for others that can travel with it.</summary>
    public const int MergeLingerMs = 20;

    /// <summary>How often a site without a standing link is asked what it lacks, since nothing tells of its new start.</summary>
    public const int MergeIdlePollMs = 600_000;

    /// <summary>Replaced changes of a replicant that are kept for sites that lag.</summary>
    public const int MergeReplacedKept = 16;

    /// <summary>Fields of a replicant that sites compare after actions.</summary>
    public const int MergeTouchedMax = 256;

    /// <summary>Segments of a field's path. JSON is read to a depth of 128.</summary>
    public const int MergeDepthMax = 132;

    /// <summary>How often a site insists between two changes of users.</summary>
    public const int MergeInsistedMax = 2;

    /// <summary>How long a change of <c>&amp;~</c> waits for the name of its token's user.</summary>
    public const int MergeAuthorWaitMaxMs = 2_000;

    /// <summary>How long a site sends another site's request as it came, before it fits one to its replica.</summary>
    public const int MergeRepeatMaxMs = 2_000;

    /// <summary>Operations of each site that a replicant's backlog names.</summary>
    public const int MergeBacklogMax = 8;

    /// <summary>Conflicts that a response warns of by name.</summary>
    public const int MergeWarningsMax = 3;

    /// <summary>Bytes by which the log of records grows at least before it is compacted.</summary>
    public const int MergeLogSlack = 1024 * 1024;

    /// <summary>Creates in one collection that a site which catches up keeps in their order. More run side by side.</summary>
    public const int MergeOrderedCreatesMax = 1_000;
}

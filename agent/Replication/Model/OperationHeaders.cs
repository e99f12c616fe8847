using System.Buffers.Text;
using System.Collections.Immutable;
using System.Globalization;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>What a create does at a site where another resource has its name.</summary>
internal enum NameConflictPolicy
{
    /// <summary>The create fails, and the resource stays the site's own.</summary>
    Fail,

    /// <summary>The resource becomes the replica if it is equal.</summary>
    AdoptIfEqual,

    /// <summary>The resource is overwritten and becomes the replica. Only an operator's command asks for this.</summary>
    Replace,
}

/// <summary>Headers that agents record with an operation for each other. No service gets them, and no client can set them.</summary>
internal static class OperationHeaders
{
    private const string Prefix = "Cheops-";
    private const string NameConflict = "Cheops-Taken";
    private const string Shares = "Cheops-Shares";
    private const string Copy = "Cheops-Copy";
    private const string Repairs = "Cheops-Repairs";
    private const string Project = "project=";
    private const string Replaces = "Cheops-Replaces";
    private const string Done = "Cheops-Done";
    private const string Vanishes = "Cheops-Vanishes";
    private const string Keeps = "Cheops-Keeps";
    private const string Ties = "Cheops-Ties";
    private const string Author = "Cheops-Author";
    private const string Asks = "Cheops-Asks";
    private const string Changed = "Cheops-Changed";
    private const string Spared = "Cheops-Spared";
    private const string Positions = "Cheops-Positions";
    private const string Elements = "Cheops-Elements";
    private const string Awaits = "Cheops-After";
    private const string Follows = "Cheops-Follows";
    private const string Scope = "Cheops-Scope";
    private const string Effect = "Cheops-Effect";
    private const string Failed = "Cheops-Failed";
    private const string Fields = "Cheops-Fields";
    private const string Automatic = "Cheops-Automatic";
    private const string Revision = "Cheops-Revision";
    private const string InLists = "Cheops-In-Lists";

    /// <summary>The status of an operation that was not executed, since a site has objected. Its origin tries once more.</summary>
    public const int Objected = 424;

    /// <summary>The header with the sites that a request had passed before its operation's origin (<see cref="Mesh.Via"/>).</summary>
    public const string Via = "Cheops-Via";

    /// <summary>The header with the <see cref="NamedUser"/>, for the sites that get no credential.</summary>
    public const string Named = "Cheops-Named";

    /// <summary>The header with that user's <see cref="NamedUser.RoleText"/>.</summary>
    public const string Role = "Cheops-Role";

    /// <summary>What a deletion replaces that only records that a resource is gone.</summary>
    public const string Nothing = "nothing";

    /// <summary>The headers that say by which address a client came. A service that redirects to https needs them in every read.</summary>
    public static ImmutableArray<string> Address { get; } = ["Host", "X-Forwarded-Proto", "X-Forwarded-Host", "X-Forwarded-Port"];

    public static T With<T>(this T create, NameConflictPolicy policy) where T : Operation =>
        create.WithHeader(NameConflict, policy == NameConflictPolicy.Replace ? "replace" : "equal");

    public static NameConflictPolicy NameConflictPolicyOf(Operation operation) => operation.Header(NameConflict) switch
    {
        "equal" => NameConflictPolicy.AdoptIfEqual,
        "replace" => NameConflictPolicy.Replace,
        _ => NameConflictPolicy.Fail,
    };

    public static T With<T>(this T operation, Division change) where T : Operation =>
        operation.WithHeader(Shares, change.ToString());

    /// <summary>The change of a <see cref="Division"/> that an operation carries; empty for none.</summary>
    public static string SharesOf(Operation operation) => operation.Operator == Operation.Divided ? operation.Header(Shares) : "";

    /// <summary>Records the hash of the verbatim resource that an operation replaces or deletes at the site where it has entered.</summary>
    public static T Replacing<T>(this T operation, string hash) where T : Operation =>
        operation.WithHeader(Replaces, hash);

    /// <summary>What <see cref="Replacing"/> has recorded; empty when that site had no such resource.</summary>
    public static string ReplacedBy(Operation operation) => operation.Header(Replaces);

    /// <summary>Records the revision of the origin's replica, for a request that names earlier ones by their numbers.</summary>
    public static T AtRevision<T>(this T operation, string revision) where T : Operation =>
        operation.WithHeader(Revision, Uri.EscapeDataString(revision));

    /// <summary>What <see cref="AtRevision"/> has recorded; empty for nothing.</summary>
    public static string RevisionOf(Operation operation) => Uri.UnescapeDataString(operation.Header(Revision));

    /// <summary>Records the marks of the site-specific values in the lists of the origin's replica.</summary>
    public static T WithListValues<T>(this T change, IEnumerable<string> marks) where T : Operation =>
        change.WithHeader(InLists, $",{string.Join(',', marks.Order(StringComparer.Ordinal))}");

    /// <summary>What <see cref="WithListValues"/> has recorded; null for nothing.</summary>
    public static HashSet<string>? ListValues(this Operation change) =>
        change.Header(InLists) is { Length: > 0 } marks ? [.. marks.Split(',', StringSplitOptions.RemoveEmptyEntries)] : null;

    /// <summary>Records that a site has executed a request already: as a part of a collection's deletion, or to have it judged.</summary>
    public static T DoneAt<T>(this T operation, string site) where T : Operation =>
        operation.WithHeader(Done, site);

    public static bool IsDoneAt(this Operation operation, string site) =>
        operation.Kind != OperationKind.Create && operation.Header(Done) == site;

    /// <summary>Makes a deletion one of the copies alone. A site keeps its resource, which is no replica any more.</summary>
    public static T Sparing<T>(this T deletion, string site) where T : Operation =>
        deletion.DoneAt(site).WithHeader(Keeps, site);

    public static bool SparesResourceAt(this Operation deletion, string site) => deletion.Header(Keeps) == site;

    /// <summary>
    /// Names the sites whose own resources the user takes for replicas, which needs the right to change them. In a comparison, each asks
    /// its service for that right. In a change, a site whose service refuses the change keeps its resource as its own. In a move,
    /// they get no copy.
    /// </summary>
    public static T Tying<T>(this T operation, IEnumerable<string> sites) where T : Operation =>
        operation.WithHeader(Ties, string.Join(',', sites));

    public static bool TiesAt(this Operation operation, string site) => operation.Header(Ties).Split(',').Contains(site);

    /// <summary>Records that an operation is proposed before the other sites have answered its preflight.</summary>
    public static T AsOptimistic<T>(this T operation) where T : Operation =>
        operation.WithHeader(Asks, "sites");

    public static bool IsOptimistic(this Operation operation) => operation.Header(Asks).Length > 0;

    /// <summary>Records the runs that had ended before an operation was made, oldest first.</summary>
    public static T After<T>(this T operation, List<AwaitedRun> runs) where T : Operation =>
        operation.WithHeader(Awaits, string.Join(' ', runs));

    public static string AwaitedBy(Operation operation) => operation.Header(Awaits);

    /// <summary>Records the logs of other groups and fleets whose changes come before a deletion.</summary>
    public static T Following<T>(this T deletion, IEnumerable<LogMark> marks) where T : Operation =>
        deletion.WithHeader(Follows, string.Join(' ', marks));

    public static List<LogMark> Marks(this Operation deletion) => LogMark.ParseAll(deletion.Header(Follows));

    /// <summary>Records the scope in which each site's service is to call other services.</summary>
    public static T Within<T>(this T operation, string scope) where T : Operation =>
        operation.WithHeader(Scope, scope);

    /// <summary>The scope of <see cref="Within"/>; empty for none.</summary>
    public static string ScopeOf(Operation operation) => operation.Header(Scope);

    /// <summary>An operation in another agent's question. Its origin is the site that the link proves, whatever it says.</summary>
    public static T SentBy<T>(this T operation, string site) where T : Operation =>
        operation with { Origin = site, IsOriginProven = true };

    /// <summary>Records whose credential an operation has. That is for people, and proves nothing.</summary>
    public static T By<T>(this T operation, string name) where T : Operation =>
        operation.WithHeader(Author, Uri.EscapeDataString(name));

    /// <summary>The asserted or named user, or else what <see cref="By"/> has recorded; empty when it is not known.</summary>
    public static string UserName(this Operation operation) => operation.User.Length > 0 || operation.Credentials.IsEmpty
        ? operation.User
        : NamedUserOf(operation)?.FullName ?? Uri.UnescapeDataString(operation.Header(Author));

    /// <summary>Whether an operation names its user for sites with <c>CHEOPS_USERS</c>.</summary>
    public static bool IsNamed(this Operation operation) => operation.Header(Named).Length > 0;

    /// <summary>The user that an operation names, unchecked; null for none.</summary>
    public static NamedUser? NamedUserOf(Operation operation) => NamedUserIn(operation.Headers.Span);

    /// <summary>The same of recorded headers.</summary>
    public static NamedUser? NamedUserIn(ReadOnlySpan<byte> headers) =>
        HeaderLines.ValueOf(headers, Named) is { Length: > 0 } text ? NamedUser.Parse(text, HeaderLines.ValueOf(headers, Role)) : null;

    /// <summary>Headers that name a user, in the place of any other.</summary>
    public static byte[] Naming(ReadOnlySpan<byte> headers, NamedUser user)
    {
        var named = HeaderLines.With(headers, Named, user.ToString());
        return user.Role.Length > 0 ? HeaderLines.With(named, Role, user.RoleText) : HeaderLines.Where(named, static name => name != Role);
    }

    public static T Through<T>(this T operation, string via) where T : Operation =>
        operation.WithHeader(Via, via);

    public static string ViaOf(Operation operation) => operation.Header(Via);

    /// <summary>Marks a request of the agent's own, which gets the headers of its kind's <c>copy</c>.</summary>
    /// <param name="operation">The request.</param>
    /// <param name="project">The project for which a site's own credential creates it; empty for none.</param>
    public static T AsCopy<T>(this T operation, string project) where T : Operation =>
        operation.WithHeader(Copy, Project + project);

    public static bool IsCopy(this Operation operation) => operation.Header(Copy).StartsWith(Project, StringComparison.Ordinal);

    /// <summary>The project of <see cref="AsCopy"/>; empty for none.</summary>
    public static string ProjectOf(Operation operation) => operation.IsCopy() ? operation.Header(Copy)[Project.Length..] : "";

    /// <summary>Whether an operation's body is the content that the replicas are to have.</summary>
    /// <remarks>Its method is GET: no client's operation has that, and an agent that knows no repairs changes nothing by it.</remarks>
    public static bool IsRepair(this Operation operation) => operation is { Kind: OperationKind.Update, Method: "GET", HasBody: true };

    /// <summary>A repair for some of its group's sites only.</summary>
    public static T At<T>(this T repair, IEnumerable<string> sites) where T : Operation =>
        repair.WithHeader(Repairs, string.Join(',', sites));

    public static bool RepairsAt(this Operation repair, string site) =>
        repair.Header(Repairs) is var sites && (sites.Length == 0 || sites.Split(',').Contains(site));

    /// <summary>Marks a repair that no person has asked for. A site refuses it where it might undo a client's write.</summary>
    public static T AsAutomatic<T>(this T repair) where T : Operation => repair.WithHeader(Automatic, "1");

    public static bool IsAutomatic(this Operation repair) => repair.Header(Automatic).Length > 0;

    /// <summary>A repair of some fields only, by the names that baselines give them. An agent of 0.2.0 repairs all.</summary>
    public static T Repairing<T>(this T repair, IEnumerable<uint> names) where T : Operation =>
        repair.WithHeader(Fields, "," + string.Join(',', names.Select(static name => name.ToString("x", CultureInfo.InvariantCulture))));

    /// <summary>Undoes <see cref="Repairing"/>.</summary>
    public static T RepairingAll<T>(this T repair) where T : Operation => repair.WithHeader(Fields, "");

    /// <summary>The names of <see cref="Repairing"/>; null for a repair of all fields.</summary>
    public static HashSet<uint>? RepairedFields(this Operation repair) => repair.Header(Fields) is not { Length: > 0 } listed ? null
        : [.. listed.Split(',').Select(
            static name => uint.TryParse(name, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var number) ? number : 0)];

    /// <summary>Records a request's effect with it, for a protocol that has no outcomes. It is left out where there is no room.</summary>
    public static T WithEffect<T>(this T request, ReadOnlyMemory<byte>? effect) where T : Operation =>
        effect is { } bytes && request.WithHeader(Effect, $"{request.Id} {Convert.ToBase64String(bytes.Span)}") is var recorded
        && (recorded with { Body = default }).ExceededLimit() is null
            ? recorded
            : request;

    /// <summary>Records with a request what its origin's result says to other sites, for a protocol that has no outcomes.</summary>
    public static T WithFailureOf<T>(this T request, ServiceResult result) where T : Operation =>
        ResponseRemarks.HasOwnFailure(result) && request.WithHeader(Failed, request.Id.ToString()) is var recorded
        && (recorded with { Body = default }).ExceededLimit() is null
            ? recorded
            : request;

    /// <summary>Whether <see cref="WithFailureOf"/> has recorded that the origin's response reports a failure.</summary>
    public static bool HasFailedAtOrigin(this Operation request) => request.Header(Failed) == request.Id.ToString();

    /// <summary>Records that the replica was gone after a request that is no DELETE.</summary>
    public static T AsVanishing<T>(this T request) where T : Operation =>
        request.WithHeader(Vanishes, "1") is var recorded && (recorded with { Body = default }).ExceededLimit() is null
            ? recorded
            : request;

    public static bool IsVanishing(this Operation request) => request.Header(Vanishes).Length > 0;

    /// <summary>What <see cref="WithEffect"/> has recorded; empty for none, and for a request that was derived from that one.</summary>
    public static ReadOnlyMemory<byte> RecordedEffect(this Operation request) =>
        request.Header(Effect).Split(' ') is [var id, var effect] && id == request.Id.ToString() && Base64.IsValid(effect)
            ? Convert.FromBase64String(effect)
            : default;

    /// <summary>Records the paths that a person has changed, and those of the origin's controllers that the body only repeats.</summary>
    public static T WithFields<T>(this T operation, List<string> changed, List<string> spared) where T : Operation =>
        operation.WithHeader(Changed, Listed(changed)).WithHeader(Spared, Listed(spared));

    /// <summary>The first list of <see cref="WithFields"/>; null when it is not known.</summary>
    public static List<string>? ChangedFields(this Operation operation) =>
        operation.Header(Changed) is { Length: > 0 } listed ? PathsIn(listed) : null;

    public static List<string> SparedFields(this Operation operation) => PathsIn(operation.Header(Spared));

    /// <summary>Records which elements the positions in a JSON Patch mean at its origin.</summary>
    public static T WithPositions<T>(this T operation, string positions) where T : Operation =>
        operation.WithHeader(Positions, positions);

    /// <summary>What <see cref="WithPositions"/> has recorded; empty for any other operation.</summary>
    public static string PatchPositions(this Operation operation) => operation.Header(Positions);

    /// <summary>Records the elements of which a merging patch has only a part, since its origin has the rest.</summary>
    public static T WithEditedElements<T>(this T operation, List<string> paths) where T : Operation =>
        paths.Count == 0 ? operation : operation.WithHeader(Elements, Listed(paths));

    public static List<string> EditedElements(this Operation operation) =>
        operation.Header(Elements) is { Length: > 0 } listed ? PathsIn(listed) : [];

    private static string Listed(List<string> paths) => "," + string.Join(',', paths.ConvertAll(Uri.EscapeDataString));

    private static List<string> PathsIn(string listed) =>
        [.. listed.Split(',').Select(Uri.UnescapeDataString).Where(static path => path.StartsWith('/'))];

    /// <summary>The header lines that a group's state needs at every member, so that they are not sealed.</summary>
    public static ReadOnlyMemory<byte> OfGroupState(Operation operation) =>
        SharesOf(operation).Length + AwaitedBy(operation).Length == 0 ? default : HeaderLines.Pick(operation.Headers, [Shares, Awaits]);

    /// <summary>Whether a recorded header is for agents only.</summary>
    public static bool IsForAgents(string name) => name.StartsWith(Prefix, StringComparison.Ordinal);

    /// <summary>The value of a recorded header; empty when it is absent.</summary>
    public static string Header(this Operation operation, string name) => HeaderLines.ValueOf(operation.Headers.Span, name);

    public static T WithHeader<T>(this T operation, string name, string value) where T : Operation =>
        operation with { Headers = HeaderLines.With(operation.Headers.Span, name, value) };
}

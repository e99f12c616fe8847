using System.Diagnostics.CodeAnalysis;
using System.Text;
using Cheops.Agent.Applications;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>
/// An operation as this site understands it: with its profile, the match of its path, its headers, and what its fields refer to. It is
/// made where a request or a record is read (<see cref="ReplicationContext.Decode"/>), and passed down to the request for the service.
/// </summary>
/// <remarks>
/// Each part is computed at its first use. A copy by <c>with</c> shares the parts whose source it leaves alone, and computes the others
/// anew. The object lives for one write or one attempt. Queues and records keep <see cref="Operation.AsRecorded"/>, so a backlog costs no
/// more than its bytes, and nothing that was derived from a profile outlives the agent's run. Local ids are not among the parts: the
/// index may learn one between two requests.
/// </remarks>
internal sealed record DecodedOperation : Operation
{
    private readonly ProfileSet _profiles;
    private DecodedTarget _target;
    private DecodedHeaders _headers;
    private DecodedFields? _fields;

    [SetsRequiredMembers]
    public DecodedOperation(Operation operation, ProfileSet profiles)
        : base(operation)
    {
        _profiles = profiles;
        (_target, _headers) = (new(Target, Profile.Paths), new(Headers, Profile));
    }

    /// <summary>Holds for every request that is made for this operation, or for a copy of it.</summary>
    public CallOptions Options { get; init; } = CallOptions.None;

    // ---- the profile ----

    public ServiceProfile Profile => _profiles.For(Replicant.Service);

    public ApplicationRules Rules => Profile.Rules;

    /// <summary>The profile of the operation's kind of resource; null when the service's profile does not name that kind.</summary>
    public ResourceProfile? ResourceProfile => Profile.Resources.GetValueOrDefault(Resource);

    // ---- the target ----

    /// <summary>The target without its query, with meta-ids.</summary>
    public string Path => CurrentTarget.Path;

    /// <summary>The target's query with its question mark; empty for none.</summary>
    public string Query => Target[Path.Length..];

    public MatchedPath MatchedPath => CurrentTarget.Matched;

    /// <summary>What <see cref="Path"/> names.</summary>
    public PathMatch Match => MatchedPath.Match;

    /// <summary>Whether the operation sets the resource itself to what its body says, however often it is executed.</summary>
    public bool IsDeclarative() => this is { RetrySafety: RetrySafety.Idempotent, Method: "PUT" or "PATCH", Instruction: null }
        && Path.EndsWith($"/{Replicant.MetaId}", StringComparison.Ordinal);

    /// <summary>
    /// The name of what a change does that only looks like an edit of the item: one at a further path of it, a deletion that keeps it, or
    /// a list of orders. Null for any other request.
    /// </summary>
    public string? Instruction => Kind != OperationKind.Update || ResourceProfile is not { } kind ? null : Method switch
    {
        "POST" or "GET" => null,
        _ when Profile.HasAbout && Match is { Kind: PathKind.Collection, Resource: { About: not null } other } && other.Name != kind.Name =>
            other.Name,
        "DELETE" when Match.Kind == PathKind.Item => "deleted",
        "PATCH" when kind.Orders is { } orders && Match.Kind == PathKind.Item => orders.List,
        _ => null,
    };

    // ---- the headers ----

    public DecodedHeaders DecodedHeaders => _headers.AreFrom(Headers, Profile) ? _headers : _headers = new(Headers, Profile);

    /// <summary>Whether the operation is an operator's or the agent's own.</summary>
    public bool IsSiteOperation => User.Length == 0 && Credentials.IsEmpty && !DecodedHeaders.AreOfClient;

    /// <inheritdoc cref="DecodedHeaders.MediaType"/>
    public string MediaType() => DecodedHeaders.MediaType;

    public bool IsJson() => RequestBodies.IsJson(MediaType());

    /// <summary>Whether the body is a JSON Patch (RFC 6902).</summary>
    public bool IsJsonPatch() => RequestBodies.IsJsonPatch(MediaType());

    // ---- the body ----

    /// <summary>The application's binary format, if the body is in it; else null.</summary>
    public IBodyFormat? BinaryFormat => Rules.BinaryFormatOf(Body.Span);

    /// <summary>Whether the body is JSON in the shape of the resource: a representation, or a patch that is merged with it.</summary>
    public bool IsMerged => IsJson() && BinaryFormat is null && !IsJsonPatch();

    /// <summary>The other resources that the target and the body's fields refer to.</summary>
    public RequestReferences References => CurrentFields.References;

    /// <summary>
    /// The kind whose fields the body has. Null for a part below the item, whose fields may only have the same names as the item's.
    /// </summary>
    /// <remarks>A part is the item in another form if the profile or the kind's traits say so, or if it has the item's id.</remarks>
    public ResourceProfile? KindOfBody
    {
        get
        {
            var resource = ResourceProfile;
            if (resource is null or { Traits.ActionsHaveItemFields: true } || Kind == OperationKind.Create) return resource;

            if (Instruction is not null) return null;
            return Match.Kind != PathKind.Action || OperationRules.HasItemFields(Match) || CurrentFields.HasOwnId ? resource : null;
        }
    }

    private DecodedTarget CurrentTarget => _target.IsFrom(Target, Profile.Paths) ? _target : _target = new(Target, Profile.Paths);

    private DecodedFields CurrentFields => _fields is { } fields && fields.AreFrom(this) ? fields : _fields = new(this);

    /// <summary>The same operation, whose requests may fall back to other credentials.</summary>
    public DecodedOperation WithFallback(FallbackOptions fallback) => this with { Options = Options with { Fallback = fallback } };

    /// <summary>The deletion that ends the item at this operation's path.</summary>
    public DecodedOperation AsDeletion()
    {
        var ending = ItemEndings.Of(Profile, Path);
        return this with { Kind = OperationKind.Delete, Method = ending.Method, Target = ending.Target + Query };
    }

    /// <summary>Operations are equal by what is recorded of them, whatever was computed so far.</summary>
    public bool Equals(DecodedOperation? other) => base.Equals(other);

    /// <inheritdoc/>
    public override int GetHashCode() => base.GetHashCode();

    /// <inheritdoc/>
    protected override bool PrintMembers(StringBuilder builder) => base.PrintMembers(builder);

    private sealed class DecodedTarget(string target, PathMatcher paths)
    {
        public string Path => field ??= target.IndexOf('?', StringComparison.Ordinal) is >= 0 and var query ? target[..query] : target;

        public MatchedPath Matched => field ??= new(paths, Encoding.ASCII.GetBytes(Path));

        public bool IsFrom(string other, PathMatcher byPaths) => target == other && paths == byPaths;
    }

    private sealed class DecodedFields(DecodedOperation source)
    {
        private bool? _hasOwnId;

        public RequestReferences References => field ??= RequestReferences.Of(source.Profile, source);

        /// <summary>Whether the body has the id of the operation's own resource, whose kind the profile names.</summary>
        public bool HasOwnId => _hasOwnId ??= (source.ResourceProfile!.Id is { } id ? [id] : source.ResourceProfile.Rules.Fields.Ids)
            .Any(path => JsonFields.Read(path, source.Body.Span) == source.Replicant.MetaId);

        public bool AreFrom(Operation other) => source.Body.Equals(other.Body) && source.Target == other.Target
            && source.Replicant == other.Replicant && source.Resource == other.Resource;
    }
}

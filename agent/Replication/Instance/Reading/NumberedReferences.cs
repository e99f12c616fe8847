using System.Text;
using Cheops.Agent.Calls.Rewrites;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance.Reading;

/// <summary>This site has another resource than the operation's origin where the operation refers to one, or none.</summary>
/// <param name="Status">409 for another resource, 422 for none.</param>
/// <param name="Reason">For a person.</param>
internal sealed record ReferenceMismatch(int Status, string Reason)
{
    public bool IsMissing => Status == 422;
}

/// <summary>
/// Keeps a number that a site has counted up from naming another resource at another site. The origin of an operation reads what each
/// number names there, and records its <see cref="Likeness"/> with the operation. Every other site reads for itself and compares.
/// A replicant's number can name no other resource, so it only has to name one.
/// </summary>
/// <remarks>
/// All reads are the user's. What the user may not read, or what is not JSON, is not compared. Numbers in XML, protobuf or compressed
/// bodies are not found, and agents before 0.2.0 compare none. For a kind without a key, a site that catches up compares only the
/// resource's strings. A change that refers to a replica which was deleted without the agent counts as applied if the service ignores
/// unknown ids.
/// </remarks>
internal sealed class NumberedReferences(ReplicationContext context, ReplicaReader reader, IdTranslation translation)
{
    private const string Header = "Cheops-References";

    // The header has these words for each number: service, kind, path above the item, number, field, and the two hashes.
    private const int Words = 7;
    private const string None = "-";

    /// <summary>A resource that an operation names by a number.</summary>
    /// <param name="Key">Its service, the path above it with meta-ids, and the number.</param>
    /// <param name="Resource">Its kind; <see cref="None"/> for one that no profile describes.</param>
    /// <param name="Field">The field that names it; <see cref="None"/> for a parent in the path.</param>
    private sealed record Referent(ReplicantKey Key, string Resource, string Field);

    /// <summary>Whether an operation has numbers that other sites must compare.</summary>
    public static bool AreRecorded(DecodedOperation operation) => operation.Header(Header).Length > 0;

    /// <summary>Whether an operation has recorded what a number names.</summary>
    public static bool IsRecorded(DecodedOperation operation, string number) =>
        operation.Header(Header).Split(' ').Chunk(Words).Any(words => words is [_, _, _, var recorded, ..] && recorded == number);

    /// <summary>The operation with what its numbers name at this site; the same operation when it has none.</summary>
    /// <param name="operation">A create or an update, with meta-ids.</param>
    /// <param name="lease">Holds its body, if that is large.</param>
    /// <param name="withParents">Whether the numbers in its path count. An existing replicant has had them compared.</param>
    /// <param name="isShared">Whether a resource is known to be the same at all of the operation's sites.</param>
    /// <param name="cancellation">Aborts the reads.</param>
    /// <returns>Null when it has more numbers than can be recorded.</returns>
    /// <exception cref="IOException">The service cannot be asked now.</exception>
    public async Task<DecodedOperation?> RecordAsync(
        DecodedOperation operation, BlobLease lease, bool withParents, Func<ReplicantKey, bool> isShared, CancellationToken cancellation)
    {
        var referents = InPath(operation, withParents);
        foreach (var (reference, number) in await InBodyAsync(operation, lease, cancellation))
            Add(referents, operation, reference.Service, reference.Resource, number, reference.Field.Text);
        referents.RemoveAll(one => isShared(one.Key));
        if (referents.Count == 0) return operation;
        if (referents.Count(one => IdShape.IsCounted(one.Key.MetaId)) > Bounds.NumberedReferencesMax) return null;
        var recorded = await RecordAsync(operation, referents, cancellation);
        return recorded.ExceededLimit() is null ? recorded : null;
    }

    /// <summary>A read of one needed resource, with what its number names at this site.</summary>
    /// <exception cref="IOException">The service cannot be asked now.</exception>
    public Task<DecodedOperation> RecordAsync(DecodedOperation reader, Need need, CancellationToken cancellation) =>
        RecordAsync(reader, [new Referent(need.Key, need.Kind.Name, need.Reference?.Field.Text ?? None)], cancellation);

    private async Task<DecodedOperation> RecordAsync(DecodedOperation operation, List<Referent> referents, CancellationToken cancellation)
    {
        var words = new List<string>();
        foreach (var referent in referents)
        {
            var (reply, key) = (await ReadAsync(operation, referent, cancellation), referent.Key);

            // A path that only looks like an item's may fail for good with a 500.
            var isNoItem = referent.Resource == None && reply.Response?.Status is 500 or 501;
            if (reply.Response is not { } response || (ServiceStatus.IsBusy(response.Status) && !isNoItem))
                throw new IOException($"{key.DisplayPath()} cannot be read: {reply.Describe()}");
            if (LikenessOf(referent, response) is not { } likeness) continue;
            if (referent.Resource == None && !IsDeleted(operation, referent) && !Likeness.Shows(response.Body, key.MetaId)) continue;

            // A number that a client chose is a name, unless a key tells more.
            if (!likeness.IsByKey && context.ResourceOf(key, referent.Resource) is { IdChosenBy: IdChooser.Client }) continue;
            words.AddRange([key.Service, Uri.EscapeDataString(referent.Resource), key.Collection, key.MetaId]);
            words.AddRange([Uri.EscapeDataString(referent.Field), likeness.Main, likeness.Numbers]);
        }

        return words.Count == 0 ? operation : operation.WithHeader(Header, string.Join(' ', words));
    }

    /// <summary>Compares what the recorded numbers name at this site; null when nothing is seen to differ.</summary>
    /// <param name="operation">The operation.</param>
    /// <param name="isQuiet">Whether no operation is under way, so that counters must be equal too.</param>
    /// <param name="options">How to read.</param>
    /// <param name="cancellation">Aborts the reads.</param>
    /// <exception cref="IOException">The service cannot be asked now.</exception>
    public async Task<ReferenceMismatch?> CompareAsync(
        DecodedOperation operation, bool isQuiet, ReadOptions options, CancellationToken cancellation)
    {
        if (operation.Origin == context.Site || !AreRecorded(operation)) return null;
        ReferenceMismatch? missing = null;
        foreach (var words in operation.Header(Header).Split(' ', StringSplitOptions.RemoveEmptyEntries).Chunk(Words))
        {
            if (words is not [var service, var resource, var collection, var number, var field, var main, var numbers]) continue;
            var key = new ReplicantKey(service, collection, number);
            var referent = new Referent(key, Uri.UnescapeDataString(resource), Uri.UnescapeDataString(field));
            if (!IsServedHere(operation, service)) continue;

            var reply = await ReadAsync(operation, referent, cancellation, options);
            if (reply.Response is not { } response || (ServiceStatus.IsBusy(response.Status) && response.Status != 501))
                throw new IOException($"{key.DisplayPath()} cannot be read: {reply.Describe()}");
            var theirs = new Likeness(main, numbers);
            if (IdShape.IsCounted(number) && LikenessOf(referent, response)?.DiffersFrom(theirs, isQuiet) == true)
                return new(409, Differs(operation, referent, theirs));

            // A create may make its parent, and a scope may give another service to another site.
            if (response.Status is 404 or 410 && referent.Field != None && service == operation.Replicant.Service)
                missing ??= new(422, Reason(operation, referent, "no resource with that number"));
        }

        return missing;
    }

    private string Differs(DecodedOperation operation, Referent referent, Likeness theirs) =>
        Reason(operation, referent, "a different resource with that number")
        + (theirs.IsByKey ? "" : ". If the two are the same, name their identifying fields as \"naturalKey\" in the profile");

    private string Reason(DecodedOperation operation, Referent referent, string found)
    {
        var (path, place) = (referent.Key.DisplayPath(), referent.Field == None ? "the path" : $"'{referent.Field}'");
        var advice = operation.Operator == Operation.OfFleet
            ? "write that resource with the fleet's scope, then write this one again"
            : $"run {referent.Key.Advice("add-site", context.Site)} at {operation.Origin} first";
        return $"{place} names {path} of {operation.Origin}, and {context.Site} has {found}; "
            + context.AdviseCopy(referent.Key, referent.Resource, advice);
    }

    // ---- finding the numbers ----

    private List<Referent> InPath(DecodedOperation operation, bool withParents)
    {
        var (referents, service, profile) = (new List<Referent>(), operation.Replicant.Service, operation.Profile);
        var path = operation.Path.TrimEnd('/');
        var match = operation.MatchedPath.MatchOf(Encoding.ASCII.GetBytes(path));
        var action = Encoding.ASCII.GetString(match.Action);
        if (action.LastIndexOf('/') is > 0 and var last && IdShape.Of(action.AsSpan(last + 1)) == IdKind.Number)
        {
            foreach (var below in match.Resource!.IdsBelow.Where(below => below.Path == action[..last]))
                Add(referents, operation, below.Service, below.Resource, action[(last + 1)..], below.Path);

            // No kind translates this number. Only a deletion is compared, since any other change alters what it would be compared by.
            if (referents.Count == 0 && operation.Method == "DELETE" && IdShape.IsCounted(action.AsSpan(last + 1)))
                referents.Add(new(new(service, path[..path.LastIndexOf('/')], action[(last + 1)..]), None, None));
        }

        // The last segment is the collection's name, or the id of the operation's own resource.
        var segments = withParents ? path[..^action.Length].Split('/') : [];
        for (var at = 2; at < segments.Length - 1; at++)
        {
            if (!IdShape.IsCounted(segments[at])) continue;
            var key = new ReplicantKey(service, string.Join('/', segments[..at]), segments[at]);
            var parent = profile.Paths.Match(Encoding.ASCII.GetBytes(key.ItemPath()));
            referents.Add(new Referent(key, parent.Kind == PathKind.Item ? parent.Resource!.Name : None, None));
        }

        return referents;
    }

    private static async Task<List<DeclaredReference>> InBodyAsync(
        DecodedOperation operation, BlobLease lease, CancellationToken cancellation)
    {
        if (operation.ResourceProfile is not { References.IsEmpty: false } resource || !NumberReader.Reads(operation.MediaType()))
            return [];
        var numbers = new NumberReader(resource.References, operation.MediaType());
        numbers.Feed(operation.Body.Span);
        if (operation.BodyHash.IsEmpty) return numbers.Complete();
        await using var blob = new ContentBody(await lease.OpenAsync(operation.BodyHash, operation.BodySize, cancellation));
        for (ReadOnlyMemory<byte> piece; !(piece = await blob.ReadAsync()).IsEmpty;) numbers.Feed(piece.Span);
        return numbers.Complete();
    }

    // A kind whose path has a variable that the request does not give cannot be read.
    private void Add(List<Referent> referents, DecodedOperation operation, string service, string resource, string number, string field)
    {
        var own = operation.Replicant.Service;
        if (service == Profile.AnyService) service = own;

        // A replicant's number names it or nothing, and another service need not have it at the same site.
        if (service != own && !IdShape.IsCounted(number)) return;
        var profile = context.Profiles.For(service);
        if (!IsServedHere(operation, service) || profile.Resources.GetValueOrDefault(resource) is not { } kind) return;
        var match = service == own ? operation.Match : default;
        if (ResourcePaths.AboveItemsNear(kind, match) is not { Length: > 0 } above) return;
        var key = new ReplicantKey(service, above, number);
        referents.RemoveAll(one => one.Key == key);
        referents.Add(new Referent(key, resource, field));
    }

    // ---- reading ----

    private bool IsServedHere(DecodedOperation operation, string service) =>
        service == operation.Replicant.Service || context.Mesh.Sites.Any(site => site.IsSelf && site.Services.ContainsKey(service));

    // An operator's copy has no user's credential.
    private async Task<ServiceReply> ReadAsync(
        DecodedOperation operation, Referent referent, CancellationToken cancellation, ReadOptions options = ReadOptions.None)
    {
        var (key, path) = (referent.Key, referent.Key.ItemPath());
        if (!IdShape.IsCounted(key.MetaId)) path = translation.Translate(path, context.ProfileOf(key), key.Service, Direction.ToLocal);
        if (operation.IsSiteOperation) options = ReadOptions.WithFallback;
        var user = operation with { Replicant = key };
        var reply = await reader.GetAsync(user, path, options, cancellation);

        // A service whose paths have a format suffix may show a parent only with it.
        if (referent.Resource == None && IdNames.SuffixOf(operation.Path) is [_, ..] suffix && reply.Response is { } plain
            && (plain.Status is 404 or 406 or 422 || (plain.Status == 200 && !JsonTree.IsObject(plain.Body.Span))))
        {
            reply = await reader.GetAsync(user, path + suffix, options, cancellation);
        }

        return reply.Response is { Status: 404 or 405 or 501 } && IsDeleted(operation, referent)
            ? await ListedParts.FindAsync(reader, user, options, cancellation) ?? reply
            : reply;
    }

    // Whether the operation deletes the resource, which is below an item and of no kind in the profile.
    private static bool IsDeleted(DecodedOperation operation, Referent referent) =>
        operation.Method == "DELETE" && referent.Resource == None && referent.Key.ItemPath() == operation.Path.TrimEnd('/');

    private Likeness? LikenessOf(Referent referent, BufferedResponse response)
    {
        if (response.Status != 200) return null;
        var (key, profile) = (referent.Key, context.ProfileOf(referent.Key));
        var body = translation.Translate(response.Body, key.ItemPath(), profile, key.Service, Direction.ToMeta);
        return Likeness.Of(context.ResourceOf(key, referent.Resource), profile.Rules.Fields, body);
    }
}

using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Calls.Rewrites;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance.Copies;

/// <summary>The operations that create a replica at another site, or why there are none.</summary>
/// <param name="Copies">The create, followed by the PUTs of its data.</param>
/// <param name="Refusal">Why the replica cannot be copied, for good; empty when it can.</param>
internal readonly record struct CopyResult(ImmutableArray<Operation> Copies, string Refusal)
{
    /// <summary>The repair after the copies. It adds parts and states, and fails unless the new replica equals the original.</summary>
    public DecodedOperation? Completion { get; init; }

    /// <summary>The copies with their completion, as far as an entry holds them.</summary>
    public ImmutableArray<Operation> All => Completion is null || Copies.Length == Bounds.MoveCopiesMax ? Copies : Copies.Add(Completion);
}

/// <summary>This site's replica, as the original of copies and repairs.</summary>
/// <param name="Template">The operation that the copies are derived from. Their ids follow its id.</param>
/// <param name="Record">The replicant.</param>
/// <param name="Read">What was read.</param>
/// <param name="Refusal">Why there is no original, for good; empty when there is one.</param>
internal sealed record Original(DecodedOperation Template, ReplicantRecord Record, ContentRead? Read, string Refusal = "")
{
    /// <summary>Whether the reason for the refusal is that the replica is gone.</summary>
    public bool IsGone { get; init; }

    /// <summary>Whether the resource is no replicant yet, so that nothing shows how it was made.</summary>
    public bool IsNew { get; init; }

    public ResourceContent Content => Read!.Content!;
}

/// <summary>
/// Turns this site's replica into operations that create it elsewhere. The representation becomes a create, by the method that made the
/// replicant. Each path with data that the profile names below the item becomes a PUT. A repair follows, which completes the copy.
/// </summary>
/// <remarks>
/// The current state is copied, because replaying the history would need every patch for ever. An agent before 0.2.0 does not compare its
/// copy with the original, and gets a repair as a PUT. While a group has one, a check sees no additions at that site, and forgets no
/// replicant.
/// </remarks>
internal sealed class ReplicaCopier(
    ReplicationContext context, ReplicaReader reader, ReplicaContents contents, NumberedReferences references, IdTranslation translation)
{
    /// <summary>Bytes of a body that travels within a move's opening entry; larger ones are kept by their content.</summary>
    internal const int MoveCopyBodySizeMax = 64 * 1024;

    public OperationWorkflows? Workflows { get; init; }

    public Reliances? Reliances { get; init; }

    /// <summary>Null where no baselines are kept.</summary>
    public ReplicaNotes? Notes { get; set; }

    /// <summary>Reads a replica and makes its copies.</summary>
    /// <exception cref="IOException">The service cannot be asked now.</exception>
    public async Task<CopyResult> CopyAsync(
        DecodedOperation template, ReplicantRecord record, BlobLease lease, CancellationToken cancellation) =>
        await CopyAsync(await ReadAsync(template, record, withData: false, cancellation), lease, cancellation);

    /// <summary>Reads a replica as the template's user, who makes its copies too.</summary>
    /// <exception cref="IOException">The service cannot be asked now.</exception>
    public async Task<Original> ReadAsync(DecodedOperation template, ReplicantRecord record, bool withData, CancellationToken cancellation)
    {
        var (site, key) = (context.Site, record.Key);
        template = ReplicaContents.AsCopy(template);
        if (!record.LocalIds.TryGetValue(site, out var localId))
            return new(template, record, null, $"{site} has no replica of {key}: the resource of that name is the site's own");
        if (ReplicaContents.WhyNoPath(localId) is { } noPath) return new(template, record, null, $"{key} at {site}: {noPath}");

        var query = new ContentQuery(template, localId)
        {
            OfUser = contents.UserQuery(context.ResourceOf(record), record),
            WithData = withData,
        };
        var read = await contents.ReadAsync(query, cancellation);
        if (read.Reply.IsTooLarge) return new(template, record, read, $"{key} cannot be copied: {read.Reply.Detail}");
        var status = FinalResponse(read.Reply, key).Status;
        if (read.Content is null)
        {
            var refusal = $"{key.Service} at {site} responded with {status} to a read of {key}{Explained(read.Reply)}";
            if (status is 405 or 501) refusal += $". {ProfileAdvice.ReadLine}";
            return new(template, record, read, refusal) { IsGone = read.IsGone };
        }

        // Another site's service will ask for what this one was given.
        var scope = Reliances?.ScopeOf(key) is { Length: > 0 } recorded ? recorded : Workflows?.LendersOf(key, localId);
        if (scope is { Length: > 0 } && OperationHeaders.ScopeOf(template).Length == 0) template = template.Within(scope);
        if (record.HasLostIdentity(context)) return new(template, record, read, record.DescribeLostIdentity(site));
        return read.IsOtherThan(record, context)
            ? new(template, record, read, $"the replica of {key} at {site} is missing, and another resource has its name") { IsGone = true }
            : new(template, record, read);
    }

    /// <summary>Why no copy of an original would be whole, and what to do; empty when nothing is known against one.</summary>
    public string WhyNotCopyable(Original original)
    {
        if (original.Refusal.Length > 0) return original.Refusal;
        var (key, content, resource) = (original.Record.Key, original.Content, context.ResourceOf(original.Record));
        if (!original.IsNew && Notes?.Of(key).Has(NoteMarks.OtherForm) == true)
            return $"{key} cannot be copied: {ReplicationProblems.OtherForm}. Create it again, with a scope that names the sites";
        if (!content.IsJson && FileOf(original) is null && resource is not ({ Copy.Refused.Length: > 0 } or { IsVerbatim: true }))
            return $"{key} is not represented in JSON at {context.Site}: create it again, with a scope that names the sites";
        if (resource is null) return "";

        var (copy, body) = (resource.Copy, original.Read!.Reply.Response!.Body);
        var reason = resource.WhyNeverCopied.Length > 0 ? resource.WhyNeverCopied
            : original.Record.Method != "PUT" && context.CollectionOf(key) is null
                ? "its path does not say in which collection it was created"
            : Termination.IsTerminating(resource.Rules.Resources, body) ? "it is being deleted"
            : resource.Rest is { } rest && ResourceReadiness.Of(rest, body) is { Kind: not ReadinessKind.Ready } state
                ? $"it is {state.Said}. Retry when its service has finished"
            : HiddenItems.IsHidden(resource, content.Item) ? "its value is deleted. Restore it, or write a new one, first"
            : copy.RefusedWith.FirstOrDefault(content.Has) is { } value
                ? $"no request gives a copy {value.Field}={value.Value}. Change that field first"
            : copy.Parts.FirstOrDefault(part => part.Add.IsEmpty && content.ElementsOf(part).Count > 0) is { } part
                ? $"it has {part.Name}, and the profile names no request that adds them (copy.parts.{part.Name}.add)"
            : "";
        return reason.Length == 0 ? "" : $"{key} cannot be copied: {reason}";
    }

    /// <summary>Makes the copies of an original.</summary>
    /// <param name="original">The original.</param>
    /// <param name="lease">Holds large bodies until the copies are proposed.</param>
    /// <param name="cancellation">Aborts the reads.</param>
    /// <exception cref="IOException">The service cannot be asked now.</exception>
    public async Task<CopyResult> CopyAsync(Original original, BlobLease lease, CancellationToken cancellation)
    {
        if (WhyNotCopyable(original) is { Length: > 0 } refusal) return new([], refusal);
        var (template, served, resource) = (original.Template, original.Read!.Key, context.ResourceOf(original.Record));
        var localPath = served.ItemPath(original.Record.LocalIds[context.Site]);
        var create = await WholeCreateAsync(original, lease, cancellation);

        // No operation has shown this site a resource that becomes a replicant by its copies.
        Reliances?.Note(template, original.Record.Key, original.Read.Reply.Response);

        var copies = ImmutableArray.CreateBuilder<Operation>();
        copies.Add(await WithBodyAsync(create, create.Body, lease));
        foreach (var part in ReplicaContents.DataOf(resource))
        {
            var (reply, hash, size) = await ReadDataAsync(template, localPath + part.Action, lease, cancellation);
            if (reply.Status is 204 or 404 or 405 or 410) continue;
            if (reply.Status != 200)
                return new([], $"{served} cannot be copied: "
                    + $"{served.Service} at {context.Site} responded with {reply.Status} to {part.Action}");
            if (resource!.Copy.Compares.IsEmpty && ReplicaContents.IsBytes(reply)) original.Content.SetHash(part.Action, hash.Span);
            copies.Add(Derive(template, copies.Count, MediaTypeOf(reply)) with
            {
                Kind = OperationKind.Update,
                RetrySafety = part.Idempotent ? RetrySafety.Idempotent : RetrySafety.JournalFirst,
                Method = part.Method,
                Target = served.ItemPath() + part.Action,
                BodyHash = hash,
                BodySize = size,
            });
        }

        return copies.Count + (NeedsCompletion(resource, original.Content) ? 1 : 0) > Bounds.MoveCopiesMax
            ? new([], $"{served} cannot be copied: it has data at more paths than a copy carries. Create it again, with the scope")
            : new(copies.ToImmutable(), "") { Completion = await RepairOfAsync(original, copies.Count, lease, cancellation) };
    }

    /// <summary>Whether a create and its data alone are no whole copy.</summary>
    public static bool NeedsCompletion(ResourceProfile? resource, ResourceContent content) =>
        resource is { Copy: var copy }
        && (copy.Parts.Any(part => content.ElementsOf(part).Count > 0 || part.Resource.Length > 0)
            || copy.States.Any(state => content.Has(state.Value)));

    /// <summary>Whether a POST has given its resource a name as its id, although no profile says that clients do.</summary>
    /// <remarks>References by such a name are not translated, so a copy with another id would break them.</remarks>
    public static bool ChoosesId(DecodedOperation create, ReadOnlyMemory<byte> body, string id)
    {
        if (create is not { Method: "POST", ResourceProfile: { IdChosenBy: not IdChooser.Client } kind }) return false;
        try
        {
            return IdShape.Of(id) == IdKind.Name && create.IsJson() && JsonTree.TryParse(body.Span) is JsonObject sent
                && IdsIn(sent, kind) is var (holder, names) && Array.Exists(names, name => JsonTree.TextOf(holder[name]) == id);
        }
        catch (InvalidOperationException)
        {
            // A string has half of a surrogate pair.
            return false;
        }
    }

    /// <summary>The create of a copy, with its body in memory.</summary>
    public DecodedOperation CreateOf(Original original)
    {
        var (served, resource) = (original.Read!.Key, context.ResourceOf(original.Record));
        var byPut = original.Record.Method == "PUT";
        var isFindable = resource is { IdChosenBy: IdChooser.Client } or { NaturalKey.IsEmpty: false };
        var file = FileOf(original) ?? StoredJsonOf(original);
        var create = Derive(original.Template, 0, file is null ? "application/json" : MediaTypeOf(file)) with
        {
            Kind = OperationKind.Create,
            RetrySafety = byPut ? RetrySafety.Idempotent : isFindable ? RetrySafety.VerifyByLookup : RetrySafety.JournalFirst,
            Method = byPut ? "PUT" : "POST",
            Target = byPut ? served.ItemPath() : context.CollectionOf(served) ?? served.Collection,
        };
        if (file is not null) return create.WithBody(file.Body) with { Target = create.Target + original.Content.FileQuery };
        if (resource is not { Copy.Fields.IsEmpty: false })
        {
            ReadOnlyMemory<byte> whole = WithoutId(original, resource, byPut ? served.MetaId : null);

            // A share is put in the place of the number that the copy has.
            if (original.Record.Operator != Operation.Divided) whole = create.Rules.Resources.WithoutSiteWritten(whole);
            return create.WithBody(resource is null ? whole : WithoutSiteSpecific(resource, whole));
        }

        // The service takes the project from the credential, and would refuse it in the body.
        if (resource.Project is { } field && JsonTree.At(original.Content.Item, field.Segments) is { } project)
            create = create.AsCopy(Uri.EscapeDataString(JsonTree.TextOf(project)));
        return create.WithBody(JsonTree.BytesOf(original.Content.Select(resource.Copy.Fields)));
    }

    /// <summary>The operation that brings replicas to an original's content (<see cref="OperationHeaders.IsRepair"/>).</summary>
    public async Task<DecodedOperation> RepairOfAsync(Original original, int number, BlobLease lease, CancellationToken cancellation)
    {
        var repair = await WholeRepairAsync(original, number, lease, cancellation);
        return await WithBodyAsync(repair, repair.Body, lease);
    }

    /// <summary>The create and the repair of an original without data, with their bodies in memory.</summary>
    /// <exception cref="IOException">The service cannot be asked now.</exception>
    public async Task<(DecodedOperation Create, DecodedOperation Repair)> InMemoryAsync(
        Original original, BlobLease lease, CancellationToken cancellation) =>
        (await WholeCreateAsync(original, lease, cancellation), await WholeRepairAsync(original, 0, lease, cancellation));

    private async Task<DecodedOperation> WholeCreateAsync(Original original, BlobLease lease, CancellationToken cancellation)
    {
        var create = await WithReferencesAsync(original, CreateOf(original), lease, cancellation);
        return create.Rules.Resources.WithWriters(create.Body, original.Read!.Reply.Response!.Body) is { } withWriters
            ? (create.IsCopy() ? create : create.AsCopy(project: "")).WithBody(withWriters)
            : create;
    }

    private async Task<DecodedOperation> WholeRepairAsync(Original original, int number, BlobLease lease, CancellationToken cancellation)
    {
        var repair = Derive(original.Template, number, "application/json") with
        {
            Kind = OperationKind.Update,
            RetrySafety = RetrySafety.JournalFirst,
            Method = "GET",
            Target = original.Read!.Key.ItemPath(),
        };

        // A repair that follows a copy only compares the file.
        var content = number == 0 && FileOf(original) is { } file
            ? original.Content.Encode(MediaTypeOf(file), file.Body.Span)
            : original.Content.Encode();
        return await WithReferencesAsync(original, repair.WithBody(content), lease, cancellation);
    }

    /// <summary>An operation whose body is in memory, with what its numbers name here (<see cref="NumberedReferences"/>).</summary>
    /// <exception cref="IOException">The service cannot be asked now.</exception>
    public async Task<DecodedOperation> WithReferencesAsync(
        Original original, DecodedOperation copy, BlobLease lease, CancellationToken cancellation)
    {
        // The credentials open only under the template's id. A large body is read from its blob, since no entry would hold it.
        var reading = await WithBodyAsync(copy with { Id = original.Template.Id }, copy.Body, lease, Bounds.BodyMemorySizeMax);
        var recorded = await references.RecordAsync(reading, lease, copy.Kind == OperationKind.Create, static _ => false, cancellation);
        return recorded is null
            ? throw new CommandException(409, $"{copy.Replicant} refers to more resources by number than other sites can compare")
            : copy with { Headers = recorded.Headers };
    }

    // Owners stay, as in a client's create: each site puts in its own replicas of them, and leaves out the others.
    private static ReadOnlyMemory<byte> WithoutSiteSpecific(ResourceProfile resource, ReadOnlyMemory<byte> whole)
    {
        var body = RequestBodies.WithoutSiteSpecific(resource, "application/json", whole, ValueSource.Replica);
        if (resource.Owners is not { } field || JsonTree.At(JsonTree.TryParse(whole.Span), field.Segments) is not { } owners
            || JsonTree.TryParse(body.Span) is not JsonObject root)
        {
            return body;
        }

        DocumentEditor.Put(root, FieldPointer.Of(field), owners.DeepClone());
        return JsonTree.BytesOf(root);
    }

    // What a PUT has made, and is not read as JSON, is put again byte for byte. Null for anything else.
    private BufferedResponse? FileOf(Original original) =>
        original is { Record.Method: "PUT", Content.IsJson: false, Read.Reply.Response: { } read } && ReplicaContents.IsBytes(read)
        && context.ResourceOf(original.Record) is var kind and not { IsVerbatim: true }
        && (!original.IsNew || kind is { View.IsBase64: true })
            ? read
            : null;

    // A service that has shown the very bytes of a PUT has added nothing of its own, and clients may check those bytes.
    private BufferedResponse? StoredJsonOf(Original original) =>
        original is { IsNew: false, Record: { Method: "PUT", Operator: not Operation.Divided } record, Read.Reply.Response: { } read }
        && Notes?.Of(record.Key).Has(NoteMarks.AsWritten) == true && !original.Content.OwnPaths.Any()
        && JsonNode.DeepEquals(JsonTree.TryParse(read.Body.Span), original.Content.Item)
        && context.ResourceOf(record) is null or { SiteSpecific.IsEmpty: true, Copy.Fields.IsEmpty: true, Revision: null }
            ? read
            : null;

    private static DecodedOperation Derive(DecodedOperation template, int number, string mediaType)
    {
        var added = Encoding.ASCII.GetBytes($"Accept: application/json\r\nContent-Type: {mediaType}\r\n");
        byte[] headers = [.. template.Headers.Span, .. added];
        return template with { Id = new OperationId(template.Id.Value + (UInt128)(number + 1)), Headers = headers, HasBody = true };
    }

    private static string Explained(ServiceReply reply) => reply.Detail.Length > 0 ? $"; {reply.Detail.TrimEnd()}" : "";

    private BufferedResponse FinalResponse(ServiceReply reply, ReplicantKey key) =>
        reply.Response is not { } response ? throw new IOException(reply.Detail)
        : !ServiceStatus.IsTransient(response.Status) ? response
        : throw new IOException($"{key.Service} at {context.Site} responded with {response.Status}{Explained(reply)}");

    // A service that chooses its ids must not get another site's. In a document that is put under a name, any other id is the user's.
    private byte[] WithoutId(Original original, ResourceProfile? resource, string? name)
    {
        var root = original.Content.Item.DeepClone().AsObject();

        // In such a document an 'etag' is the user's too, unless the response has it as its own.
        var tag = JsonTree.TextOf(root["etag"]).Trim('"');
        var isUsers = name is not null && !original.Read!.Reply.Response!.Header("ETag").Contains($"\"{tag}\"", StringComparison.Ordinal);
        if (resource?.Revision is null) OwnValues.RemoveRevisions(root, but: isUsers ? "etag" : "");
        if (resource?.IdChosenBy != IdChooser.Client)
        {
            var key = original.Record.Key;
            var chosen = name is null && Notes?.Of(key).Has(NoteMarks.NamedByPost) == true ? key.MetaId : null;
            var (holder, ids) = IdsIn(root, resource);
            foreach (var id in ids)
            {
                if (JsonTree.TextOf(holder[id]) is var value && value != chosen && (name is null || value == name)) holder.Remove(id);
            }
        }

        return JsonTree.BytesOf(root);
    }

    private static string MediaTypeOf(BufferedResponse response) =>
        response.Header("Content-Type") is { Length: > 0 } declared ? declared : "application/octet-stream";

    private async Task<(BufferedResponse Response, ReadOnlyMemory<byte> Hash, long Size)> ReadDataAsync(
        DecodedOperation onBehalfOf, string path, BlobLease lease, CancellationToken cancellation)
    {
        var key = onBehalfOf.Replicant;
        await using var writer = lease.Create();
        using var transfer = context.Transfers.Begin(key.ToString());
        var reply = await reader.GetAsync(
            onBehalfOf, path, ReadOptions.WithFallback, cancellation, piece => writer.AppendAsync(piece, cancellation), transfer);
        var response = FinalResponse(reply, key);
        if (response.Status != 200) return (response, default, 0);
        var (hash, size) = await lease.StoreAsync(writer, cancellation);

        // The media type is known only with the response, so ids are translated in a second pass.
        if (RequestBodies.IsJson(HeaderLines.MediaType(MediaTypeOf(response)))
            && translation.TranslatorFor(path, context.ProfileOf(key), key.Service, Direction.ToMeta) is { } translator)
        {
            (hash, size) = await TranslateAsync(hash, size, translator, lease, cancellation);
        }

        return (response, hash, size);
    }

    private static async Task<DecodedOperation> WithBodyAsync(
        DecodedOperation copy, ReadOnlyMemory<byte> body, BlobLease lease, int sizeMax = MoveCopyBodySizeMax)
    {
        if (body.Length <= UserNames.BodySizeMax(sizeMax, copy.User, copy.UserGroups)) return copy.WithBody(body);
        await using var writer = lease.Create();
        await writer.AppendAsync(body);
        var (hash, size) = await lease.StoreAsync(writer);
        return copy with { Body = default, BodyHash = hash, BodySize = size };
    }

    private static async Task<(ReadOnlyMemory<byte> Hash, long Size)> TranslateAsync(
        ReadOnlyMemory<byte> hash, long size, JsonTranslator translator, BlobLease lease, CancellationToken cancellation)
    {
        await using var stored = new ContentBody(await lease.OpenAsync(hash, size, cancellation));
        var translated = new TranslatedBody(stored, translator);
        await using var writer = lease.Create();
        for (ReadOnlyMemory<byte> piece; !(piece = await translated.ReadAsync()).IsEmpty;) await writer.AppendAsync(piece, cancellation);
        return await lease.StoreAsync(writer, cancellation);
    }

    private static (JsonObject Holder, string[] Names) IdsIn(JsonObject root, ResourceProfile? resource)
    {
        var holder = resource?.Id is { Segments.Length: 2 } path && root[path.Segments[0]] is JsonObject inner ? inner : root;
        return (holder, resource?.Id is { } declared
            ? [declared.Segments[^1]]
            : [.. holder.Select(static member => member.Key).Where(IsId)]);

        static bool IsId(string name) => FieldOwnership.Of(name, default).IsAny(FieldOwner.AssignedId);
    }
}

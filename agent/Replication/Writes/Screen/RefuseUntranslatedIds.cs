using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Screen;

/// <summary>
/// Refuses a write with the id of a replica in a place where it is not translated, if the sites have different ids for that replica. Each
/// site would get the same value, and it would name another resource there, or none.
/// </summary>
/// <remarks>
/// A site's counter gives small numbers that are in every body, so such a number counts only under a name that fits its collection. Any
/// other id needs a name that ends in a word for an id, and a number that an agent has generated needs no name.
/// </remarks>
internal sealed class RefuseUntranslatedIds(
    ReplicationContext context, ReplicantStore store, ReplicaReader reader, Predicate<Operation>? sendsResult = null) : IWriteStep
{
    /// <summary>Most fields of one request that <c>cheops profile try</c> is warned of.</summary>
    private const int WarnedFieldsMax = 8;

    private const string SendJson = "Ids in forms and JSON Patches are not translated, so send JSON, and upload any file by itself";

    private readonly string _site = context.Site;

    /// <summary>Where a request has a value, as far as its translation goes.</summary>
    private enum Carrier
    {
        Query,
        Json,

        /// <summary>A form or a JSON Patch, in which nothing is translated.</summary>
        Plain,
    }

    /// <summary>The step for an operator that sends other sites what a read shows after some writes, instead of their requests.</summary>
    public RefuseUntranslatedIds SendingResultOf(Predicate<Operation> writes) => new(context, store, reader, writes);

    public bool AppliesTo(WriteContext write) =>
        write is { IsShared: true, Operation.ResourceProfile: { Traits.NamesAllSiteFields: false, IsVerbatim: false, HasSlashes: false } }
        && store.Hints.MayHaveCollections(write.Request.Service);

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        if (await FindAsync(write) is not var (named, record, isCertain, carrier)) return null;
        var operation = write.Operation;

        // Only a user whom the service lets in learns which resources are replicas.
        var path = record.Key.ItemPath(record.LocalIds[_site]);
        var read = (await reader.GetAsync(operation, path, ReadOptions.Outline, context.Closing)).Response;
        if (read is { Status: 401 }) return isCertain ? new WriteOutcome.Relay(read) : null;

        var collection = record.Key.Collection;
        var advice = carrier != Carrier.Plain ? ReferenceAdvice.For(operation, named.Field, collection, context.ResourceOf(record))
            : IsReference(operation, named) || PathCandidates.PathIn(named.Value) is not null ? SendJson
            : $"{SendJson}. {ReferenceAdvice.For(operation, named.Field, collection, context.ResourceOf(record))}";
        if (isCertain)
        {
            return ReplicationProblems.NotReplicable(
                $"'{named.Field}' has the id of a replicant in {collection}, and that id does not name it at every site. "
                + $"Nothing was changed. {advice}. If the field is no such id, give that kind \"siteFields\": \"listed\"");
        }

        write.Warn($"'{named.Field}' has the id of a replicant in {collection}, which may get another id at other sites. {advice}");
        return null;
    }

    // The first value that is certain, else the first that is suspect.
    private async ValueTask<Suspect?> FindAsync(WriteContext write)
    {
        store.Hints.Complete(store);
        var (operation, suspects) = (write.Operation, new List<Suspect>());
        var warnedFields = write.Request.Exchange.Observation is null ? null : new HashSet<string>();

        // What a read shows is JSON, whatever the request was.
        var isRead = sendsResult?.Invoke(operation) == true;
        var isJson = RequestBodies.IsJson(operation.MediaType()) && !RequestBodies.IsJsonPatch(operation.MediaType());
        var (inQuery, inBody) = (isRead ? Carrier.Json : Carrier.Query, isRead || isJson ? Carrier.Json : Carrier.Plain);
        if (operation.Query.Length < 2 || !ValueReader.InQuery(operation.Query[1..]).Any(value => IsCertain(value, inQuery)))
            await ReadBodyAsync(write, value => IsCertain(value, inBody));
        return suspects.FirstOrDefault();

        bool IsCertain(NamedValue value, Carrier carrier)
        {
            if (warnedFields is { Count: < WarnedFieldsMax } && WarningOfOwnNumber(write, value) is { } text
                && warnedFields.Add(value.Field))
            {
                write.Warn(text);
            }

            if (Judge(write, value, carrier) is not { } suspect || (!suspect.IsCertain && suspects.Count > 0)) return false;
            suspects.Insert(0, suspect);
            return suspect.IsCertain;
        }
    }

    private static async Task ReadBodyAsync(WriteContext write, Func<NamedValue, bool> isWanted)
    {
        var (operation, type) = (write.Operation, write.Operation.MediaType());
        if (!NumberReader.Reads(type)) return;

        var values = new ValueReader(type, isWanted);
        values.Feed(operation.Body.Span);
        if (!operation.BodyHash.IsEmpty)
        {
            await using var body = new ContentBody(await write.Lease.OpenAsync(operation.BodyHash, operation.BodySize, write.Cancellation));
            for (ReadOnlyMemory<byte> piece; !(piece = await body.ReadAsync()).IsEmpty;) values.Feed(piece.Span);
        }

        values.Complete();
    }

    private Suspect? Judge(WriteContext write, NamedValue value, Carrier carrier)
    {
        var (operation, service) = (write.Operation, write.Request.Service);
        var (id, collections) = carrier == Carrier.Plain && PathCandidates.PathIn(value.Value) is { } url
            ? (Uri.UnescapeDataString(IdNames.WithoutSuffix(url[(url.LastIndexOf('/') + 1)..])),
                [store.MetaPathOf(service, url[..url.LastIndexOf('/')]) + IdNames.SuffixOf(url)])
            : (value.Value, CollectionsFor(operation, value));
        foreach (var collection in collections)
        {
            if (store.WithId(new(service, collection, id)) is not { } record || record.Key == operation.Replicant) continue;
            if (IsEachSitesOwn(operation, value, record, carrier)) return null;

            var ids = write.Sites.Append(_site).Select(site => record.AddressAt(site)?.Id).ToList();
            var isUnknown = ids.Contains(null) || write.Policy.HasUnlistedSites;
            if (ids.Exists(there => there is not null && there != id) || (isUnknown && IdShape.IsMadeNumber(record.Key.MetaId)))
                return new(value, record, IsCertain: true, carrier);
            if (isUnknown && MayGetOtherId(record, id)) return new(value, record, IsCertain: false, carrier);
        }

        return null;
    }

    // Such a number may be right, so only 'cheops profile try' is told. The sites' reads would show the same number, and pass for equal.
    private string? WarningOfOwnNumber(WriteContext write, NamedValue value)
    {
        var (operation, service) = (write.Operation, write.Request.Service);
        if (!IdShape.IsCounted(value.Value) || IsReference(operation, value) || IsOwnField(operation, value)) return null;
        if (CollectionsFor(operation, value).ToList() is not [var collection, ..] all) return null;
        if (all.Exists(one => store.WithId(new(service, one, value.Value)) is not null)) return null;
        var kind = operation.Profile.Paths.Match(Encoding.ASCII.GetBytes(collection)).Resource;
        return $"'{value.Field}' may have a number of {collection} that names another resource at each site, and no site compares it. "
            + ReferenceAdvice.For(operation, value.Field, collection, kind);
    }

    private bool MayGetOtherId(ReplicantRecord record, string id) => record.Method == "POST" && IdShape.IsUnique(id)
        && context.ResourceOf(record) is not { IdChosenBy: IdChooser.Client };

    private IEnumerable<string> CollectionsFor(DecodedOperation operation, NamedValue value)
    {
        var (key, hints) = (operation.Replicant, store.Hints);
        var words = IdNames.WordsOf(value.Name);
        if (IdNames.IsBare(words)) return [];
        var named = IdNames.NounsOf(words, value.IsInList)
            .SelectMany(noun => noun == "parent" ? [key.Collection] : hints.Collections.Named(key.Service, noun));
        return IdShape.IsMadeNumber(value.Value) || (!IdShape.IsCounted(value.Value) && IdNames.IsId(words))
            ? named.Union(hints.CollectionsWith(key.Service, value.Value)).Union(hints.Collections.Named(key.Service, null))
            : named;
    }

    // Whether each site gets its own id in the value's place, or the profile says that the field needs none.
    private bool IsEachSitesOwn(DecodedOperation operation, NamedValue value, ReplicantRecord record, Carrier carrier)
    {
        var resource = store.ResourceOf(record.Key, record.Resource, record.Key.MetaId);
        return IsOwnField(operation, value) || carrier switch
        {
            Carrier.Json => IsReference(operation, value),
            Carrier.Query => value.Value == record.Key.MetaId && TranslatedParameters.Reach(
                operation.Profile, operation.Path, value.Field, value.Value, one => one == resource || one == record.Key.Collection),
            _ => false,
        };
    }

    private static bool IsOwnField(DecodedOperation operation, NamedValue value) =>
        operation.ResourceProfile!.SiteSpecific.Concat(BodyFields.IdsOf(operation.ResourceProfile)).Any(field => IsIn(field, value));

    private static bool IsReference(DecodedOperation operation, NamedValue value) =>
        operation.ResourceProfile!.References.Any(reference => IsIn(reference.Field, value));

    // A list or an envelope may stand around the resource, and a parameter has only the field's last name.
    private static bool IsIn(FieldPath field, NamedValue value) =>
        value.Field == field.Text || value.Field == Forms.NameOf(field) || value.Field == field.Segments[^1]
        || (value.Field.EndsWith($".{field.Text}", StringComparison.Ordinal) && !IdNames.IsBare(field.Text));

    /// <param name="IsCertain">Whether the ids are known to differ. A site that has still to make its replica may give it the same.</param>
    private sealed record Suspect(NamedValue Value, ReplicantRecord Record, bool IsCertain, Carrier Carrier);
}

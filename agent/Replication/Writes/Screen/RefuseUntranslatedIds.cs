using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;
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
internal sealed class RefuseUntranslatedIds(ReplicationContext context, ReplicantStore store, ReplicaReader reader) : IWriteStep
{
    private readonly string _site = context.Site;

    private enum Carrier
    {
        Query,
        Json,
        Form,
    }

    public bool AppliesTo(WriteContext write) =>
        write is { IsShared: true, Operation.ResourceProfile: { Traits.NamesAllSiteFields: false, IsVerbatim: false, HasSlashes: false } }
        && store.Hints.MayHaveCollections(write.Request.Service);

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        store.Hints.Complete(store);
        var (operation, suspects) = (write.Operation, new List<Suspect>());
        if (operation.Query.Length < 2 || !ValueReader.InQuery(operation.Query[1..]).Any(value => IsCertain(value, Carrier.Query)))
        {
            var carrier = RequestBodies.IsJson(operation.MediaType()) ? Carrier.Json : Carrier.Form;
            await ReadBodyAsync(write, value => IsCertain(value, carrier));
        }

        if (suspects is not [var (named, record, isCertain, needsJson), ..]) return null;

        // Only a user whom the service lets in learns which resources are replicas.
        var path = record.Key.ItemPath(record.LocalIds[_site]);
        var read = (await reader.GetAsync(operation, path, ReadOptions.Outline, context.Closing)).Response;
        if (read is { Status: 401 }) return isCertain ? new WriteOutcome.Relay(read) : null;

        var advice = (needsJson ? "Ids in forms are not translated, so send JSON. " : "") + AdviceFor(operation, named, record);
        if (isCertain)
        {
            return ReplicationProblems.NotReplicable(
                $"'{named.Field}' has the id of a replicant in {record.Key.Collection}, and that id does not name it at every site. "
                + $"Nothing was changed. {advice}. If the field is no such id, give that kind \"siteFields\": \"listed\"");
        }

        write.Warn(
            $"'{named.Field}' has the id of a replicant in {record.Key.Collection}, which may get another id at other sites. {advice}");
        return null;

        bool IsCertain(NamedValue value, Carrier carrier)
        {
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
        foreach (var collection in CollectionsFor(operation, value))
        {
            if (store.WithId(new(service, collection, value.Value)) is not { } record || record.Key == operation.Replicant) continue;

            // A fleet's followers get what a read shows, and never the request.
            if (write.Policy.HasUnlistedSites) carrier = Carrier.Json;
            if (IsEachSitesOwn(operation, value, record, carrier)) return null;

            var ids = write.Sites.Append(_site).Select(site => record.AddressAt(site)?.Id).ToList();
            var isUnknown = ids.Contains(null) || write.Policy.HasUnlistedSites;
            if (ids.Exists(id => id is not null && id != value.Value) || (isUnknown && IdShape.IsMadeNumber(record.Key.MetaId)))
                return new(value, record, IsCertain: true, carrier == Carrier.Form);
            if (isUnknown && MayGetOtherId(record, value)) return new(value, record, IsCertain: false, carrier == Carrier.Form);
        }

        return null;
    }

    private bool MayGetOtherId(ReplicantRecord record, NamedValue value) => record.Method == "POST" && IdShape.IsUnique(value.Value)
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
        var (kind, resource) = (operation.ResourceProfile!, store.ResourceOf(record.Key, record.Resource, record.Key.MetaId));
        return kind.SiteSpecific.Concat(BodyFields.IdsOf(kind)).Any(field => IsIn(field, value)) || carrier switch
        {
            Carrier.Json => kind.References.Any(reference => IsIn(reference.Field, value)),
            Carrier.Query => value.Value == record.Key.MetaId && TranslatedParameters.Reach(
                operation.Profile, operation.Path, value.Field, value.Value, one => one == resource || one == record.Key.Collection),
            _ => false,
        };
    }

    // A list or an envelope may stand around the resource, and a parameter has only the field's last name.
    private static bool IsIn(FieldPath field, NamedValue value) =>
        value.Field == field.Text || value.Field == Forms.NameOf(field) || value.Field == field.Segments[^1]
        || (value.Field.EndsWith($".{field.Text}", StringComparison.Ordinal) && !IdNames.IsBare(field.Text));

    private string AdviceFor(DecodedOperation operation, NamedValue named, ReplicantRecord record)
    {
        var (own, other) = (operation.ResourceProfile!, context.ResourceOf(record));
        var isDescribed = other is { Collection.IsConvention: false };
        var collection = record.Key.Collection;
        var name = isDescribed ? other!.Name : IdNames.WithoutSuffix(collection[(collection.LastIndexOf('/') + 1)..]);
        var kind = own.Collection.IsConvention ? $"the kind with {PathsOf(operation.Replicant.Collection)}" : own.Name;
        var field = named.Field.StartsWith($"{FieldPath.Each}.", StringComparison.Ordinal) ? named.Field[3..] : named.Field;
        var advice =
            $"In a profile, give {kind} \"references\": {{\"{field}\": {{\"resource\": \"{name}\", \"dependency\": \"reliance\"}}}}";
        return isDescribed ? advice : $"{advice}, and add the kind \"{name}\": {{{PathsOf(collection)}}}";
    }

    // The members of a kind, for a collection whose parents have meta-ids.
    private static string PathsOf(string collection)
    {
        var (segments, suffix) = (collection.Split('/'), IdNames.SuffixOf(collection));
        var path = string.Join(
            '/', segments.Select(static (one, at) => IdShape.Of(one) == IdKind.Name ? IdNames.WithoutSuffix(one) : $"{{parent{at}}}"));
        return $"\"collection\": \"{path}{suffix}\"" + (suffix.Length == 0 ? "" : $", \"item\": \"{path}/{{id}}{suffix}\"");
    }

    /// <param name="IsCertain">Whether the ids are known to differ. A site that has still to make its replica may give it the same.</param>
    /// <param name="NeedsJson">Whether the id is in a form, where no profile would have it translated.</param>
    private sealed record Suspect(NamedValue Value, ReplicantRecord Record, bool IsCertain, bool NeedsJson);
}

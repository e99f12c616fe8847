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
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Screen;

/// <summary>
/// Refuses a write with the id of a replica in a field that no profile describes, if the sites have different ids for that replica. Each
/// site would get the same value, and it would name another resource there, or none.
/// </summary>
/// <remarks>
/// A site's counter gives small numbers that are in every body, so such a number counts only under a name that fits its collection. Any
/// other id needs a name that ends in a word for an id, and a number that an agent has generated needs no name.
/// </remarks>
internal sealed class RefuseUntranslatedIds(ReplicationContext context, ReplicantStore store, ReplicaReader reader) : IWriteStep
{
    private readonly string _site = context.Site;

    public bool AppliesTo(WriteContext write) =>
        write is { IsShared: true, Operation.ResourceProfile: { Traits.NamesAllSiteFields: false, IsVerbatim: false, HasSlashes: false } }
        && store.Hints.MayHaveCollections(write.Request.Service);

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        store.Hints.Complete(store);
        var (operation, suspects) = (write.Operation, new List<Suspect>());
        await ReadAsync(write, value =>
        {
            if (Judge(write, value) is not { } suspect || (!suspect.IsCertain && suspects.Count > 0)) return false;
            suspects.Insert(0, suspect);
            return suspect.IsCertain;
        });
        if (suspects is not [var (named, record, isCertain), ..]) return null;

        // Only a user whom the service lets in learns which resources are replicas.
        var path = record.Key.ItemPath(record.LocalIds[_site]);
        var read = (await reader.GetAsync(operation, path, ReadOptions.Outline, context.Closing)).Response;
        if (read is { Status: 401 }) return isCertain ? new WriteOutcome.Relay(read) : null;

        var advice = AdviceFor(operation, named, record);
        if (isCertain)
        {
            return ReplicationProblems.NotReplicable(
                $"'{named.Field}' has the id of a replicant in {record.Key.Collection}, and that id does not name it at every site. "
                + $"Nothing was changed. {advice}. If the field is no such id, give that kind \"siteFields\": \"listed\"");
        }

        write.Warn(
            $"'{named.Field}' has the id of a replicant in {record.Key.Collection}, which may get another id at other sites. {advice}");
        return null;
    }

    private static async Task ReadAsync(WriteContext write, Func<NamedValue, bool> isWanted)
    {
        var (operation, type) = (write.Operation, write.Operation.MediaType());
        if (operation.Query is [_, .. var query] && ValueReader.InParameters(query).Any(one => IdNames.IsId(one.Name) && isWanted(one)))
            return;
        if (type == Forms.Encoded && ValueReader.InParameters(Encoding.UTF8.GetString(operation.Body.Span)).Any(isWanted)) return;
        if (!RequestBodies.IsJson(type)) return;

        var values = new ValueReader(RequestBodies.IsJsonPatch(type), isWanted);
        values.Feed(operation.Body.Span);
        if (operation.BodyHash.IsEmpty) return;
        await using var body = new ContentBody(await write.Lease.OpenAsync(operation.BodyHash, operation.BodySize, write.Cancellation));
        for (ReadOnlyMemory<byte> piece; !(piece = await body.ReadAsync()).IsEmpty;) values.Feed(piece.Span);
    }

    private Suspect? Judge(WriteContext write, NamedValue value)
    {
        var (operation, service) = (write.Operation, write.Request.Service);
        foreach (var collection in CollectionsFor(operation, value))
        {
            if (store.WithId(new(service, collection, value.Value)) is not { } record || record.Key == operation.Replicant) continue;
            if (IsDescribed(operation.ResourceProfile!, value)) return null;

            var ids = write.Sites.Append(_site).Select(site => record.AddressAt(site)?.Id).ToList();
            var isUnknown = ids.Contains(null) || write.Policy.HasUnlistedSites;
            if (ids.Exists(id => id is not null && id != value.Value) || (isUnknown && IdShape.IsMadeNumber(record.Key.MetaId)))
                return new(value, record, IsCertain: true);
            if (isUnknown && MayGetOtherId(record, value)) return new(value, record, IsCertain: false);
        }

        return null;
    }

    private bool MayGetOtherId(ReplicantRecord record, NamedValue value) => record.Method == "POST" && IdShape.IsUnique(value.Value)
        && context.ResourceOf(record) is not { IdChosenBy: IdChooser.Client };

    private IEnumerable<string> CollectionsFor(DecodedOperation operation, NamedValue value)
    {
        var (key, hints) = (operation.Replicant, store.Hints);
        if (IdNames.IsBare(value.Name)) return [];
        var named = IdNames.NounsOf(value.Name, value.IsInList)
            .SelectMany(noun => noun == "parent" ? [key.Collection] : hints.Collections.Named(key.Service, noun));
        return IdShape.IsMadeNumber(value.Value) || (!IdShape.IsCounted(value.Value) && IdNames.IsId(value.Name))
            ? named.Union(hints.CollectionsWith(key.Service, value.Value)).Union(hints.Collections.Named(key.Service, null))
            : named;
    }

    // A list or an envelope may stand around the resource, and a parameter has only the field's last name.
    private static bool IsDescribed(ResourceProfile kind, NamedValue value) =>
        kind.References.Select(static reference => reference.Field).Concat(kind.SiteSpecific).Concat(BodyFields.IdsOf(kind))
            .Any(field => value.Field == field.Text || value.Field == Forms.NameOf(field) || value.Field == field.Segments[^1]
                || (value.Field.EndsWith($".{field.Text}", StringComparison.Ordinal) && !IdNames.IsBare(field.Text)));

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
    private sealed record Suspect(NamedValue Value, ReplicantRecord Record, bool IsCertain);
}

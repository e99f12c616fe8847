using Cheops.Agent.Fleets;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Resources;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>Finds the site's own resource that a create would make a second time. A service that chooses ids may allow that.</summary>
internal sealed class Adoption(ReplicationContext context, LocalInstance instance)
{
    private const ReadOptions Reading = ReadOptions.WithFallback | ReadOptions.ForAgent;

    // The collections without a natural key for which an incident was lately raised.
    private readonly ExpiringMap<string, bool> _doubted = new(1_024, TimeSpan.FromMinutes(10), context.Time);

    /// <summary>Adopts the resource with a local id. Null when there is none; a failure when it differs and is not overwritten.</summary>
    public delegate Task<StepResult?> Adopt(string localId, bool overwrites);

    /// <summary>The result of the adoption; null when the resource is to be created.</summary>
    public async Task<StepResult?> TryAsync(string fleet, DecodedOperation create, DecodedOperation repair, Adopt adopt, bool overwrites)
    {
        if (AdoptedRecord.IsNamedByClients(create.ResourceProfile, create.Replicant.MetaId))
            return await adopt(create.Replicant.MetaId, overwrites);
        if (instance.Ids.NaturalKeyOf(create) is not { } search) return await TryWithoutKeyAsync(fleet, create, repair, adopt);

        var namesakes = await FindOwnAsync(create, search);
        return WhyNotListed(namesakes) ?? await AdoptEqualAsync(namesakes, adopt)
            ?? (namesakes.Ids is [var first, ..] ? await adopt(first, overwrites) : null);
    }

    private static StepResult? WhyNotListed(KeyMatches found) =>
        found.LastReply.Response is { } list && !ServiceStatus.IsBusy(list.Status)
            ? null
            : new(StepState.Waiting, found.LastReply.Describe());

    private static async Task<StepResult?> AdoptEqualAsync(KeyMatches found, Adopt adopt)
    {
        foreach (var id in found.Ids)
        {
            if (await adopt(id, overwrites: false) is { State: not StepState.Failed } equal) return equal;
        }

        return null;
    }

    // A copy's body may have a time or a link of its author's site.
    private static List<string> ComparedBy(DecodedOperation repair)
    {
        if (ResourceContent.Decode(repair.Body.Span) is not { IsJson: true } content) return [];
        var names = ContentComparison.FieldsOf(repair.ResourceProfile!, false, [], content).Select(static member => member.Key);
        var repaired = repair.RepairedFields();
        return [.. names.Where(name => repaired is null || FieldNames.Covering($"/{name}", repaired.Contains) is not null)];
    }

    private Task<KeyMatches> FindOwnAsync(DecodedOperation create, (NaturalKey, string) search, bool stopsAtFirst = false) =>
        instance.Reader.FindByKeyAsync(
            create, search, Reading, context.Closing, id => instance.Ids.IsOfOtherReplicant(create.Replicant, create.Resource, id),
            stopsAtFirst);

    private async Task<StepResult?> TryWithoutKeyAsync(string fleet, DecodedOperation create, DecodedOperation repair, Adopt adopt)
    {
        var kind = create.ResourceProfile!;
        var own = await FindOwnAsync(create, instance.Ids.SearchFor(create, NaturalKey.OfValues(kind, default, [])), stopsAtFirst: true);
        if (own.Ids.Count == 0) return WhyNotListed(own);

        var values = NaturalKey.OfValues(kind, instance.Ids.ToLocal(create, create.Body).Span, ComparedBy(repair));
        var alike = await FindOwnAsync(create, instance.Ids.SearchFor(create, values));
        var result = WhyNotListed(alike) ?? await AdoptEqualAsync(alike, adopt);
        if (result is null) RaiseDoubt(fleet, create.Path);
        return result;
    }

    // The service may have the resource in an older state, and nothing tells that from one of the site's own.
    private void RaiseDoubt(string fleet, string collection)
    {
        if (_doubted.Find($"{fleet} {collection}")) return;
        _doubted.Set($"{fleet} {collection}", true);

        var doubt = $"the fleet {fleet} has created resources in {collection} beside those that {context.Site} already had. "
            + "Without a 'naturalKey' in the profile, only equal ones are recognized: look for duplicates there, and delete the older ones";
        context.Events.Publish(new DataDamaged(doubt));
    }
}

using System.Collections.Immutable;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Progress;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Reconciliation;

/// <summary>Reads a resource here, and asks what the other sites have, for a reconciliation. It changes nothing.</summary>
internal sealed class RepairObserver(ReplicationContext context, LocalInstance instance, ReplicaProbe probe, SecondPaths paths)
{
    private readonly string _site = context.Site;

    /// <summary>Observes all sites of the group. <paramref name="known"/> is null for a resource that is no replicant yet.</summary>
    /// <returns>The facts; or else the result, when the resource here can be no original.</returns>
    /// <exception cref="IOException">This site's service cannot be asked.</exception>
    public async Task<(RepairFacts? Facts, RepairResult? Unusable)> ObserveAsync(
        RepairRequest request, ReplicantRecord? known, CancellationToken cancellation)
    {
        var (group, key, principal) = (request.Group, request.Key, PrincipalFor(request, known));
        var reader = instance.Operations.Read(principal, key, request.Resource) with { Operator = request.Operator };
        if (known is null)
            reader = reader with { Replicant = key with { MetaId = instance.Ids.NewMetaId(key, request.Resource, key.MetaId) } };
        var record = known ?? AdoptedRecord.Of(reader, group.Id, context.ResourceOf(reader), _site, key.MetaId);
        var failed = group.BacklogOf(record.Key).Failed;

        request.Progress?.Watch(reader.Replicant.ToString());
        request.Progress?.Enter(Phase.Comparing);
        var original = await instance.Copier.ReadAsync(reader, record, withData: request.IsCommand, cancellation);
        if (WhyNoSource(original, isNew: known is null) is { } unusable) return (null, unusable);
        if (known is null && (request.Verdict?.WhyNoItem(original) ?? await WhyNotOwnAsync(key, original, cancellation)) is { } noItem)
            return (null, new(null, noItem));
        if (known is null) record = (original = WithAddress(original) with { IsNew = true }).Record;

        var facts = new RepairFacts(request, principal, original, WithIdentity(record, original.Read!.Identity))
        {
            IsNew = known is null,
            Failed = failed,
            WhyNeverCopied = WhyNeverCopied(reader),
        };
        var others = group.Sites.Remove(_site);
        var asked = request.Target.Length > 0 ? [request.Target] : others;
        var seen = (await AskAsync(facts, original, asked, request.IsCommand))
            .AddRange(others.RemoveRange(asked).Select(static site => new ReplicaObservation(site, ReplicaCondition.Unknown)));
        if (request.Trigger != RepairTrigger.RepairCommand) seen = LeavingContainers(reader, facts.Record, seen);
        return (facts with { Observations = request.Recreates ? WithoutDeleted(facts.Record, seen) : seen }, null);
    }

    /// <summary>The content of <see cref="RepairRequest.FoundEqual"/>; null unless that spares an observation.</summary>
    public async Task<ContentRead?> CompleteEqualAsync(RepairRequest request, ReplicantRecord? known, CancellationToken cancellation)
    {
        if (request.FoundEqual is not { } reply || known?.Key != request.Key || !request.Group.BacklogOf(known.Key).Failed.IsEmpty
            || !request.Group.Sites.All(site => known.LocalIds.ContainsKey(site) && !known.IsProvisionalAt(site)))
        {
            return null;
        }

        var reader = instance.Operations.Read(PrincipalFor(request, known), known) with { Operator = request.Operator };
        var read = await instance.Contents.CompleteAsync(new(reader, known.LocalIds[_site]), known.Key, reply, cancellation);
        return read.Content is null || read.IsOtherThan(known, context) ? null : read;
    }

    /// <summary>Observes the sites that an operator adds to a replicant; null when this site has no replica to show.</summary>
    public async Task<RepairFacts?> ObserveAddedAsync(RepairRequest request, CancellationToken cancellation)
    {
        var (record, principal) = (request.Record!, PrincipalFor(request, request.Record));
        var reader = instance.Operations.Read(principal, record) with { Operator = record.Operator };
        if (await TryReadAsync(reader, record, cancellation) is not { } original) return null;

        var facts = new RepairFacts(request, principal, original, record) { WhyNeverCopied = WhyNeverCopied(reader) };
        var seen = await AskAsync(facts, original, request.Added, isPatient: true);
        return facts with { Observations = LeavingContainers(reader, record, seen) };
    }

    /// <summary>Observes the resources that other sites have under a create's name.</summary>
    /// <remarks>Without dry runs, a site sees whether the user may change its resource only when it executes the create.</remarks>
    public async Task<ImmutableArray<ReplicaObservation>> ObserveNamesakesAsync(DecodedOperation create, IEnumerable<string> sites)
    {
        var canAsk = await instance.ChangeRight.CanAskAsync(create, context.Closing);
        var seen = await probe.ObserveAsync(
            canAsk ? create.Tying(sites) : create, Comparison.GivenFields, sites.Where(site => site != _site));
        return canAsk ? LeavingContainers(create, null, seen) : seen;
    }

    /// <summary>Asks some sites whether the user may change the resources that they have.</summary>
    public Task<ImmutableArray<ReplicaObservation>> ObserveRightsAsync(RepairFacts facts, ImmutableArray<string> sites) =>
        AskAsync(facts, facts.Original with { Template = facts.Original.Template.Tying(sites) }, sites, facts.Request.IsCommand);

    /// <summary>Reads this site's resource without its data; null when that fails.</summary>
    public async Task<Original?> TryReadAsync(DecodedOperation template, ReplicantRecord record, CancellationToken cancellation)
    {
        try
        {
            var current = await instance.Copier.ReadAsync(template, record, withData: false, cancellation);
            return current.Refusal.Length == 0 ? current : null;
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <summary>Whether two reads of this site's resource differ.</summary>
    public bool HasChanged(Original before, Original after) => context.ResourceOf(before.Record) is { } resource
        && !instance.Contents.Compare(resource, before.Record.Key, null, [], before.Content, after.Content).Differences().IsEmpty;

    public string WhyNeverCopied(Operation operation) => context.ResourceOf(operation)?.WhyNeverCopied ?? "";

    private Task<ImmutableArray<ReplicaObservation>> AskAsync(
        RepairFacts facts, Original original, ImmutableArray<string> sites, bool isPatient)
    {
        var progress = facts.Request.Progress;
        progress?.Enter(Phase.Comparing, [.. sites]);
        var described = facts.Authorize(instance.Copier.CreateOf(original)).WithBody(JsonTree.BytesOf(original.Content.Item));
        described = described with { Replicant = original.Read!.Key };
        var question = new ContentProbe(described, Comparison.Whole, original.Content) { IsPatient = isPatient };
        return probe.ObserveAsync(question with { IsUnlimited = progress?.IsUnlimited == true }, sites);
    }

    // Nothing is written to a container that a site had before, so it need not be equal.
    private ImmutableArray<ReplicaObservation> LeavingContainers(
        Operation operation, ReplicantRecord? record, ImmutableArray<ReplicaObservation> observations) =>
        !context.ResourceOf(operation).IsContainer() ? observations : ImmutableArray.CreateRange(observations, seen =>
            seen.IsInTheWay && record?.LocalIds.ContainsKey(seen.Site) != true
            && context.Mesh.Sites.Named(seen.Site)?.Has(PeerFeature.Waits) == true
                ? seen with { Condition = ReplicaCondition.Same }
                : seen);

    // A deleted replica that its service still shows is not in the way of a copy with another id.
    private ImmutableArray<ReplicaObservation> WithoutDeleted(ReplicantRecord record, ImmutableArray<ReplicaObservation> observations) =>
        AdoptedRecord.IsNamedByClients(context.ResourceOf(record), record.Key.MetaId)
            ? observations
            : [.. observations.Select(site => site.IsInTheWay ? new(site.Site, ReplicaCondition.Missing) : site)];

    private Principal PrincipalFor(RepairRequest request, ReplicantRecord? record) =>
        RepairPolicy.Of(request.Trigger).Actor != RepairActor.Operator ? request.User!
        : record is null ? Principal.Operator(request.Key.Service, context.ProfileOf(request.Key))
        : Principal.OperatorOf(record, context.ProfileOf(request.Key));

    private RepairResult? WhyNoSource(Original original, bool isNew)
    {
        if (original.IsGone) return new(null);
        if (original.Refusal.Length > 0)
        {
            var isUnreadable = original.Read?.Reply.Response?.Status == 403;
            return new(null, ReplicationProblems.NotAdopted(original.Refusal)) { IsUnreadable = isUnreadable };
        }

        if (!isNew || context.ResourceOf(original.Record) is not { } resource) return null;
        var (representation, asked) = (original.Read!.Reply.Response!.Body, original.Record.Key.MetaId);

        // Where a service ignores case, a replicant under another spelling would miss the requests that have the resource's own.
        if (resource is { IdChosenBy: IdChooser.Client, Id: { } field } && JsonFields.Read(field, representation.Span) is { } name
            && name != asked && name.Equals(asked, StringComparison.OrdinalIgnoreCase))
        {
            return new(null, ReplicationProblems.NotAdopted($"{asked} is spelled {name} at {_site}: retry with that name", 409));
        }

        if (resource.StaysHere.FirstOrDefault(mark => RequestMarks.AnyIn(resource, [mark], representation)) is not { } found) return null;
        var reason = $"{original.Record.Key.MetaId} belongs to {_site} alone, since it has {found.Field}={found.Value}";
        return new(null, ReplicationProblems.NotAdopted(reason)) { IsSiteLocal = true };
    }

    // A replica that is adopted under a second path would be at the other sites twice.
    private async Task<Problem?> WhyNotOwnAsync(ReplicantKey key, Original original, CancellationToken cancellation)
    {
        if (context.ResourceOf(original.Record) is not { } kind || !SecondPaths.MayHave(kind)) return null;
        var read = original.Read!.Reply.Response!;
        if (await paths.FindAsync(key, kind, read, GetAsync) is { } second)
        {
            return ReplicationProblems.NotReplicable(
                $"{key.DisplayPath()} {(second.Evidence == PathEvidence.Doubtful ? "may be" : "is")} the replicant "
                + $"{second.Record.Key.DisplayPath()}, so no copy was made, and nothing was changed. {second.AdviceAt(_site)}");
        }

        return kind.Collection.IsConvention && await SecondPaths.IsPositionAsync(key, read, GetAsync)
            ? ReplicationProblems.NotReplicable(
                $"{key.DisplayPath()} is a position in a list, where other sites have other elements. Nothing was changed. If the element "
                + $"has a path by an id, use that. A profile needs {ProfileAdvice.ItemLine(key.Collection, null, null)}")
            : null;

        async Task<BufferedResponse?> GetAsync(string path) =>
            (await instance.Reader.GetAsync(original.Template, path, ReadOptions.None, cancellation)).Response;
    }

    // The number that ends a path need not be the resource's id, and may be another resource's.
    private Original WithAddress(Original original)
    {
        var (record, inPath) = (original.Record, original.Record.LocalIds[_site]);
        if (context.ResourceOf(record) is not { Id: null } resource || IdShape.Of(inPath) != IdKind.Number) return original;
        if (PathCandidates.IdIn(resource, original.Read!.Reply.Response!.Body.Span) is not { } id || id == inPath) return original;
        var address = new ReplicaAddress(id, AddressKind.Elsewhere, record.Key.ItemPath(inPath));
        return original with { Record = record with { LocalIds = record.LocalIds.SetItem(_site, address.ToString()) } };
    }

    private ReplicantRecord WithIdentity(ReplicantRecord record, string identity) => record.Identities.ContainsKey(_site)
        ? record
        : record with { Identities = record.Identities.Add(_site, identity.Length > 0 ? identity : ResourceIdentity.ByName) };
}

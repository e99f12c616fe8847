using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Needs;

/// <summary>Finds out what a resource needs, and which sites have that. It changes nothing, and every read is the user's.</summary>
/// <remarks>
/// A read that this site's service fails says nothing about the resource, so each method that reads throws an <see cref="IOException"/>.
/// After such a read, <c>deep</c> ends with 503, and other writes leave the verdict to the services. A 404 at every site is called missing
/// only where the agent asserts the user: other services may hide a resource behind it.
/// Of a custom resource, only its namespace, its definition and a pod template at <c>spec.template</c> are known. Names in arguments,
/// annotations and selectors are no references.
/// </remarks>
internal sealed class NeedFinder(
    ReplicationContext context, GroupRegistry groups, ResourceIndex index, LocalInstance instance, ReplicaProbe probe, Preflight preflight,
    ReplicaChecks checks)
{
    private static readonly byte[] NoFields = "{}"u8.ToArray();

    private readonly LookupPatience _patience = new(context);

    /// <summary>What a resource needs by its path and by a body in JSON.</summary>
    public List<Need> In(ReplicantKey key, string resource, ReadOnlyMemory<byte> body) =>
        new RequestReferences(context.ProfileOf(key), context.ResourceOf(key, resource), key.Collection, key.ItemPath(), body)
            .Needs(context.Profiles);

    /// <summary>The same for a body that this site's service shows. What the site has added, other sites add for themselves.</summary>
    public List<Need> InShown(ReplicantKey key, string resource, ReadOnlyMemory<byte> shown) =>
        In(key, resource, context.ResourceOf(key, resource)?.Rules.Resources.WithoutSiteWritten(shown) ?? shown);

    /// <summary>What a resource of this site needs as it is now. Of one that the user may not read, only its containers.</summary>
    public Task<List<Need>> OfAsync(Need resource, Principal user) => OfAsync(resource.Key, resource.Kind.RecordedName, user);

    /// <inheritdoc cref="OfAsync(Need, Principal)"/>
    public async Task<List<Need>> OfAsync(ReplicantKey key, string resource, Principal user) =>
        InShown(key, resource, await ReadAsync(key, resource, user) is { Status: 200 } read ? read.Body : default);

    /// <inheritdoc cref="ReadAsync(DecodedOperation, int)"/>
    public Task<BufferedResponse?> ReadAsync(ReplicantKey key, string resource, Principal user) =>
        ReadAsync(instance.Operations.Read(user, key, resource));

    /// <summary>Reads a resource at this site, by its meta-id or its own; null when the site has no such service.</summary>
    public async Task<BufferedResponse?> ReadAsync(DecodedOperation reader, int timeMaxMs = Bounds.SlowProbeTimeMaxMs)
    {
        var key = reader.Replicant;
        if (context.Mesh.Sites.Named(context.Site)?.Services.ContainsKey(key.Service) != true) return null;
        var id = RecordOf(key)?.LocalIds.GetValueOrDefault(context.Site) ?? key.MetaId;
        using var deadline = context.DeadlineIn(timeMaxMs, context.Closing);
        ServiceReply reply = default;
        try
        {
            reply = await instance.Reader.GetAsync(reader, key.ItemPath(id), OptionsFor(reader), deadline.Token);
        }
        catch (OperationCanceledException) when (deadline.Token.IsCancellationRequested)
        {
            // Reported below, like a connection that the deadline has aborted.
        }

        if (reply.Response is { } response && !ServiceStatus.IsBusy(response.Status)) return response;
        var reason = deadline.Token.IsCancellationRequested ? $"no response within {timeMaxMs / 1000} s" : reply.Describe();
        throw new IOException($"{key.DisplayPath()} could not be read ({reason}). Retry when {key.Service} responds");
    }

    /// <summary>The replicant that a key names at this site; null for none.</summary>
    public ReplicantRecord? RecordOf(ReplicantKey key) => index.Find(key.Service, Encoding.ASCII.GetBytes(key.ItemPath()))?.Record;

    /// <summary>Whether the index may be taken at its word that each of the sites has a replica, so that nobody has to be asked.</summary>
    public bool IsReplicatedAt(Need need, ImmutableArray<string> sites) => Open(need, RecordOf(need.Key), sites).IsEmpty;

    /// <summary>Whether a site has a replica, which no check has found missing.</summary>
    public bool HasReplica(ReplicantRecord? record, string site) =>
        record?.LocalIds.ContainsKey(site) == true && checks.LastAt(record.Key, site)?.State != ReplicaState.Missing;

    /// <summary>Whether a service has counted up a need's id, which may name another resource at each site.</summary>
    public static bool IsNumbered(Need need) => need.Kind.IdChosenBy == IdChooser.Service && IdShape.IsCounted(need.Key.MetaId);

    /// <summary>Looks for a need at this site, and at those of the others that are up and may lack it.</summary>
    /// <param name="need">The need.</param>
    /// <param name="user">Who reads.</param>
    /// <param name="sites">The sites.</param>
    /// <param name="isPatient">Whether a slow service is waited for, because the result decides what is created or copied.</param>
    public async Task<NeedFinding> LookAsync(Need need, Principal user, ImmutableArray<string> sites, bool isPatient = true)
    {
        var found = new NeedFinding(need, RecordOf(need.Key));
        var open = Open(need, found.Record, sites);
        if (open.IsEmpty) return found;

        var reader = instance.Operations.Read(user, found.Key, need.Kind.RecordedName);
        var here = await ReadAsync(reader, isPatient ? Bounds.SlowProbeTimeMaxMs : Timeouts.ProbeMs);
        if (need.Kind.IsOfUser && found.Record is { } named && IsAnothers(named, need, here))
            (found, open) = (new NeedFinding(need, null) { IsNameTaken = true }, sites);
        found.Shown = here is { Status: 200 } ? here : null;
        if (found.Shown is null)
        {
            // A 404 may hide the resource, or answer a name that stands in the place of an id, or a built-in kind's definition.
            found.IsHidden = here is not { Status: 404 } || reader.User.Length == 0 || need.Reference is null;
            if (found.IsHidden) return found;
            found.Lacking.Add(context.Site);
        }

        // An earlier agent cannot say what a number names at its site.
        if (IsNumbered(need) && found.Record is null)
        {
            found.Away.AddRange(open.Where(site => context.Mesh.Sites.Named(site) is { IsSelf: false, EntryVersion: > 0 } known
                && !known.Has(PeerFeature.ScopeWords)));
            (open, found.IsHidden) = (open.RemoveRange(found.Away), found.Away.Count > 0);
        }

        foreach (var seen in await ObserveAsync(found, reader, open.Remove(context.Site), isPatient)) found.Note(seen);
        return found;
    }

    // What a service builds a resource from may have been deleted past the agent, and a failed create cannot always be repaired.
    private static bool IsAlwaysAsked(Need need) => need is { IsRequired: true, Reference: not null };

    private static ReadOptions OptionsFor(DecodedOperation reader) =>
        reader.IsSiteOperation ? ReadOptions.WithFallback : ReadOptions.None;

    private bool IsAnothers(ReplicantRecord record, Need need, BufferedResponse? read) => read is { Status: 404 }
        || (read is { Status: 200 } && record.IsOtherHere(context, ResourceIdentity.Of(need.Kind, read.Body.Span)));

    private async Task<ImmutableArray<ReplicaObservation>> ObserveAsync(
        NeedFinding found, DecodedOperation reader, ImmutableArray<string> sites, bool isPatient)
    {
        if (sites.IsEmpty) return [];
        if (IsNumbered(found.Need) && found.Record is null) return await CompareNumberAsync(found.Need, reader, sites);

        // Where a kind's objects say who wrote what, sites differ on purpose.
        ResourceContent? content = null;
        if (found is { Shown: not null, IsNameTaken: false, Need.Kind.Traits.RecordsWriters: false } && IsAlwaysAsked(found.Need)
            && (found.Record is null || sites.Any(site => checks.LastAt(found.Key, site) is { IsWrong: true })))
        {
            var id = found.Record?.LocalIds.GetValueOrDefault(context.Site) ?? found.Key.MetaId;
            content = (await instance.Contents.ReadAsync(new(reader, id, OptionsFor(reader)), context.Closing)).Content;
        }

        var question = new ContentProbe(reader.WithBody(NoFields), Comparison.GivenFields, content);
        return [.. await Task.WhenAll(sites.Select(AskAsync))];

        async Task<ReplicaObservation> AskAsync(string site)
        {
            var (waits, begun) = (isPatient && _patience.MayWaitFor(site, found.Key.Service), context.Time.GetTimestamp());

            // A comparison of contents would name the replicant's user.
            var seen = await (found.IsNameTaken
                ? probe.ObserveAsync(question.Described, Comparison.GivenFields, [site], waits)
                : probe.ObserveAsync(question with { IsPatient = waits }, [site]));
            _patience.Note(seen[0], found.Key.Service, waits ? begun : null);
            return seen[0];
        }
    }

    // A site has the resource if the number names the same there, as with seed data.
    private async Task<ImmutableArray<ReplicaObservation>> CompareNumberAsync(
        Need need, DecodedOperation reader, ImmutableArray<string> sites)
    {
        var seen = ImmutableArray<ReplicaObservation>.Empty;
        var question = await instance.References.RecordAsync(reader, need, context.Closing);
        foreach (var site in sites)
        {
            var condition = context.Mesh.Sites.Named(site) is not { State: SiteState.Up } ? ReplicaCondition.Unknown
                : await preflight.AskOfReferencesAsync(question, [site]) is not { } refusal ? ReplicaCondition.Same
                : refusal.Status == 403 ? ReplicaCondition.Refused
                : ReplicaCondition.Missing;
            seen = seen.Add(new(site, condition));
        }

        return seen;
    }

    // A site that has yet to execute a change of the need would tell of an older state.
    private ImmutableArray<string> Open(Need need, ReplicantRecord? record, ImmutableArray<string> sites)
    {
        if (record is null) return sites;
        var backlog = groups.Find(record.Group)?.BacklogOf(record.Key);
        return sites.RemoveAll(site => backlog?.IsAwaitedAt(site) == true
            || (record.LocalIds.ContainsKey(site) && backlog?.OpenAt(site) > 0) || (!IsAlwaysAsked(need) && HasReplica(record, site)));
    }
}

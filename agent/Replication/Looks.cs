using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation;
using Cheops.Agent.Transport;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication;

/// <summary>What a site has of a name.</summary>
internal enum LookKind : byte
{
    /// <summary>That is not known now.</summary>
    Unknown,
    /// <summary>Nothing.</summary>
    Missing,
    /// <summary>What was described.</summary>
    Same,
    /// <summary>Something else, or something changed.</summary>
    Differs,
    /// <summary>Its service does not tell the user.</summary>
    Refused,
}

/// <summary>What a site has of a name.</summary>
/// <param name="Site">The site.</param>
/// <param name="Kind">What.</param>
/// <param name="IsReplica">Whether it is the site's replica of the replicant, and no other thing.</param>
/// <param name="LocalId">Its id there; empty for none.</param>
/// <param name="Sameness">What tells it from others of its name; empty when that is not known.</param>
/// <param name="Detail">In what it differs, or why it is not known; for a person.</param>
internal sealed record SeenAt(string Site, LookKind Kind, bool IsReplica = false, string LocalId = "", string Sameness = "", string Detail = "");

/// <summary>
/// Asks other sites what they have of a name, beside what one site has or a client says. They compare, and answer with names of fields: no
/// value travels back. A site looks as the user who is asked for; for an operator, with its own credential.
/// </summary>
/// <param name="site">This site.</param>
/// <param name="profiles">What is known of the services.</param>
/// <param name="mesh">The other sites.</param>
/// <param name="index">The replicants.</param>
/// <param name="calls">Sends for users.</param>
/// <param name="requests">Makes requests of operations.</param>
/// <param name="ids">Translates ids that differ here.</param>
/// <param name="deadlines">Where the time to answer is counted.</param>
/// <param name="time">The clock.</param>
/// <param name="closing">Ends everything.</param>
internal sealed class Looks(
    string site, ProfileSet profiles, IMesh mesh, ResourceIndex index, UserCalls calls, ReplicaRequests requests, IdTranslation ids, Deadlines deadlines, TimeProvider time, CancellationToken closing) : IAgentService
{
    /// <summary>The service name under which agents ask; no application's can be called so.</summary>
    public const string LinkService = "cheops.looks";

    private static readonly CallLimits Limits = new(4 * Bounds.AnswerExcerptSizeMax, Bounds.LookTimeMaxMs);
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(Bounds.LookTimeMaxMs);

    private readonly ServedVersions _versions = new(profiles, calls);

    /// <inheritdoc/>
    public string Name => LinkService;

    // ---- asking -----------------------------------------------------------------------------------------------------------

    /// <summary>Asks sites beside each other.</summary>
    /// <param name="described">What would make it: its body describes it.</param>
    /// <param name="isWhole">Whether the body is all of it, as a service shows it; else what a client says.</param>
    /// <param name="sites">The sites; for this one it looks itself.</param>
    public async Task<ImmutableArray<SeenAt>> AskAsync(Operation described, bool isWhole, IEnumerable<string> sites) =>
        [.. await Task.WhenAll(sites.Select(one => one == site ? HereAsync(described, isWhole) : AskAsync(one, described, isWhole)))];

    // An agent that does not know the question answers it with an error, or not at all.
    private async Task<SeenAt> AskAsync(string other, Operation described, bool isWhole)
    {
        if (mesh.Sites.FirstOrDefault(one => one.Name == other) is not { State: SiteState.Up }) return new SeenAt(other, LookKind.Unknown, Detail: $"{other} is not reached now");
        try
        {
            var question = new OwnRequest("POST", isWhole ? "/whole" : "/said", new FieldLines().Add("Host"u8, Name)) { Content = new ProposedEntry(described).Encode() };
            var asking = mesh.AskAsync(other, Name, question, Limits, deadlines);
            await asking.OrCancelled(Patience, time, closing);
            var answer = await asking;
            return answer.Status == 200 && Read(other, answer.Body) is { } seen
                ? seen : new SeenAt(other, LookKind.Unknown, Detail: string.Create(CultureInfo.InvariantCulture, $"the agent of {other} does not tell ({answer.Status}): is it older than this one?"));
        }
        catch (Exception e) when (e is IOException or TimeoutException)
        {
            return new SeenAt(other, LookKind.Unknown, Detail: $"{other} does not answer: {e.Message}");
        }
    }

    private static SeenAt? Read(string other, ReadOnlyMemory<byte> bytes)
    {
        var reader = new EntryReader(bytes);
        var seen = new SeenAt(
            other, (LookKind)reader.Byte(), reader.Byte() != 0, reader.Text(Bounds.LocalIdSizeMax), reader.Text(Bounds.SamenessSizeMax), reader.Text(Bounds.AnswerExcerptSizeMax));
        return reader.IsWhole && Enum.IsDefined(seen.Kind) ? seen : null;
    }

    // ---- looking ----------------------------------------------------------------------------------------------------------

    /// <inheritdoc/>
    public async ValueTask ServeAsync(Exchange exchange)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding | ConfigureAwaitOptions.ContinueOnCapturedContext);
        var isWhole = exchange.Target.SequenceEqual("/whole"u8);
        if (await MoveQuestions.QuestionAsync(exchange, Bounds.GroupEntrySizeMax) is not { } question || GroupEntry.Decode(question) is not ProposedEntry { Operation: var described } || described.Replicant.MetaId.Length == 0)
        {
            await exchange.RespondAsync(400, "", default);
            return;
        }

        var seen = await HereAsync(described, isWhole);
        var detail = seen.Detail.Length > Bounds.AnswerExcerptSizeMax / 3 ? seen.Detail[..(Bounds.AnswerExcerptSizeMax / 3)] : seen.Detail;
        await exchange.RespondAsync(
            200, "application/octet-stream", new EntryWriter().Byte((byte)seen.Kind).Byte(seen.IsReplica ? (byte)1 : (byte)0).Text(seen.LocalId).Text(seen.Sameness).Text(detail).Written);
    }

    /// <summary>Looks at what this site has.</summary>
    public async Task<SeenAt> HereAsync(Operation described, bool isWhole)
    {
        var key = described.Replicant;
        var profile = profiles.For(key.Service);
        var resource = profile.Resources.GetValueOrDefault(described.Resource);
        var record = index.Find(key);
        var localId = record?.LocalIds.GetValueOrDefault(site);

        // An id that a service has chosen says nothing at another site.
        var isElsewhereToo = AdoptedRecord.IsNamedByClients(resource, key.MetaId) || ReplicaRequests.IsUnique(resource, key.MetaId);
        var path = ReplicaRequests.ItemPath(key, localId ?? key.MetaId);
        try
        {
            if (localId is null && !isElsewhereToo) return await FindEqualAsync(described, resource);
            var reply = await SeeAsync(described, path);
            if (reply.Answer is not { } answer) return new SeenAt(site, LookKind.Unknown, Detail: reply.Detail);
            if (answer.Status == 404 && await _versions.CollectionAsync(described, key, IsOperators(described), closing) != key.Collection)
                return new SeenAt(site, LookKind.Unknown, Detail: $"{key.Service} at {site} does not serve {key.Collection}, by which it is asked for");
            if (answer.Status is 404 or 410) return localId is null ? await FindEqualAsync(described, resource) : new SeenAt(site, LookKind.Missing, IsReplica: true);
            if (answer.Status is 401 or 403) return new SeenAt(site, LookKind.Refused, Detail: AnswerText.MessageIn(Encoding.UTF8.GetString(answer.Body.Span)));
            if (answer.Status != 200) return new SeenAt(site, LookKind.Unknown, Detail: string.Create(CultureInfo.InvariantCulture, $"{key.Service} at {site} answers {answer.Status}"));
            var sameness = Sameness.Of(resource, answer.Body.Span);
            var isReplica = localId is not null && Sameness.AreSame(record!.Sameness.GetValueOrDefault(site, ""), sameness) != false;
            var seen = new SeenAt(site, LookKind.Differs, isReplica, localId ?? key.MetaId, sameness);
            if (Ending.IsIn(answer.Body)) return seen with { Detail = "being deleted" };
            var body = ids.Translate(answer.Body, path, profile, key.Service, Direction.ToMeta);

            // What each site has a share of is not to be equal.
            if (resource is not null && record?.Operator == Operation.Divided) resource = resource with { Bookkeeping = [.. resource.Bookkeeping, .. resource.Divisible] };

            // What no change alters has not drifted, and each site has added its own to it.
            if (resource is { Fixed.IsEmpty: false } && isReplica) resource = resource with { Bookkeeping = [.. resource.Bookkeeping, .. resource.Fixed] };
            return Likeness.Differences(resource, ManagedFields.Without(body, answer.Body), ManagedFields.Without(described.Body, answer.Body), isWhole) switch
            {
                null => seen with { Detail = "what cannot be compared" },
                { IsEmpty: true } => seen with { Kind = LookKind.Same },
                { } fields => seen with { Detail = string.Join(", ", fields) },
            };
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return new SeenAt(site, LookKind.Unknown, Detail: e.Message);
        }
    }

    private Task<ServiceReply> SeeAsync(Operation described, string path) => calls.SendAsync(
        described, mayRenew: IsOperators(described), caller => Task.FromResult((ReplicaRequests.Reading(described, path, caller), (IAsyncDisposable?)null)), closing);

    // Nothing has its id here; the same thing may have another one.
    private async Task<SeenAt> FindEqualAsync(Operation described, ResourceProfile? resource)
    {
        var missing = new SeenAt(site, LookKind.Missing);
        if (resource is not { EqualBy.IsEmpty: false } || !ReplicaRequests.IsJson(described) || requests.KeyOf(described) is not var (key, target)) return missing;
        var found = new List<string>();
        for (var pages = 0; pages < Bounds.LookedPagesMax && target.Length > 0; pages++)
        {
            if ((await SeeAsync(described, target)).Answer is not { Status: 200 } list) return missing;
            var search = key.Search();
            search.Feed(list.Body.Span);
            found.AddRange(search.Ids);
            target = NextPage.Of(target, list.Field("Link"), list.Body).Target is { } next && next != target ? next : "";
        }

        if (target.Length > 0 || found is not [var id]) return missing;
        var path = ReplicaRequests.ItemPath(described.Replicant, id);
        if (index.Find(described.Replicant.Service, Encoding.ASCII.GetBytes(path)) is not null || (await SeeAsync(described, path)).Answer is not { Status: 200 } answer) return missing;
        var body = ids.Translate(answer.Body, path, profiles.For(described.Replicant.Service), described.Replicant.Service, Direction.ToMeta);
        return Likeness.AreEqual(resource.EqualBy, body, described.Body) ? new SeenAt(site, LookKind.Same, LocalId: id, Sameness: Sameness.Of(resource, answer.Body.Span)) : missing;
    }

    /// <summary>Whether nobody's credential goes along: an operator has asked, or the agent by itself.</summary>
    public static bool IsOperators(Operation operation) => operation.User.Length == 0 && operation.Credentials.IsEmpty;
}

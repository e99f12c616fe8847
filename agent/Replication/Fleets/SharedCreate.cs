using System.Text.Json.Nodes;
using Cheops.Agent.Fleets;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>Decides whether a replica is made of a content with several users. The service judges its maker by the create.</summary>
internal static class SharedCreate
{
    private const int NamedFieldsMax = 3;

    /// <summary>Tries each other user. Null when all are accepted; done when a trial may also have created the resource.</summary>
    /// <param name="parts">The site.</param>
    /// <param name="copy">The content.</param>
    /// <param name="writers">Its users.</param>
    /// <param name="absent">A record with the meta-id in the place of a local one.</param>
    public static async Task<StepResult?> TryUsersAsync(FollowerParts parts, FleetContent copy, Writers writers, ReplicantRecord absent)
    {
        var read = await ReadAsAnyAsync(parts, copy, writers, absent);
        if (read.Response is not { } response || (response.Status != 401 && ServiceStatus.IsUnprocessed(response.Status)))
            return new(StepState.Waiting, read.Describe());

        var (fields, mayExist) = (ContentFields.In(parts.Replicas.As(copy.Actor, copy.Repair).ResourceProfile!, copy.Create.Body), false);
        foreach (var (at, user) in writers.Users.Index().Skip(1))
        {
            var (create, repair) = (parts.Replicas.As(user, copy.Create), parts.Replicas.As(user, copy.Repair));
            var tried = parts.Requests.WhyNotActing(repair) is { } reason
                ? new(StepState.Failed, reason)
                : await parts.Trials.TryNewAsync(create, repair, ValuesOf(fields, writers, at), absent, response.Status);
            if (tried is { State: not StepState.Done } refusal) return refusal with { Detail = WhyNot(writers, at, refusal.Detail) };
            mayExist |= tried is not null;
        }

        return mayExist ? StepResult.Done : null;
    }

    /// <summary>
    /// The create with its maker's values alone, for a service that refuses the maker another user's. The other users then write theirs.
    /// Null when those may name the resource.
    /// </summary>
    public static DecodedOperation? MakersShare(DecodedOperation create, Writers writers)
    {
        var (kind, fields) = (create.ResourceProfile!, ContentFields.In(create.ResourceProfile!, create.Body));
        var share = JsonTree.BytesOf(ValuesOf(fields, writers, user: 0));
        var hasName = (kind.Id is not { } id || fields[FieldPointer.Of(id)] is not { } name || (writers.Of(name) & Writers.Maker) != 0)
            && (NaturalKey.Of(kind, create.Body.Span) is not { } key || (NaturalKey.Of(kind, share) is { } own && key.IsIn(own)));
        return hasName && fields.All.Count > 0 ? create.WithBody(share) : null;
    }

    /// <summary>Why a lost replica is not made anew by itself; null when nothing is known against that.</summary>
    /// <remarks>A service that responds with 404 before it asks who may write shows its refusal only while it has the resource.</remarks>
    public static string? WhyNotAgain(string site, Writers writers, IEnumerable<Actor> refused) =>
        refused.Select(writers.IndexOf).FirstOrDefault(static at => at > 0) is > 0 and var user
            ? WhyNot(writers, user, $"{site} has refused that, and has lost the replica since")
                + $". Then run 'cheops replicants repair --site {site}'"
            : null;

    private static JsonObject ValuesOf(FieldSet fields, Writers writers, int user) =>
        DocumentEditor.With([], fields.All.Where(one => one.Kind != FieldKind.Order && (writers.Of(one) >> user & 1) != 0));

    // A user whom the service refuses cannot show that the path is free.
    private static async Task<ServiceReply> ReadAsAnyAsync(FollowerParts parts, FleetContent copy, Writers writers, ReplicantRecord absent)
    {
        ServiceReply reply = default!;
        foreach (var user in writers.Users)
        {
            reply = (await parts.Replicas.ReadAsync(parts.Replicas.As(user, copy.Repair), absent)).Reply;
            if (reply.Response is not { Status: 401 or 403 }) break;
        }

        return reply;
    }

    private static string WhyNot(Writers writers, int user, string reason)
    {
        var fields = writers.Claims.Where(one => (one.Value.Users >> user & 1) != 0).OrderBy(static one => one.Value.Kind)
            .Take(NamedFieldsMax).Select(static one => one.Key == Writers.Forgotten ? "removed fields" : FieldPointer.Display(one.Key));
        return $"no replica is made with what {Actor.NamesOf([writers.Users[user]])} has written ({string.Join(", ", fields)}): {reason}. "
            + "Accept that user here, or have another one PUT (replace) the whole resource";
    }
}

using Cheops.Agent.Fleets;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Translation.Documents;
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
        var reader = parts.Replicas.As(copy.Actor, copy.Repair);
        var read = await parts.Replicas.ReadAsync(reader, absent);
        if (read.Reply.Response is not { } response || (response.Status != 401 && ServiceStatus.IsUnprocessed(response.Status)))
            return new(StepState.Waiting, read.Reply.Describe());

        var (fields, mayExist) = (ContentFields.In(reader.ResourceProfile!, copy.Create.Body), false);
        foreach (var (at, user) in writers.Users.Index().Skip(1))
        {
            var values = DocumentEditor.With([], fields.All.Where(one => one.Kind != FieldKind.Order && (writers.Of(one) >> at & 1) != 0));
            var (create, repair) = (parts.Replicas.As(user, copy.Create), parts.Replicas.As(user, copy.Repair));
            var tried = parts.Requests.WhyNotActing(repair) is { } reason
                ? new(StepState.Failed, reason)
                : await parts.Trials.TryNewAsync(create, repair, values, response.Status is 400 or 404 or 410 ? absent : null);
            if (tried is { State: not StepState.Done } refusal) return refusal with { Detail = WhyNot(writers, at, refusal.Detail) };
            mayExist |= tried is not null;
        }

        return mayExist ? StepResult.Done : null;
    }

    /// <summary>Why a lost replica is not made anew by itself; null when nothing is known against that.</summary>
    /// <remarks>A service that responds with 404 before it asks who may write shows its refusal only while it has the resource.</remarks>
    public static string? WhyNotAgain(string site, Writers writers, IEnumerable<Actor> refused) =>
        refused.Select(writers.IndexOf).FirstOrDefault(static at => at > 0) is > 0 and var user
            ? WhyNot(writers, user, $"{site} has refused that, and has lost the replica since")
                + $". Then run 'cheops replicants repair --site {site}'"
            : null;

    private static string WhyNot(Writers writers, int user, string reason)
    {
        var fields = writers.Claims.Where(one => (one.Value.Users >> user & 1) != 0).OrderBy(static one => one.Value.Kind)
            .Take(NamedFieldsMax).Select(static one => one.Key == Writers.Forgotten ? "removed fields" : FieldPointer.Display(one.Key));
        return $"no replica is made with what {Actor.NamesOf([writers.Users[user]])} has written ({string.Join(", ", fields)}): {reason}. "
            + "Accept that user here, or have another one PUT (replace) the whole resource";
    }
}

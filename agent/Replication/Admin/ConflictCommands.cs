using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Replication.Fleets;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Merging;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Status;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Admin;

/// <summary><c>cheops conflicts</c>, and its <c>restore</c> and <c>dismiss</c>.</summary>
internal sealed class ConflictCommands(
    ReplicationContext context, GroupRegistry groups, ResourceIndex index, MergeProtocol merging, FleetConflicts fleets)
{
    private readonly string _site = context.Site;

    private sealed record Listed(MergeGroup Group, Conflict Conflict)
    {
        public long AtUnixMs => Conflict.Note.Author.AtUnixMs;
    }

    public ApiAnswer List(ApiRequest request)
    {
        var (all, ofFleets) = (All(), fleets.Find(null));
        var listed = all.Select(static one => ConflictInfos.Of(one.Conflict)).Concat(ofFleets.Select(static one => one.Describe()));
        var more = all.Count + ofFleets.Count > request.Limit();
        return ApiAnswer.Json(200, new ConflictsResponse { Site = _site, Conflicts = listed.Take(request.Limit()), More = more }, request);
    }

    public ApiAnswer Show(string id, ApiRequest request)
    {
        var found = All().FindAll(one => IdAbbreviation.Matches(id, one.Conflict.Id));
        return WhyNotOne(id, found)
            ?? ApiAnswer.Json(200, found.Count > 0 ? ConflictInfos.Of(found[0].Conflict) : fleets.Find(id)[0].Describe(), request);
    }

    /// <summary>Says what the restore of one conflict, or with null of all, would do.</summary>
    public async Task<ApiAnswer> PreviewAsync(string? id, ApiRequest request)
    {
        var chosen = All().FindAll(one => id is null || IdAbbreviation.Matches(id, one.Conflict.Id));
        if (id is not null && WhyNotOne(id, chosen) is { } error) return error;

        // Anybody may ask, and must not make the agent read its service for what it hides from them.
        var previews = new List<RestorePreviewInfo>();
        foreach (var conflict in chosen.Select(static one => one.Conflict).DistinctBy(static one => one.Id))
        {
            var preview = request.MayChange ? await merging.Restorer.PreviewAsync(conflict) : new();
            previews.Add(RestorePreviews.Of(conflict.Id, conflict.Key.Service, conflict.Key.DisplayPath(), preview));
        }

        foreach (var one in fleets.Find(id))
            previews.Add(RestorePreviews.Of(one.Id, one.Fleet.Head.Service, one.Lost.Entry.Address, one.Preview(context)));
        return ApiAnswer.Json(200, new RestorePreviewResponse { Site = _site, Conflicts = [.. previews] }, request);
    }

    /// <summary>Ends one conflict, or with null all.</summary>
    public async Task<ApiAnswer> EndAsync(string? id, bool restores)
    {
        var chosen = All().FindAll(one => id is null || IdAbbreviation.Matches(id, one.Conflict.Id));
        if (id is not null && WhyNotOne(id, chosen) is { } error) return error;

        // Documents go first, since fields need their resource. Of several values for one place, only a person can choose.
        var (ended, failed) = (new List<string>(), new Dictionary<string, string>(StringComparer.Ordinal));
        var batches = chosen.Where(IsDocument).Concat(chosen.Where(one => !IsDocument(one))).GroupBy(static one =>
            one.Conflict.Note is { Kind: ConflictKind.Action }
                ? one.Conflict.Id
                : $"{one.Conflict.Key} {IsDocument(one)} {OpaquePath(one)}");
        foreach (var batch in batches)
        {
            var conflicts = batch.Select(static one => one.Conflict).ToList();
            foreach (var rival in conflicts.FindAll(one => restores && conflicts.Count(other => other.FieldName == one.FieldName) > 1))
                failed[rival.Id] = "several conflicts have different values for this field: restore one conflict by its id";
            conflicts.RemoveAll(one => failed.ContainsKey(one.Id));

            var reason = restores && conflicts.Count > 0 ? await WhyNotRestoredAsync(conflicts, batch.First().Group) : null;
            var ending = batch.ToList();

            // The fields of one request may be valid only together.
            if (id is not null && reason is not null
                && All().FindAll(one => one.Conflict.Note.Dot == conflicts[0].Note.Dot) is { Count: > 1 } together
                && await WhyNotRestoredAsync(together.ConvertAll(static one => one.Conflict), together[0].Group) is null)
            {
                (reason, ending) = (null, together);
            }

            foreach (var one in ending.Where(one => !failed.ContainsKey(one.Conflict.Id)))
            {
                if (reason is not null)
                {
                    failed[one.Conflict.Id] = reason;
                    continue;
                }

                one.Group.Conflicts.Dismiss(one.Conflict);
                ended.Add(one.Conflict.Id);
            }
        }

        await merging.CheckpointAsync();
        return await EndOfFleetsAsync(id, restores, ended, failed);
    }

    private async Task<ApiAnswer> EndOfFleetsAsync(string? id, bool restores, List<string> ended, Dictionary<string, string> failed)
    {
        foreach (var conflict in fleets.Find(id))
        {
            if (await conflict.EndAsync(restores) is { } reason) failed[conflict.Id] = reason;
            else ended.Add(conflict.Id);
        }

        if (id is not null && failed.Values.FirstOrDefault() is { } why)
            return ApiAnswer.Failure(_site, 409, "not-restored", "The conflict is not restored", why);

        var failures = new List<ConflictFailureInfo>();
        foreach (var (name, reason) in failed) failures.Add(new() { Id = name, Reason = reason });
        return ApiAnswer.OfCommand(200, new ConflictsEndedResponse { Site = _site, Ended = [.. ended], Failed = failures });
    }

    private static bool IsDocument(Listed one) => one.Conflict.Note.Kind == ConflictKind.Document;

    private static string OpaquePath(Listed one) => one.Conflict.Note.Lost is { IsOpaque: true } data ? data.Path : "";

    private async Task<string?> WhyNotRestoredAsync(List<Conflict> conflicts, MergeGroup group)
    {
        using var deadline = context.GroupDeadlineIn(Bounds.OperationWaitMaxMs);
        try
        {
            using var pass = index.Handovers.TryEnter(conflicts[0].Key)
                ?? throw new IOException("the replicant is being moved. Retry later");
            var holder = index.Find(conflicts[0].Key) is { } record ? groups.Require(record) : group;
            context.RequireTogether(conflicts[0].Key.Service, holder.RemainingSites);
            await merging.Restorer.RestoreAsync(conflicts, holder, deadline.Token);
            return null;
        }
        catch (Exception e) when (e is CommandException or IOException)
        {
            return e.Message;
        }
    }

    private List<Listed> All()
    {
        var all = merging.All.SelectMany(static group => group.Conflicts.All.Select(conflict => new Listed(group, conflict))).ToList();
        all.Sort(static (one, other) => one.AtUnixMs == other.AtUnixMs
            ? string.CompareOrdinal(one.Conflict.Id, other.Conflict.Id)
            : one.AtUnixMs.CompareTo(other.AtUnixMs));
        return all;
    }

    // During a move, two groups may have the same conflict.
    private ApiAnswer? WhyNotOne(string id, List<Listed> found) =>
        found.Select(static one => one.Conflict.Id).Union(fleets.Find(id).Select(static one => one.Id)).ToList() switch
        {
            [] => Unknown(id),
            [_] => null,
            var ids => ApiRequests.Ambiguous(_site, id, "conflicts", ids),
        };

    private ApiAnswer Unknown(string id) => ApiAnswer.Failure(
        _site, 404, "no-conflict", "The conflict is not known here", $"{_site} has no conflict {id}; 'cheops conflicts' lists them");
}

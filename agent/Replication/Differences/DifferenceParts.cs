using System.Text.Json.Nodes;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Differences;

/// <summary>What everything about own fields shares: the replica as it is, the stored differences, and each replica's turn.</summary>
internal sealed class DifferenceParts(
    ReplicationContext context,
    GroupRegistry groups,
    ResourceIndex index,
    LocalInstance instance,
    RequestBuilder requests,
    DirectSender sender)
{
    public ReplicationContext Context => context;

    public GroupRegistry Groups => groups;

    public ResourceIndex Index => index;

    public DifferenceTable Table => index.Differences;

    public required RestoredFields Restored { get; init; }

    /// <summary>Whether a resource is of a fleet that this site has stopped following, and may follow again.</summary>
    public required Predicate<ReplicantKey> IsReleasedByFleet { get; init; }

    /// <summary>
    /// Told when the own fields of a fleet's resource have changed, and whether a person has just written the replica alone.
    /// </summary>
    public required Action<ReplicantRecord, bool> TellFleet { get; init; }

    public LocalInstance Instance => instance;

    public DirectSender Sender => sender;

    /// <summary>Reads replicas with their own values.</summary>
    public ReplicaDocuments Documents { get; } = new(context, instance, requests, isActual: true);

    /// <summary>Each replica's turn. Two reads around a change show that change alone to whoever has it.</summary>
    public Turns<ReplicantKey> Turns { get; } = new();

    /// <summary>This site's own fields, with those of a change whose effect only the replica shows so far.</summary>
    /// <param name="record">The replicant.</param>
    /// <param name="replica">The replica as it is; null when it cannot be read.</param>
    /// <param name="form">That change; null when it is not at hand.</param>
    public List<OwnField> FieldsOf(ReplicantRecord record, Document? replica, RequestForm? form = null)
    {
        if (Table.Find(record) is not { } entry) return [];
        var shape = Documents.ShapeOf(record.Key, record.Resource);
        if (replica is null || entry.Before.Length == 0 || shape.Read(Field.Parse(entry.Before)) is not { } before) return entry.Fields;

        // The service and its controllers write too. What the request says is the person's in any case.
        var ofControllers = FieldValues.OfControllers(shape, replica.Json);
        var changed = FieldValues.Changed(shape, before, replica, field =>
            (field.Content is not null && Field.AreSame(FieldValues.At(form?.Body, field.Path), field.Content))
            || !shape.LooksSiteOwn(field, path => ofControllers.Exists(above => FieldPointer.IsWithin(path, above))));
        var body = form is null ? null : ChangeBody.Of(form);
        return FieldValues.After(
            entry.Fields, changed, before.Json, replica.Json, path => body is { IsWhole: true } || body?.Names(path) == true);
    }

    /// <summary>A copy of the replica with the common values in the place of this site's own.</summary>
    public JsonObject CommonOf(ReplicantRecord record, Document replica) =>
        FieldValues.With(replica.Json, FieldsOf(record, replica), own: false);

    /// <summary>Stores this site's own fields durably, unless they are stored already.</summary>
    /// <exception cref="IOException">The table does not take them.</exception>
    public Task SaveAsync(ReplicantRecord record, List<OwnField> fields, string before = "", bool isOverwritten = false)
    {
        if (Table.Find(record) is { } stored
            ? stored.Before == before && stored.IsOverwritten == isOverwritten && AreSame(stored.Fields, fields)
            : fields.Count + before.Length == 0)
        {
            return Task.CompletedTask;
        }

        var names = NamesOf(fields);
        Table.Edit(record, entry =>
        {
            (entry.Fields, entry.Before, entry.IsOverwritten) = (fields, before, isOverwritten);
            if (names.Length > 0) entry.Names[context.Site] = names;
            else entry.IsEndUntold |= entry.Names.Remove(context.Site);
        });
        if (before.Length == 0) TellFleet(record, false);
        return groups.CheckpointAsync();
    }

    /// <summary>The names of some fields, as other sites are told them.</summary>
    public static string[] NamesOf(List<OwnField> fields)
    {
        var names = new string[Math.Min(fields.Count, Bounds.DifferenceNamesMax)];
        for (var at = 0; at < names.Length; at++)
            names[at] = FieldPointer.Display(fields[at].Path) is var name && name.Length > 200 ? name[..200] + "..." : name;
        if (names.Length < fields.Count) names[^1] = "more";
        return names;
    }

    /// <summary>Writes the own or the common values of some fields into the replica, as a request's user.</summary>
    /// <returns>Why the replica does not have them; null when it has.</returns>
    /// <exception cref="IOException">The service gives no verdict now.</exception>
    public async Task<string?> WriteAsync(ReplicantRecord record, DecodedOperation user, ReplicaRead read, List<OwnField> fields, bool own)
    {
        var shape = Documents.ShapeOf(record.Key, record.Resource);
        if (read.Document is not { } replica || shape.Read(FieldValues.With(replica.Json, fields, own)) is not { } wanted)
            return $"the replica cannot be read: {read.Reply.Describe()}";
        if (wanted.Fields.Since(replica.Fields) is not [_, ..] values) return null;
        var reader = user.WithBody(default) with
        {
            Kind = OperationKind.Update,
            Replicant = record.Key,
            Method = "GET",
            Target = record.Key.ItemPath(),
            HasBody = false,
        };
        var result = await new ValueWriter(instance, Documents, sender).WriteAsync(
            new(context.ProfileOf(record.Key), shape, reader, default),
            record,
            read,
            new(values, [], []),
            request => sender.SendUnattendedAsync(request, record));
        return result.IsDone ? null
            : result.Refusal is { } refusal ? $"the service responded with {refusal.Status}: {ResponseText.MessageIn(Excerpts.Of(refusal))}"
            : $"no request has changed {result.Lacking}";
    }

    /// <summary>Tells of a site's own fields, and how they end.</summary>
    public static string Describe(ReplicantKey key, string site, string[] names) =>
        $"{key.MetaId} at {site} keeps its own {string.Join(", ", names.Take(5))}{(names.Length > 5 ? " and more" : "")}, "
        + $"which common changes do not overwrite. To undo, run {key.Advice("reset", "--site", site)}";

    private static bool AreSame(List<OwnField> one, List<OwnField> other) => one.Count == other.Count
        && one.TrueForAll(field => other.Exists(same =>
            same.Path == field.Path && same.Own == field.Own && same.Common == field.Common && same.Written == field.Written));
}

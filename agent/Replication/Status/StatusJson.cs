using System.Collections.Immutable;
using System.Text.Json;
using Cheops.Agent.Api;
using Cheops.Agent.Health;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Status;

/// <summary>Writes snapshots as the API's JSON. Every member and every word here is public, and scripts read them.</summary>
internal static class StatusJson
{
    public static void WriteArray<T>(this Utf8JsonWriter json, string name, IEnumerable<T> items, Action<Utf8JsonWriter, T> writeMembers)
    {
        json.WriteStartArray(name);
        foreach (var item in items) json.WriteObject(item, writeMembers);
        json.WriteEndArray();
    }

    public static void WriteObject<T>(this Utf8JsonWriter json, T item, Action<Utf8JsonWriter, T> writeMembers)
    {
        json.WriteStartObject();
        writeMembers(json, item);
        json.WriteEndObject();
    }

    /// <summary>Writes an object that has one member for each site.</summary>
    public static void WriteBySite<T>(
        this Utf8JsonWriter json, string name, IEnumerable<T> items, Func<T, string> siteOf, Action<T> writeMembers)
    {
        json.WriteStartObject(name);
        foreach (var item in items)
        {
            json.WriteStartObject(siteOf(item));
            writeMembers(item);
            json.WriteEndObject();
        }

        json.WriteEndObject();
    }

    public static void WriteNames(this Utf8JsonWriter json, string name, ImmutableArray<string> names)
    {
        json.WriteStartArray(name);
        foreach (var value in names) json.WriteStringValue(value);
        json.WriteEndArray();
    }

    public static void WriteKey(this Utf8JsonWriter json, ReplicantKey key)
    {
        json.WriteString("service", key.Service);
        json.WriteString("path", key.DisplayPath());
    }

    public static void WriteUnlessEmpty(this Utf8JsonWriter json, string name, string? value)
    {
        if (!string.IsNullOrEmpty(value)) json.WriteString(name, value);
    }

    public static void Group(Utf8JsonWriter json, GroupView group)
    {
        json.WriteString("id", group.Id.ToString());
        json.WriteNames("sites", group.Sites);
        if (group.Operator == (byte)ReplicationOperator.Mergeable) json.WriteString("operator", "&~");
        json.WriteString("witness", group.Witness);
        json.WriteString("leader", group.Leader);
        json.WriteBoolean("awake", group.IsAwake);
        json.WriteNumber("generation", group.Generation);
        json.WriteNumber("term", group.Term);
        json.WriteNumber("lastIndex", group.LastIndex);
        json.WriteNumber("commitIndex", group.CommitIndex);
        json.WriteNumber("appliedIndex", group.AppliedIndex);
        json.WriteNumber("openOperations", group.OpenOperations);
        json.WriteNumber("divergedOperations", group.DivergedOperations);
        json.WriteUnlessEmpty("problem", group.Problem);
    }

    /// <summary>Writes how far each member of a group is.</summary>
    public static void Members(Utf8JsonWriter json, GroupView group, List<MemberVitals> members, DateTimeOffset now) =>
        json.WriteBySite("members", members, static member => member.Site, member =>
        {
            json.WriteString("role", group.Operator == (byte)ReplicationOperator.Mergeable ? "peer"
                : member.Site == group.Witness ? "witness"
                : member.Site == group.Leader ? "leader"
                : "follower");
            json.WriteNumber("pendingOperations", member.Pending.Count);
            json.WriteNumber("failedOperations", member.Failed.Count);
            json.WriteNumber("inDoubtOperations", member.InDoubt.Count);
            json.WriteNumber("oldestSeconds", member.Pending.AgeSeconds(now));
            if (member.LagEntries is { } entries) json.WriteNumber("lagEntries", entries);
        });

    public static void Replicant(Utf8JsonWriter json, ReplicantView replicant, ApiRequest reader)
    {
        var record = replicant.Record;
        json.WriteString("service", record.Key.Service);
        json.WriteString("resource", record.Resource);
        json.WriteString("path", record.Key.DisplayPath());
        json.WriteString("metaId", record.Key.MetaId);
        json.WriteString("operator", ScopePrinter.PrintOperator((ReplicationOperator)record.Operator));
        json.WriteString("createdAt", DateTimeOffset.FromUnixTimeMilliseconds(record.CreatedUnixMs));
        if (Division.Parse(record.Shares) is { } division) Shares(json, division);
        json.WriteBySite("replicas", replicant.Replicas, replica => replica.Site, replica =>
        {
            var address = replica.LocalId is null ? (ReplicaAddress?)null : ReplicaAddress.Parse(replica.LocalId);
            json.WriteString("localId", address?.Id);
            if (address is { Kind: AddressKind.Elsewhere, Detail: var path }) json.WriteString("localPath", path);
            json.WriteNumber("pendingOperations", replica.PendingOperations);
            if (replica.FailedOperations > 0) json.WriteNumber("failedOperations", replica.FailedOperations);
            if (replica.InDoubtOperations > 0) json.WriteNumber("inDoubtOperations", replica.InDoubtOperations);
            json.WriteString("state", WordFor(replica.State));
            if (replica.IsRemoved) json.WriteBoolean("removed", true);
            json.WriteUnlessEmpty("notAllowed", replica.NotAllowed);
            if (replica.OwnFields.Length > 0)
                json.WriteNames("ownFields", reader.MayChange ? [.. replica.OwnFields] : [Confidential.Hidden]);
            if (replica.Finding is not { } finding) return;
            json.WriteConfidential(reader, "detail", finding.Detail);
            json.WriteString("foundAt", finding.At);
        });
        if (!replicant.MovingTo.IsEmpty) json.WriteNames("movingTo", replicant.MovingTo);
        if (!replicant.ConflictingWriters.IsEmpty) json.WriteNames("rivals", replicant.ConflictingWriters);
    }

    /// <summary>Writes <c>"shares": { "spec.replicas": { "Site1": 4, "Site2": 2 } }</c>.</summary>
    public static void Shares(Utf8JsonWriter json, Division division)
    {
        json.WriteBySite("shares", division.Totals, total => total.Name, total =>
        {
            foreach (var site in division.Sites) json.WriteNumber(site, division.ShareOf(site, total.Name));
        });
        if (!division.Away.IsEmpty) json.WriteNames("takenOver", division.Away);
    }

    public static void Checks(Utf8JsonWriter json, (ReplicantRecord Record, ImmutableArray<ReplicaCheck> Sites) result, ApiRequest reader)
    {
        json.WriteKey(result.Record.Key);
        json.WriteBySite("sites", result.Sites, check => check.Site, check =>
        {
            json.WriteString("state", WordFor(check.State));
            json.WriteConfidential(reader, "detail", check.Detail);
        });
    }

    public static void Repair(Utf8JsonWriter json, ReplicantKey key, ImmutableArray<ReplicaObservation> observations, ApiRequest reader)
    {
        json.WriteKey(key);
        json.WriteBySite("sites", observations, observed => observed.Site, observed =>
        {
            json.WriteString("was", observed.Condition switch
            {
                ReplicaCondition.Same => "same",
                ReplicaCondition.Missing => "missing",
                ReplicaCondition.Differs => "different",
                _ => "unknown",
            });
            json.WriteConfidential(reader, "detail", observed.Detail);
        });
    }

    /// <summary>Writes the member <c>operations</c>: each group's moves, then its operations.</summary>
    public static void Operations(Utf8JsonWriter json, ImmutableArray<GroupActivity> groups, string self, ApiRequest reader)
    {
        json.WriteStartArray("operations");
        foreach (var group in groups)
        {
            foreach (var move in group.Moves) json.WriteObject(move, (json, shown) => Move(json, shown, reader));
            foreach (var one in group.Operations) json.WriteObject(one, (json, shown) => Operation(json, shown, self, reader));
        }

        json.WriteEndArray();
    }

    /// <summary>Writes an operation. The reason for waiting is known only for <paramref name="self"/>, which is this site.</summary>
    public static void Operation(Utf8JsonWriter json, OperationStatus status, string self, ApiRequest reader)
    {
        var operation = status.Operation;
        var request = $"{(operation.IsRepair ? "repair" : operation.Method)} {Confidential.TargetFor(reader, operation.Target)}";
        Head(json, operation.Id, status.Group, operation.Position, WordFor(operation.Kind), operation.Key, request);
        Decision(json, operation.Origin, operation.Decider, WordFor(operation.Decision), operation.AtUnixMs);
        json.WriteBoolean("finished", operation.IsFinished);
        json.WriteBoolean("diverged", operation.IsDiverged);
        json.WriteBySite("sites", operation.Sites, site => site, site =>
        {
            json.WriteString("step", OperationView.NameOf(operation.StepAt(site)));
            if (operation.ResultAt(site) is { } result)
            {
                json.WriteNumber("status", result.Status);
                json.WriteConfidential(reader, "answer", result.Excerpt);
            }
            else if (site == self && status.WhyWaiting is { } reason)
            {
                json.WriteConfidential(reader, "waits", reason);
            }
            else if (operation.IsOpenAt(site) && AwaitedRun.Of(operation, site) is [_, ..] runs)
            {
                var names = string.Join(", ", runs.ConvertAll(static run => run.Name).Distinct());
                json.WriteConfidential(reader, "waits", $"not before {names} has finished there; {site}'s list tells if that failed");
            }
        });
    }

    /// <summary>Writes a move in the form of an operation, since the operations on its replicant wait for it.</summary>
    public static void Move(Utf8JsonWriter json, MoveView move, ApiRequest reader)
    {
        var to = string.Join($" {ScopePrinter.PrintOperator((ReplicationOperator)move.Operator)} ", move.To);
        Head(json, move.Id, move.Group, move.Position, "move", move.Key, $"move {move.Key.DisplayPath()} to {to}");
        Decision(json, move.Origin, move.Origin, "accepted", move.AtUnixMs);
        json.WriteBoolean("finished", false);
        json.WriteBoolean("diverged", false);
        json.WriteConfidential(reader, "problem", move.Problem);
        json.WriteBySite("sites", move.From.Union(move.To).Order(StringComparer.Ordinal), site => site, site =>
            json.WriteString("step", !move.To.Contains(site) ? "leaving" : move.From.Contains(site) ? "staying" : "joining"));
    }

    public static void Removal(Utf8JsonWriter json, string site, SiteRemovalReport report, bool isForGood)
    {
        json.WriteString("site", site);
        json.WriteBoolean("done", report.IsDone);
        json.WriteBoolean("forGood", isForGood);
        json.WriteArray("groups", report.Groups, static (json, group) =>
        {
            json.WriteNames("sites", group.Sites);
            json.WriteBoolean("removed", group.IsDone);
            json.WriteUnlessEmpty("reason", group.Reason);
        });
        json.WriteArray("withoutAnswer", report.Unreachable, static (json, failure) =>
        {
            json.WriteString("site", failure.Site);
            json.WriteString("reason", failure.Reason);
        });
    }

    private static void Head(
        Utf8JsonWriter json, OperationId id, GroupId group, long position, string kind, ReplicantKey key, string request)
    {
        json.WriteString("id", id.ToString());
        json.WriteString("group", group.ToString());
        json.WriteNumber("index", position);
        json.WriteString("kind", kind);
        json.WriteString("service", key.Service);
        json.WriteString("replicant", key.DisplayPath());
        json.WriteString("request", request);
    }

    private static void Decision(Utf8JsonWriter json, string origin, string decider, string decision, long atUnixMs)
    {
        json.WriteString("origin", origin);
        json.WriteString("decider", decider);
        json.WriteString("decision", decision);
        json.WriteString("at", DateTimeOffset.FromUnixTimeMilliseconds(atUnixMs));
    }

    // The words are spelled out, so that renaming a member of an enum does not change the API.
    private static string WordFor(ReplicaState state) => state switch
    {
        ReplicaState.Known => "known",
        ReplicaState.KnownByNameOnly => "knownByNameOnly",
        ReplicaState.Unconfirmed => "unconfirmed",
        ReplicaState.Awaited => "awaited",
        ReplicaState.Behind => "behind",
        ReplicaState.Missing => "missing",
        ReplicaState.Same => "same",
        ReplicaState.Differs => "differs",
        _ => "unknown",
    };

    private static string WordFor(OperationKind kind) => kind switch
    {
        OperationKind.Create => "create",
        OperationKind.Update => "update",
        OperationKind.Delete => "delete",
        _ => "move",
    };

    private static string WordFor(Decision? decision) => decision switch
    {
        null => "none",
        Proto.Operations.Decision.Accepted => "accepted",
        Proto.Operations.Decision.Refused => "refused",
        Proto.Operations.Decision.NotExecuted => "notExecuted",
        _ => "moved",
    };
}

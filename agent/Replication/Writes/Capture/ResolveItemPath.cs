using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Writes.Capture;

/// <summary>
/// Gives an operation the key and the target that mean the same at every site. The key has the path above the item, with meta-ids for its
/// parents. The profile may put that path elsewhere than the collection in which the item is made.
/// </summary>
internal sealed class ResolveItemPath(ReplicationContext context, LocalInstance instance) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.Source is not (SiteSource.Collection or SiteSource.Only);

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var (operation, key) = (write.Operation, write.Operation.Replicant);
        if (write.Replicant is { } record) return UseMetaPath(write, record);

        var values = new Dictionary<string, string>();
        var isCreate = operation.Kind == OperationKind.Create;
        foreach (var name in isCreate ? ResourcePaths.LackingIn(MatchOf(write)) : [])
        {
            if (write.Shape.Resource.Variables.GetValueOrDefault(name) is not { } source) continue;
            var (value, failure) = await ValueOfAsync(operation, name, source);
            if (failure is not null) return failure;
            values[name] = Uri.EscapeDataString(value);
        }

        var aboveItem = (isCreate ? ResourcePaths.AboveItem(MatchOf(write), values) : null) ?? key.Collection;
        var (path, rest) = (operation.Path, operation.Query);
        var slash = path.TrimEnd('/').LastIndexOf('/');
        write.Operation = operation with
        {
            Replicant = key with { Collection = instance.Ids.MetaPathOf(key, aboveItem) },
            Target = slash > 0 ? instance.Ids.MetaPathOf(key, path[..slash]) + path[slash..] + rest : operation.Target,
        };
        return null;
    }

    private static PathMatch MatchOf(WriteContext write) => write.Request.Match;

    private Problem? UseMetaPath(WriteContext write, ReplicantRecord record)
    {
        var (operation, key) = (write.Operation, record.Key);
        var path = operation.Path;
        var match = MatchOf(write);
        var below = match.Suffix + Encoding.ASCII.GetString(match.Action).TrimEnd('/') + (path.EndsWith('/') ? "/" : "");
        if (path.Length <= below.Length || !path.EndsWith(below, StringComparison.Ordinal)) return null;
        var item = path[..^below.Length];
        var slash = item.LastIndexOf('/');

        // An item's path without the meta-id may name another resource at another site, so it is replaced as a whole.
        var isShared = write.Request.Exchange.About is not null
            || (Uri.UnescapeDataString(item[(slash + 1)..]) == key.MetaId && record.AddressAt(context.Site)?.Kind != AddressKind.Elsewhere);
        if (write.Request.Exchange.About is not null && record.AddressAt(context.Site)?.Id is { } local && local != key.MetaId
            && Uri.UnescapeDataString(item[(slash + 1)..]) == local)
        {
            item = item[..(slash + 1)] + Uri.EscapeDataString(key.MetaId);
        }

        var shared = !isShared ? PathAtAllSites(write, record)
            : slash > 0 ? instance.Ids.MetaPathOf(key, item[..slash]) + item[slash..]
            : item;
        if (shared is null)
        {
            return ReplicationProblems.NotReplicable(
                $"the resource is recorded as {key.DisplayPath()}, where the profile has no item. Nothing was changed. Use the profile "
                + "that it was created with, or remove all sites but one with 'cheops replicants remove-site --keep-replica'");
        }

        write.Operation = operation with { Target = shared + below + operation.Target[path.Length..] };
        return null;
    }

    // No site translates the key's path if a later profile has no item there. A path that all replicas have needs no translation.
    private static string? PathAtAllSites(WriteContext write, ReplicantRecord record)
    {
        var path = record.Key.ItemPath();
        if (write.Request.Profile.Paths.Match(Encoding.ASCII.GetBytes(path)).Kind is PathKind.Item or PathKind.Convention) return path;
        return record.LocalIds.Values.Select(record.Key.ItemPath).Distinct().ToArray() is [var only] ? only : null;
    }

    private async Task<(string Value, WriteOutcome? Failure)> ValueOfAsync(DecodedOperation operation, string name, VariableSource source)
    {
        var body = operation.Body;
        if (source.Read.Length > 0)
        {
            var reply = await instance.Variables.ReadAsync(operation, source, ReadOptions.None, context.Closing);
            if (reply.Response is not { } response)
                return ("", CallProblems.NotConnected(context.Site, operation.Replicant.Service, new IOException(reply.Detail)));

            // The service's own refusal tells the client best what is wrong, such as a password.
            if (response.Status >= 400) return ("", new WriteOutcome.Relay(response));
            body = response.Body;
        }

        if (JsonFields.Read(source.Field, body.Span) is { Length: > 0 } value and not ("." or "..")) return (value, null);
        var place = source.Read.Length > 0 ? $"the response to GET {source.Read}" : "the request's body";
        return ("", ReplicationProblems.NotReplicable(
            $"the new resource's path needs {{{name}}}, which the profile takes from '{source.Field}', and {place} has no such field"));
    }
}

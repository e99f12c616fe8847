using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Steps;

/// <summary>
/// Gives an operation the key and the target that mean the same at every site. The key has the path above the item, with meta-ids for its
/// parents. The profile may put that path elsewhere than the collection in which the item is made.
/// </summary>
internal sealed class ResolveItemPath(ReplicationContext context, LocalInstance instance) : IWriteStep
{
    /// <inheritdoc/>
    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var (operation, key) = (write.Operation, write.Operation.Replicant);
        if (write.Replicant is { } record)
        {
            write.Operation = WithMetaPath(write, record);
            return null;
        }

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
        var (path, rest) = (operation.Target.Split('?')[0], operation.Target[operation.Target.Split('?')[0].Length..]);
        var slash = path.TrimEnd('/').LastIndexOf('/');
        write.Operation = operation with
        {
            Replicant = key with { Collection = instance.Ids.MetaPathOf(key, aboveItem) },
            Target = slash > 0 ? instance.Ids.MetaPathOf(key, path[..slash]) + path[slash..] + rest : operation.Target,
        };
        return null;
    }

    private static PathMatch MatchOf(WriteContext write) => write.Request.Profile.Paths.Match(write.Request.Exchange.Path);

    // A path without the replica's id has nothing to translate, so it is replaced as a whole.
    private Operation WithMetaPath(WriteContext write, ReplicantRecord record)
    {
        var (operation, key) = (write.Operation, record.Key);
        var path = operation.Target.Split('?')[0];
        var below = Encoding.ASCII.GetString(MatchOf(write).Action).TrimEnd('/') + (path.EndsWith('/') ? "/" : "");
        if (path.Length <= below.Length || !path.EndsWith(below, StringComparison.Ordinal)) return operation;
        var item = path[..^below.Length];
        var slash = item.LastIndexOf('/');
        item = record.AddressAt(context.Site)?.Kind == AddressKind.Elsewhere ? key.ItemPath()
            : slash > 0 ? instance.Ids.MetaPathOf(key, item[..slash]) + item[slash..]
            : item;
        return operation with { Target = item + below + operation.Target[path.Length..] };
    }

    private async Task<(string Value, WriteOutcome? Failure)> ValueOfAsync(Operation operation, string name, VariableSource source)
    {
        var body = operation.Body;
        if (source.Read.Length > 0)
        {
            var reply = await instance.Reader.GetAsync(operation, source.Read, ReadOptions.None, context.Closing);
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

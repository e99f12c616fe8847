using System.Collections.Immutable;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Needs;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Changes;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>Lists what the resource of a write needs at its sites.</summary>
internal sealed class WriteNeeds(
    ReplicationContext context, SealedCredentials credentials, DryRuns dryRuns, NeedFinder finder, NeedCarrier carrier)
{
    /// <summary>Whether a write can need anything. Most kinds refer to nothing, and are in nothing.</summary>
    public static bool MayExist(WriteContext write) => write is { IsDeletion: false, Sites.Length: > 1, WasObjected: false }
        && (HasReferences(write) || !write.Request.Profile.Containers.IsEmpty);

    /// <summary>The write's resource, as messages name it.</summary>
    public static string SubjectOf(WriteContext write) => write.Operation.Replicant is { MetaId.Length: > 0 } key
        ? $"{key.Collection[(key.Collection.LastIndexOf('/') + 1)..]}/{key.MetaId}"
        : "the new resource";

    /// <summary>The write's sites that are in the mesh.</summary>
    public ImmutableArray<string> SitesOf(WriteContext write) => write.Sites.RemoveAll(site => context.Mesh.Sites.Named(site) is null);

    public Principal UserOf(WriteContext write) => Principal.ClientOf(write.Request, write.Sites, credentials);

    /// <summary>All needs: those of the request, and those of the resource as it is now.</summary>
    /// <exception cref="IOException">This site's service has failed. Going on would make <c>deep</c> copy nothing.</exception>
    public async Task<List<Need>> AllAsync(WriteContext write)
    {
        var needs = await InRequestAsync(write, RequireDryRunAsync);
        if (MayHavePresent(write))
            AddNew(needs, await finder.OfAsync(write.Operation.Replicant, write.Operation.Resource, UserOf(write)));
        return WithoutBoundElsewhere(write, needs);
    }

    /// <summary>The needs that some of the sites may lack. A replicant's change has only those that it adds.</summary>
    public async Task<List<Need>> OpenAsync(WriteContext write, ImmutableArray<string> sites)
    {
        var isReplicant = write.Replicant is not null;
        if (isReplicant && !HasReferences(write)) return [];

        var needs = await InRequestAsync(write, operation => dryRuns.RunAsync(operation, asSent: true, Timeouts.PreflightMs));
        needs.ForEach(need => carrier.Keep(need.Key));
        needs.RemoveAll(need => finder.IsReplicatedAt(need, sites) || (need.Reference is null && isReplicant));
        if (MayHavePresent(write))
        {
            if (!isReplicant) AddNew(needs, await ReadPresentAsync(write));
            else if (needs.Count > 0) RemoveKnown(needs, await ReadPresentAsync(write));
        }

        return WithoutBoundElsewhere(write, needs);
    }

    private static bool HasReferences(WriteContext write) => !write.Shape.Resource.References.IsEmpty;

    // Any write but a create by POST may meet a resource that has references already.
    private static bool MayHavePresent(WriteContext write) =>
        HasReferences(write) && write.Operation is not { Kind: OperationKind.Create, Method: "POST" };

    private static void AddNew(List<Need> needs, List<Need> present)
    {
        foreach (var one in present)
        {
            if (!needs.Exists(need => need.Key == one.Key)) needs.Add(one);
        }
    }

    private static void RemoveKnown(List<Need> needs, List<Need> present)
    {
        foreach (var one in present)
        {
            if (needs.FindIndex(need => need.Key == one.Key) is >= 0 and var at) needs.RemoveAt(at);
        }
    }

    // Each site's service asks where the scope says, and not its own site.
    private static List<Need> WithoutBoundElsewhere(WriteContext write, List<Need> needs) => write.Request.Workflow?.Scope is { } scope
        ? needs.FindAll(need => !write.Sites.Any(site =>
            OtherBindings.IsElsewhere(scope, write.Request.Service, write.Shape.Resource, site, need.Key.Service)))
        : needs;

    // A dry run tells in JSON what the service would make of another encoding, of a JSON Patch, and of a large body.
    private async Task<List<Need>> InRequestAsync(WriteContext write, Func<DecodedOperation, Task<BufferedResponse?>> dryRun)
    {
        var operation = write.Operation;
        if (!HasReferences(write) || !operation.HasBody || operation.Body.Span.TrimStart(" \t\r\n"u8) is [(byte)'{', ..])
            return finder.In(operation.Replicant, operation.Resource, operation.Body);
        var shown = await dryRun(operation) is { Status: < 300 } response ? response.Body : default;
        return finder.InShown(operation.Replicant, operation.Resource, shown);
    }

    private async Task<BufferedResponse?> RequireDryRunAsync(DecodedOperation operation)
    {
        var response = await dryRuns.RunAsync(operation, asSent: true, Bounds.SlowProbeTimeMaxMs);
        var hasFailed = response is null ? await dryRuns.IsOfferedAsync(operation) == true : ServiceStatus.IsBusy(response.Status);
        if (!hasFailed) return response;

        var reason = response is null ? "no complete response" : $"the service responded with {response.Status}";
        throw new IOException($"the dry run that shows the request's dependencies failed ({reason}). Retry the request");
    }

    // Of a resource that cannot be read, the path still shows the containers.
    private async Task<List<Need>> ReadPresentAsync(WriteContext write)
    {
        var operation = write.Operation;
        try
        {
            return await finder.OfAsync(operation.Replicant, operation.Resource, UserOf(write));
        }
        catch (IOException)
        {
            return finder.In(operation.Replicant, operation.Resource, default);
        }
    }
}

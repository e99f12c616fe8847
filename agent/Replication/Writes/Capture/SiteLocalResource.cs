using System.Text;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Changes;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Capture;

/// <summary>Keeps a write at this site whose body marks it as a dry run, or marks its resource as belonging to its site.</summary>
internal sealed class SiteLocalResource(ReplicationContext context, ReplicaReader reader) : IWriteStep
{
    private readonly string _site = context.Site;

    public bool AppliesTo(WriteContext write) => write.IsSiteLocal;

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        // A client that asked for several sites must learn that it gets one. A dry run makes nothing anywhere.
        var operation = write.Operation;
        if (write.IsPlanned && operation.Kind == OperationKind.Create && !RequestMarks.AnyIn(write.Shape.Resource, operation.Body))
        {
            if (write.NamesSites && await IsOrphanAsync(write))
            {
                return ReplicationProblems.NotReplicable(
                    $"the resource's owner is not at {_site}, which would delete the resource at once. "
                    + "Name only the owner's site in the scope");
            }

            var what = operation.Replicant.MetaId is { Length: > 0 } name ? name : "this";
            write.Warn(_site, $"{what} is created at {_site} alone: like any resource with a controlling owner, it belongs to one site");
        }

        return new WriteOutcome.RunLocally(write.Replicant);
    }

    // A read with the scope may have shown the client another site's owner.
    private async Task<bool> IsOrphanAsync(WriteContext write)
    {
        var (references, isAbsent) = (RequestReferences.Of(write.Request.Profile, write.Operation), false);
        if (references.Owners() is not [{ Identity.Length: > 0 } owner]) return false;
        foreach (var path in references.PathsOf(owner))
        {
            var read = (await reader.GetAsync(write.Operation, path, ReadOptions.None, context.Closing)).Response;
            if (read is not { Status: 200 or 404 } || read.Body.Span.IndexOf(Encoding.UTF8.GetBytes(owner.Identity)) >= 0) return false;

            // A path is guessed from the owner's kind, so a 404 counts only where the kind is served.
            isAbsent |= read.Status == 200 || read.Body.Span.IndexOf(Encoding.UTF8.GetBytes(path[(path.LastIndexOf('/') + 1)..])) >= 0;
        }

        return isAbsent;
    }
}

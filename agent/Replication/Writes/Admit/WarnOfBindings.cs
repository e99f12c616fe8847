using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>Says at which of a write's sites the scope's bindings of other services do not hold.</summary>
internal sealed class WarnOfBindings : IWriteStep
{
    public bool AppliesTo(WriteContext write) =>
        write.Request.Workflow?.Scope is { } scope && OtherBindings.MayMatter(scope, write.Request.Service) && !write.WasObjected;

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var (scope, service, kind) = (write.Request.Workflow!.Scope, write.Request.Service, write.Shape.Resource);
        foreach (var site in write.Group.MembersLacking(PeerFeature.Loans))
        {
            if (write.Sites.Contains(site) && OtherBindings.At(scope, service, kind, site) is not null)
                write.Warn(
                    $"the agent of {site} may be too old to pass the scope on, so {service} there may use the services of {site}. "
                    + $"Upgrade {site}");
        }

        foreach (var made in write.Operation.Kind == Proto.Operations.OperationKind.Create ? kind.Makes : [])
        {
            if (scope.LocationOf(made.Service, addressed: false) is { } there && !write.Sites.All(site => OtherBindings.Names(there, site)))
            {
                write.Warn(
                    $"the scope has {made.Service} at {there}, but each site's {service} uses its own, "
                    + $"since {made.Resource} work only at their own site");
            }
        }

        return default;
    }
}

using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Writes.Content;

/// <summary>
/// Refuses a write that gives a resource its data by naming a place (<see cref="ResourceProfile.Places"/>) that holds at this site alone.
/// The other sites would look in this site's store, or be left without data.
/// </summary>
internal sealed class PlacesOfData(ReplicationContext context, LocalInstance instance) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => !write.Shape.Resource.Places.IsEmpty;

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var (operation, kind) = (write.Operation, write.Shape.Resource);
        var schemes = SchemesIn(operation.Body.Span);
        if (schemes.Count == 0) return null;
        var action = Encoding.ASCII.GetString(write.Request.Match.Action).TrimEnd('/');

        // Each site's service fetches from the web itself.
        if (action.Length > 0)
            return kind.Places.Contains(action) && schemes.Any(scheme => scheme is not ("http" or "https")) ? Refusal(action) : null;

        // Each site keeps its own value of such a field. That is right for a further place of data that all sites have.
        foreach (var field in kind.SiteSpecific.Where(field => kind.Places.Contains(field.Text)))
        {
            var rest = RequestBodies.WithoutSiteSpecific(kind with { SiteSpecific = [field] }, operation.MediaType(), operation.Body);
            if (SchemesIn(rest.Span).Count < schemes.Count && !await HasDataAsync(write)) return Refusal(field.Text);
        }

        return null;

        Problem Refusal(string place) => ReplicationProblems.NotReplicable(
            $"'{place}' names a location of data that is valid at {context.Site} alone (the profile lists it under 'places'), so the other "
            + "sites would lack the data. Upload the data instead, or create the resource with the scope 'here' and then add the sites");
    }

    private async Task<bool> HasDataAsync(WriteContext write)
    {
        if (write.Operation.Replicant.MetaId.Length == 0 || write.Shape.Resource.Rest is not { } rest) return false;
        var path = instance.Ids.LocalPath(write.Operation);
        var item = (await instance.Reader.GetAsync(write.Operation, path, ReadOptions.None, context.Closing)).Response;
        return item is { Status: 200 } && ResourceReadiness.Of(rest, item.Body, isAccepted: true).Kind == ReadinessKind.Ready;
    }

    // The scheme of each JSON string that is a URL. JSON may escape its slashes.
    private static List<string> SchemesIn(ReadOnlySpan<byte> body)
    {
        var schemes = new List<string>();
        foreach (var text in Encoding.UTF8.GetString(body).Replace("\\/", "/", StringComparison.Ordinal).Split('"'))
        {
            if (text.IndexOf("://", StringComparison.Ordinal) is > 0 and var end) schemes.Add(text[..end].ToLowerInvariant());
        }

        return schemes;
    }
}

using System.Text;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance.Reading;

/// <summary>
/// Finds replicas across API versions. An upgraded service may stop serving the version by which a replica was created. The replica is
/// then still there under another version, so a 404 at its old path does not prove that it is gone.
/// </summary>
internal sealed class ServedVersions(ReplicationContext context, ReplicaReader reader)
{
    /// <summary>A replicant's own collection if it is served, else that of the preferred version; null when neither is.</summary>
    public async Task<string?> ServedCollectionAsync(
        DecodedOperation onBehalfOf, ReplicantKey key, ReadOptions options, CancellationToken cancellation)
    {
        if (context.ProfileOf(key).Rules.Discovery is not { } discovery || VersionIn(key, discovery.VersionVariable) is not { } version)
            return key.Collection;
        return await discovery.FindServedAsync(key.Collection, version, async path =>
            (await reader.GetAsync(onBehalfOf, path, options, cancellation)).Response is { } response
                ? new(response.Status, response.Body)
                : null);
    }

    private Range? VersionIn(ReplicantKey key, string variable)
    {
        ReadOnlySpan<byte> path = Encoding.ASCII.GetBytes(key.Collection);
        var match = context.ProfileOf(key).Paths.Match(path);
        if (match.Resource?.Interchangeable.Contains(variable) != true) return null;
        var version = match.Variable(variable);
        return !version.IsEmpty && path.Overlaps(version, out var start) ? start..(start + version.Length) : null;
    }
}

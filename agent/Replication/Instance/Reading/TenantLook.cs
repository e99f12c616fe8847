using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Profiles.Observed;
using Cheops.Agent.Replication.Model;

namespace Cheops.Agent.Replication.Instance.Reading;

/// <summary>
/// Finds out whether a request's <see cref="TenantMarks"/> give its path another resource. A replicant is known by its path alone, so it is
/// always what a read without them shows.
/// </summary>
internal sealed class TenantLook(ReplicationContext context, ReplicaReader reader)
{
    /// <summary>The marks by which a write means another resource than its item's path does; null unless reads show that.</summary>
    /// <param name="write">The write, whose user reads.</param>
    /// <param name="path">The item's path at this site.</param>
    public async ValueTask<TenantMarks?> FindOtherAsync(DecodedOperation write, string path)
    {
        if (TenantMarks.Of(write) is not { } marks) return null;
        var unmarked = write with { Headers = HeaderLines.Where(write.Headers.Span, name => !marks.Headers.Contains(name)) };

        // The reader unwraps only what it reads without a query, so all of these reads have one.
        var target = $"{ResourcePaths.ReadPathOf(write.MatchedPath.MatchOf(Encoding.UTF8.GetBytes(path))) ?? path}?";
        if (await ReadAsync(unmarked, target) is not { Status: 200 or 403 or 404 } plain
            || await ReadAsync(write, target + string.Join('&', marks.Parameters)) is not { Status: 200 or 404 } meant)
        {
            return null;
        }

        if (plain.Status == meant.Status && (plain.Status == 404 || plain.Body.Span.SequenceEqual(meant.Body.Span))) return null;

        // What differs between two equal requests proves nothing: the resource may be changing just now.
        if (await ReadAsync(unmarked, target) is not { } again || again.Status != plain.Status) return null;
        return plain.Status != meant.Status || Differences(plain, meant).Except(Differences(plain, again)).Any() ? marks : null;
    }

    private static IEnumerable<string> Differences(BufferedResponse one, BufferedResponse other) =>
        (ResourceView.DocumentIn(one.Body.Span), ResourceView.DocumentIn(other.Body.Span)) is (JsonObject first, JsonObject second)
            ? Leaves.Differing(first, [second]).Select(Leaves.TextOf)
            : one.Body.Span.SequenceEqual(other.Body.Span) ? [] : [""];

    private async Task<BufferedResponse?> ReadAsync(DecodedOperation user, string target) =>
        (await reader.GetAsync(user, target, ReadOptions.WithHeaders | ReadOptions.Outline, context.Closing)).Response;
}

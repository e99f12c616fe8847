using System.Text;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Http;

namespace Cheops.Agent.Replication.Writes.Steps;

/// <summary>Refuses a write whose credential holds at one site only. The other sites would wait for ever to execute it.</summary>
internal sealed class RefuseSiteToken : IWriteStep
{
    /// <inheritdoc/>
    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var head = write.Request.Exchange.Request;
        var scheme = head.TryGet(KnownField.Authorization, out var line) ? Encoding.Latin1.GetString(head.Value(line)).Split(' ')[0] : "";
        if (!write.Request.Profile.SiteTokens.Contains(scheme, StringComparer.OrdinalIgnoreCase)) return default;
        return new(ReplicationProblems.NotReplicable(
            $"a credential of the scheme '{scheme}' holds only at the site that has issued it (the profile says siteTokens), "
            + $"and this is a change at {string.Join(" & ", write.Sites)}. Use a credential that all of them accept, such as a password"));
    }
}

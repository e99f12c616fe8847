using System.Text;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Changes;
using Cheops.Proto.Http;

namespace Cheops.Agent.Replication.Writes.Screen;

/// <summary>Refuses a write whose credential holds at one site only. A site without stand-ins would wait for ever to execute it.</summary>
internal sealed class RefuseSiteToken(string self, NamingSites naming) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.IsShared;

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var head = write.Request.Exchange.Request;
        if (write.Request.Profile.SiteTokens is not { IsEmpty: false } schemes) return default;
        var scheme = head.TryGet(KnownField.Authorization, out var line) ? Encoding.Latin1.GetString(head.Value(line)).Split(' ')[0] : "";

        // A query names a token by its scheme, or as RFC 6750 has it.
        var query = Encoding.Latin1.GetString(TargetParts.QueryOf(write.Request.Exchange.Target));
        var sent = query.Split('&').Select(Forms.NameOf).Select(static name => name == "access_token" ? "Bearer" : name).Prepend(scheme);
        if ((scheme = sent.FirstOrDefault(one => schemes.Contains(one, StringComparer.OrdinalIgnoreCase))) is null) return default;
        var sites = write.Sites.Union(write.Members.SelectMany(member => member.Sites));
        var lacking = string.Join(" and ", sites.Where(site => site != self && !naming.Has(site, write.Request.Service)));
        return lacking.Length == 0 ? default : new(ReplicationProblems.NotReplicable(
            $"a credential of the scheme '{scheme}' is valid only at the site that issued it (the profile says siteTokens), and this is a "
            + $"change at {string.Join(" & ", sites)}. Use a credential that all these sites accept, such as a password, "
            + $"or set {StandIn.Variable} at {lacking}"));
    }
}

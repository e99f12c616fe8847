using Cheops.Agent.Calls;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Place;

/// <summary>Refuses a write that a site with <c>CHEOPS_USERS</c> could never execute, whatever lines its file has.</summary>
internal sealed class RequireUserName(UserNaming naming, NamingSites named) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => !write.Operation.Credentials.IsEmpty;

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var sites = write.Members.IsEmpty ? write.Sites : [.. write.Sites.Union(write.Members.SelectMany(static member => member.Sites))];
        if (await naming.NameAsync(write.Request, sites) is { } problem) return problem;
        return sites.Any(site => named.Has(site, write.Request.Service)) && StandIns.WhyNeverRepeated(write.Operation) is { } reason
            ? UserProblems.NotTaken($"{reason}, unless the profile describes the resource. Send the request to each site separately")
            : null;
    }
}

using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Json;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance.Reading;

/// <summary>
/// Reads the variables of a new item's path that its create leaves to the service, such as the login of whoever asks. At another site the
/// request may have another account's credential, and would make the resource where no replica is looked for.
/// </summary>
internal sealed class LookedUpVariables(ReplicationContext context, ReplicaReader reader, ReplicaIds ids)
{
    /// <summary>Sends the read of a variable, with the create's user, headers and query.</summary>
    public Task<ServiceReply> ReadAsync(DecodedOperation create, VariableSource source, ReadOptions options, CancellationToken cancellation)
    {
        var query = create.Target.Split('?', 2) is [_, var sent] ? (source.Read.Contains('?') ? '&' : '?') + sent : "";
        return reader.GetAsync(create, source.Read + query, options | ReadOptions.WithHeaders, cancellation);
    }

    /// <summary>Compares this site's values with those in the replicant's path; null when none is seen to differ.</summary>
    /// <exception cref="IOException">The service cannot be asked now.</exception>
    public async ValueTask<ReferenceMismatch?> CompareAsync(DecodedOperation create, ReadOptions options, CancellationToken cancellation)
    {
        if (create.Kind != OperationKind.Create || create.Origin == context.Site) return null;
        foreach (var name in ResourcePaths.LackingIn(create.Match))
        {
            if (create.ResourceProfile?.Variables.GetValueOrDefault(name) is not { Read.Length: > 0 } source) continue;
            var reply = await ReadAsync(create, source, options, cancellation);
            if (reply.Response is not { } response || ServiceStatus.IsBusy(response.Status))
                throw new IOException($"{source.Read} cannot be read: {reply.Describe()}");

            // Many services ignore the case of a login.
            if (response.Status == 200 && JsonFields.Read(source.Field, response.Body.Span) is { Length: > 0 } own
                && RecordedValue(create, name) is { Length: > 0 } meant && !own.Equals(meant, StringComparison.OrdinalIgnoreCase))
            {
                return new(409, $"the resource would be created for '{own}' at {context.Site}, not for '{meant}': {source.Read} gives that "
                    + $"'{source.Field}' for the user's credential there. Give the user a credential of the same account");
            }
        }

        return null;
    }

    private string RecordedValue(DecodedOperation create, string name) => Uri.UnescapeDataString(Encoding.UTF8.GetString(
        create.Profile.Paths.Match(Encoding.UTF8.GetBytes($"{ids.LocalCollection(create)}/-")).Variable(name)));
}

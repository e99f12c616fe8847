using System.Collections.Immutable;
using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Replication.Handovers;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Admin;

/// <summary><c>cheops replicants mode</c>. The status is 200 only when every site has the new operator, for the parts too.</summary>
internal sealed class ModeCommand(
    ReplicationContext context,
    GroupRegistry groups,
    ReplicantFinder finder,
    ResourceIndex index,
    LocalInstance instance,
    ReplicaProbe probe,
    HandoverRequests handovers)
{
    private const string Uncompared = "the replicas were not compared, since the agent may not read them: set CHEOPS_SERVICE_CREDENTIAL. "
        + "Replicas that differ stay different";

    private readonly ReplicantParts _parts = new(context, index);

    /// <summary>Takes <c>operator=…</c>, and <c>force=1</c> for replicas that may differ.</summary>
    public async Task<ApiAnswer> ChangeAsync(string name, ApiRequest request)
    {
        var symbol = request.Parameter("operator");
        var wanted = symbol switch
        {
            "&" => (byte)0,
            "&&" => Operation.Strong,
            "&~" => Operation.Mergeable,
            _ => throw new CommandException(422, "the operator is '&', '&&' or '&~': quote it in a shell, and write & as %26 in a URL"),
        };
        var record = finder.Find(name, request.Parameter("service"));
        if (WhyNot(record, wanted) is { } refusal) throw new CommandException(422, refusal);

        using var deadline = context.GroupDeadlineIn(ReplicantCommands.ServiceWaitMs);
        var isUncompared = wanted != 0 && wanted != record.Operator && await LacksCredentialAsync(record, deadline.Token);
        var options = isUncompared || request.Flag("force") ? MoveOptions.WithoutCopy : MoveOptions.None;
        var (sites, current, parts, problem) = (SitesFor(record, wanted), record, 0, "");
        try
        {
            // The replicant goes first, so that a part that is created meanwhile gets the new operator.
            await ChangeAsync(record, wanted, options, deadline.Token);
            foreach (var part in await PartsOfAsync(record, deadline.Token))
            {
                if (WhyNot(part, wanted) is null && await ChangeAsync(current = part, wanted, options, deadline.Token)) parts++;
            }
        }
        catch (OperationCanceledException)
        {
            var waiting = index.Handovers.Find(current.Key)?.Problem is { Length: > 0 } reason ? reason : "the time limit was reached";
            problem = current.Key == record.Key ? waiting : $"its part {current.Key.DisplayPath()}: {waiting}";
        }
        catch (IOException e) when (current.Key != record.Key)
        {
            throw new CommandException(
                409, $"{record.Key} has {symbol} now, but its part {current.Key.DisplayPath()} does not: {e.Message}");
        }

        return ApiAnswer.OfCommand(problem.Length == 0 ? 200 : 202, new ModeResponse
        {
            Service = record.Key.Service,
            Path = record.Key.DisplayPath(),
            Operator = symbol,
            Sites = [.. sites],
            Done = problem.Length == 0,
            Parts = parts,
            Problem = Omitted.IfEmpty(problem),
            Warning = isUncompared ? Uncompared : null,
        });
    }

    // A site that can never compare must still be able to change an operator.
    private async Task<bool> LacksCredentialAsync(ReplicantRecord record, CancellationToken cancellation)
    {
        var reader = instance.Operations.Read(Principal.OperatorOf(record, context.ProfileOf(record.Key)), record);
        if (reader.User.Length > 0 || instance.Client.HasSiteCredential(record.Key.Service)) return false;
        if (!record.LocalIds.TryGetValue(context.Site, out var localId)) return false;

        var query = new ContentQuery(reader, localId);
        var reply = (await instance.Contents.ReadAsync(query, cancellation)).Reply;
        return reply.Response?.Status is 401 or 403 || (reply.Response?.Status == 404 && !probe.WouldShow(record, query.OnBehalfOf, reply));
    }

    private string? WhyNot(ReplicantRecord record, byte wanted) =>
        record.Operator == Operation.Divided ? $"{record.Key} is divided between its sites (%), so its replicas are meant to differ"
        : wanted == Operation.Mergeable && context.ResourceOf(record) is { IsVerbatim: true } or { Upload: not null }
            ? $"{record.Key} is stored byte for byte, and has no fields that &~ could merge"
        : wanted == Operation.Strong ? index.Differences.WhyNotOneCopy(record, record.LocalIds.Keys)
        : null;

    // A new group leaves the removed sites out.
    private ImmutableArray<string> SitesFor(ReplicantRecord record, byte wanted) =>
        groups.Require(record) is var group && GroupId.Of(group.Sites.AsSpan(), wanted) == group.Id ? group.Sites : group.RemainingSites;

    // False when it had the operator already. No other site can have another, since this one takes part in every handover.
    private async Task<bool> ChangeAsync(ReplicantRecord record, byte wanted, MoveOptions options, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        if (index.Handovers.Find(record.Key) is null && record.Operator == wanted
            && groups.Require(record).RemainingSites.Contains(context.Site))
        {
            return false;
        }

        await handovers.RunAsync(record, SitesFor(record, wanted), wanted, options, cancellation);
        return true;
    }

    private async Task<List<ReplicantRecord>> PartsOfAsync(ReplicantRecord record, CancellationToken cancellation)
    {
        var (parts, service) = (_parts.Below(record), record.Key.Service);
        if (context.ResourceOf(record)?.Copy.Parts.Any(static part => part.Resource.Length > 0) != true) return parts;
        var reader = instance.Operations.Read(Principal.OperatorOf(record, context.ProfileOf(record.Key)), record);
        var original = await instance.Copier.ReadAsync(reader, record, withData: false, cancellation);
        if (original.Refusal.Length > 0)
            throw new CommandException(409, $"{record.Key} has the new operator, but its parts cannot be listed: {original.Refusal}");
        foreach (var path in _parts.PathsIn(original))
        {
            if (finder.IsReplicant(path, service)) parts.Add(finder.Find(path, service));
        }

        return parts;
    }
}

using System.Collections.Concurrent;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Replication.Writes.Admit;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Writes.DryRun;

/// <summary>
/// Responds to a dry run for all its sites. A refusal is told as that of the real write would be. A difference is put into the response
/// too, since a client that finds the response equal to its read applies nothing.
/// </summary>
/// <remarks>The operation keeps the client's mark of a dry run, and is never proposed.</remarks>
internal sealed class TryAtEachSite(
    ReplicationContext context, LocalInstance instance, DirectSender sender, Preflight preflight, ReplicaProbe probe,
    PreflightCreate creates)
    : IWriteStep
{
    private readonly string _site = context.Site;

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var (operation, others) = (write.Operation, write.Sites.Remove(_site));
        var reply = await sender.SendAsync(operation, write.Replicant, write.Spools);
        var own = write.NamesItem ? await ReadAsync(write) : null;
        write.ReleaseReplica();
        if (reply.Response is not { Status: < 300 } response) return WriteOutcome.Of(reply, _site, write.Request.Service);

        var tried = new ConcurrentBag<string>();
        if (own is null && operation.Kind == OperationKind.Create)
        {
            if (AdoptEqual.MayAdopt(write)) write.Operation = operation.With(NameConflictPolicy.AdoptIfEqual);

            // With 'deep' the real create first brings what a site lacks.
            var refusal = await creates.FindRefusalAsync(write, write.Sites, tried.Add);
            WarnOfUntried(write, others.Except(tried));
            if (refusal is not WriteOutcome.Reject { Problem: var problem } || write.Request.Mode != ScopeMode.Deep)
                return refusal ?? new WriteOutcome.Relay(response);
            write.Warn($"{problem.Detail}. A dry run does not copy dependencies");
            return new WriteOutcome.Relay(response);
        }

        var seen = own is null ? [] : await probe.ObserveAsync(operation.WithBody(own.Body), Comparison.Whole, others);
        var unlike = seen.Where(one => one.Condition is ReplicaCondition.Missing or ReplicaCondition.Differs).ToList();
        foreach (var one in unlike)
        {
            var how = one.Condition == ReplicaCondition.Missing
                ? $"is missing at {one.Site}"
                : $"differs between {_site} and {one.Site} ({one.Detail})";
            write.Warn(one.Site, $"{operation.Replicant.DisplayPath()} {how}");
        }

        var holders = others.RemoveAll(site => unlike.Exists(one => one.Site == site && one.Condition == ReplicaCondition.Missing));
        foreach (var refusal in await preflight.TryAsync(operation, holders, tried.Add))
            write.Warn(refusal.Site, $"the change would fail at {refusal.Site} ({refusal.Status}): {refusal.Message}");
        WarnOfUntried(write, holders.Where(site =>
            !tried.Contains(site) || seen.Any(one => one.Site == site && one.Condition == ReplicaCondition.Unknown)));
        return new WriteOutcome.Relay(unlike.Count == 0 ? response : Marked(write, response, unlike.Select(one => one.Site)));
    }

    private static void WarnOfUntried(WriteContext write, IEnumerable<string> sites)
    {
        var reason = write.Operation.BodyHash.IsEmpty
            ? "the site does not respond in time, has earlier changes pending, or needs an upgrade"
            : $"the body has more than {Bounds.BodyMemorySizeMax / 1024} KiB";
        foreach (var site in sites) write.Warn(site, $"the dry run was not tried at {site}: {reason}");
    }

    // This site's resource with meta-ids and common values; null for none.
    private async Task<BufferedResponse?> ReadAsync(WriteContext write)
    {
        var key = write.Operation.Replicant;
        var target = key.ItemPath(write.Replicant?.LocalIds.GetValueOrDefault(_site) ?? key.MetaId);
        var reply = await instance.Reader.GetAsync(write.Operation, target, ReadOptions.None, context.Closing);
        if (reply.Response is not { Status: 200 } read) return null;
        read = instance.Translation.ToMeta(read, write.Operation, write.Request.Profile);
        return read with { Body = instance.Contents.OwnFields?.ToCommon(key, read.Body) ?? read.Body };
    }

    private static BufferedResponse Marked(WriteContext write, BufferedResponse response, IEnumerable<string> sites) =>
        write.Request.Profile.SiteField is { } field && response is { IsOutline: false, Body.Span: [(byte)'{', ..] }
            ? response with { Body = JsonFields.With(field, response.Body.Span, $"differs at {string.Join(", ", sites)}") }
            : response;
}

using System.Collections.Immutable;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>
/// The verdict on one write that would make a replicant, or bring a lost replica back. A dry run gives it. Without one, the service gets
/// the write before it is an operation. The write of a replicant must keep its place in the group's order, so its lost replicas come
/// back only afterwards then (<c>RepairMissing</c>).
/// </summary>
/// <remarks>The service then gets the write after the copies were read, and the operation has <c>Cheops-Done</c>.</remarks>
internal sealed class WriteVerdict(
    ReplicationContext context, LocalInstance instance, DryRuns dryRuns, DirectSender sender, WriteContext write) : IClientVerdict
{
    /// <summary>How the write has ended; null while it goes on.</summary>
    public WriteOutcome? Outcome { get; private set; }

    /// <inheritdoc/>
    public bool IsOpen { get; private set; }

    /// <inheritdoc/>
    public bool NeedsEffect { get; private set; }

    /// <inheritdoc/>
    public Problem? WhyNoItem(Original original) =>
        write is { Operation: { Method: "PUT" } put, Shape.Resource.Collection.IsConvention: true }
        && ResourceView.AddsToList(put.Body.Span, original.Read!.Reply.Response!.Body.Span, put.Replicant.MetaId)
            ? ReplicationProblems.NotReplicable(
                $"PUT {put.Path} sends one resource, and a read there shows a list. Nothing was changed. If such a request creates a "
                + $"resource, a profile needs \"collection\": \"{put.Path}\", \"createdBy\": \"PUT\"")
            : null;

    /// <inheritdoc/>
    public async Task<bool> AskAsync(Original original, ImmutableArray<string> tied, bool canAsk)
    {
        var (operation, tried) = (write.Operation, await dryRuns.RunAsync(write.Operation, asSent: true));
        if (IsRefusal(tried)) return End(new WriteOutcome.Relay(tried!));
        var isAccepted = canAsk && tried is not null && ServiceStatus.IsSuccess(tried.Status);
        IsOpen = !isAccepted && original.IsNew;

        // A request below the resource, such as one to scale it, says nothing of the right to change the resource itself.
        var isOfItem = operation.Method is "PUT" or "PATCH"
            && operation.Path.TrimEnd('/') == operation.Replicant.ItemPath();
        if (!canAsk)
        {
            NeedsEffect = !isOfItem && !tied.IsEmpty;
            if (IsOpen && !tied.IsEmpty) write.Operation = operation.Tying(tied);
            return IsOpen;
        }

        if (isOfItem && (isAccepted || (IsOpen && tied.IsEmpty))) return true;
        var (path, shown) = (original.Read!.Key.ItemPath(original.Record.LocalIds[context.Site]), original.Read.Reply.Response!);
        return await instance.ChangeRight.FindRefusalAsync(original.Template, path, shown, write.Cancellation) is not { } refusal
            || End(new WriteOutcome.Relay(refusal));
    }

    /// <inheritdoc/>
    public async Task<bool> ExecuteAsync()
    {
        // Nothing is changed here while the other sites could not follow.
        await write.Group.RequireWritableAsync(write.Cancellation);
        var reply = await sender.SendAsync(write.Operation, null, write.Spools);
        if (reply.Response is not { } response || !ServiceStatus.IsSuccess(response.Status))
            return End(WriteOutcome.Of(reply, context.Site, write.Request.Service));
        write.NoteExecutedAt(context.Site, response);
        return true;
    }

    /// <summary>The service's own refusal of the write or of its user, which comes before the agent's errors; null for none.</summary>
    public async Task<WriteOutcome?> FindRefusalAsync()
    {
        if (write.EarlyResponse is not null) return null;
        if (await dryRuns.RunAsync(write.Operation, asSent: true) is var tried && IsRefusal(tried)) return new WriteOutcome.Relay(tried!);
        return await ReadAsync(ReadOptions.None) is { Status: 401 or 403 } read ? new WriteOutcome.Relay(read) : null;
    }

    /// <summary>Whether this site has no resource at the write's path, also where the user may not look.</summary>
    public async Task<bool> IsAbsentAsync() => await ReadAsync(ReadOptions.ForAgent) is { Status: 404 or 410 };

    /// <summary>Whether the last read as the write's user has found no such resource.</summary>
    public bool HasFoundNothing { get; private set; }

    private async Task<BufferedResponse?> ReadAsync(ReadOptions options)
    {
        var target = write.Operation.Replicant.ItemPath();
        var read = (await instance.Reader.GetAsync(write.Operation, target, options | ReadOptions.Outline, context.Closing)).Response;
        HasFoundNothing = read is { Status: 404 or 410 };
        return read;
    }

    private bool IsRefusal(BufferedResponse? tried) => tried is not null && (tried.Status == 401 || ServiceStatus.IsRefusal(tried.Status))
        && !write.Request.Profile.Trial!.MayPass(tried.Body.Span);

    private bool End(WriteOutcome outcome)
    {
        Outcome = outcome;
        return false;
    }
}

using System.Text;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Handovers;

/// <summary>What one site of a handover asks of another. Agents send each other the numbers.</summary>
internal enum HandoverStep : byte
{
    /// <summary>Drive it.</summary>
    Begin = 1,

    /// <summary>Accept no more changes.</summary>
    Stop,

    /// <summary>Say whether everything is carried out, and what you know.</summary>
    Settle,

    /// <summary>The same, and do not call it off from now on.</summary>
    Bind,

    /// <summary>Take the new record, or leave.</summary>
    Arrive,

    /// <summary>Accept changes again: in the new group if you have arrived, else in the former one.</summary>
    End,

    /// <summary>Say your phase.</summary>
    Ask,

    /// <summary>Call it off as its driver, unless it is decided.</summary>
    Cancel,
}

/// <summary>A site's response to a step.</summary>
/// <param name="Phase">Its phase afterwards.</param>
/// <param name="IsDone">Whether it has taken the step. If not, it may later.</param>
/// <param name="Text">What it waits for, if it is not done. Else its state, or after its arrival what it has left undone.</param>
internal sealed record HandoverReply(HandoverPhase Phase, bool IsDone = true, string Text = "");

/// <summary>Carries the steps of handovers between agents.</summary>
internal sealed class HandoverCalls(ReplicationContext context, Func<HandoverStep, Handover, string, Task<HandoverReply>> take)
    : AgentService(LinkService, Bounds.GroupEntrySizeMax)
{
    public const string LinkService = "cheops.handovers";

    private readonly AgentClient _client = context.ClientOf(LinkService, new(Bounds.MoveCallSizeMax, Bounds.MoveCallTimeMaxMs));

    /// <summary>Has a site take a step, also this one.</summary>
    /// <exception cref="CommandException">The site refuses the handover.</exception>
    /// <exception cref="IOException">It is not reached, or cannot take the step now.</exception>
    public async Task<HandoverReply> CallAsync(string site, HandoverStep step, Handover handover, string text = "")
    {
        if (site == context.Site) return await take(step, handover, text);
        var request = new EntryWriter().Byte((byte)step).Bytes(handover.Encode().Span).Text(text);
        var response = await _client.PostAsync(site, "/", request.Written);
        if (response.Status != 200)
        {
            var said = Encoding.UTF8.GetString(response.Body.Span);
            throw response.Status is 403 or 409 ? new CommandException(response.Status, said) : new IOException($"{site}: {said}");
        }

        var reader = new EntryReader(response.Body);
        var reply = new HandoverReply((HandoverPhase)reader.Byte(), reader.Byte() != 0, reader.Text(Bounds.MoveCallSizeMax));
        return reader.IsWhole ? reply : throw new IOException($"the response of {site} is malformed");
    }

    /// <inheritdoc/>
    protected override async Task<AgentResponse> HandleAsync(AgentRequest request)
    {
        var reader = new EntryReader(request.Body ?? default);
        var step = (HandoverStep)reader.Byte();
        var (handover, text) = (Handover.Decode(reader.Bytes(Bounds.GroupEntrySizeMax)), reader.Text(Bounds.MoveCallSizeMax));
        if (!reader.IsWhole || handover is null || step is < HandoverStep.Begin or > HandoverStep.Cancel
            || !handover.Sites.Contains(request.Site) || !handover.Sites.Contains(context.Site))
        {
            return AgentResponse.Text(400, "the step is malformed");
        }

        // A handover that has begun must be able to end, whatever was narrowed since.
        if (step <= HandoverStep.Bind && context.Mesh.WhyNotWriter(handover.Key.Service, request.Site, [context.Site]) is { } refusal)
            return AgentResponse.Text(403, refusal);
        try
        {
            var reply = await take(step, handover, text);
            var writer = new EntryWriter().Byte((byte)reply.Phase).Byte(reply.IsDone ? (byte)1 : (byte)0);
            return AgentResponse.Binary(writer.Text(reply.Text).Written);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return AgentResponse.Text(e is CommandException refused ? refused.Status : 503, e.Message);
        }
    }
}

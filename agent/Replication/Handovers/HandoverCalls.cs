using Cheops.Agent.Calls.Agents;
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
    : AgentServer(Endpoint, context.Mesh)
{
    public const string LinkService = "cheops.handovers";

    private static readonly AgentEndpoint Endpoint = new(LinkService, Bounds.GroupEntrySizeMax)
    {
        Malformed = AgentResponse.Text(400, "the step is malformed"),
    };

    private static readonly AgentCall<StepRequest, HandoverReply> TakeStep = new(Endpoint, "/")
    {
        ServesAnyPath = true,
        Request = new(
            static (writer, request) => writer.Byte((byte)request.Step).Bytes(request.Handover.Encode().Span).Text(request.Text),
            ReadStep),
        Response = new(
            static (writer, reply) => writer.Byte((byte)reply.Phase).Byte(reply.IsDone ? (byte)1 : (byte)0).Text(reply.Text),
            static (ref reader) => new((HandoverPhase)reader.Byte(), reader.Byte() != 0, reader.Text(Bounds.MoveCallSizeMax))),
        Right = RequireParticipant,
        Limits = new(Bounds.MoveCallSizeMax, Bounds.MoveCallTimeMaxMs),
    };

    private sealed record StepRequest(HandoverStep Step, Handover Handover, string Text);

    /// <summary>Has a site take a step, also this one.</summary>
    /// <exception cref="CommandException">The site refuses the handover.</exception>
    /// <exception cref="IOException">It is not reached, or cannot take the step now.</exception>
    public async Task<HandoverReply> CallAsync(string site, HandoverStep step, Handover handover, string text = "")
    {
        if (site == context.Site) return await take(step, handover, text);
        var result = await context.Agents.SendAsync(site, TakeStep.With(new(step, handover, text)));
        if (result.Outcome != CallOutcome.Refused) return result.ValueOrThrow();
        throw result.Status is 403 or 409
            ? new CommandException(result.Status, result.Refusal)
            : new IOException($"{site}: {result.Refusal}");
    }

    /// <inheritdoc/>
    protected override CallRoute[] Routes() =>
        [TakeStep.HandledBy(async (_, request) => await take(request.Step, request.Handover, request.Text))];

    /// <inheritdoc/>
    protected override AgentResponse? ResponseTo(Exception error, CallingSite caller) => error is IOException or OperationCanceledException
        ? AgentResponse.Text(error is CommandException refused ? refused.Status : 503, error.Message)
        : null;

    private static StepRequest? ReadStep(ref EntryReader reader) =>
        (HandoverStep)reader.Byte() is var step and >= HandoverStep.Begin and <= HandoverStep.Cancel
        && Handover.Decode(reader.Bytes(Bounds.GroupEntrySizeMax)) is { } handover
            ? new(step, handover, reader.Text(Bounds.MoveCallSizeMax))
            : null;

    private static AgentResponse? RequireParticipant(CallingSite caller, StepRequest request)
    {
        var sites = request.Handover.Sites;
        if (!sites.Contains(caller.Site) || !sites.Contains(caller.Here)) return Endpoint.Malformed;

        // A handover that has begun must be able to end, whatever was narrowed since.
        return request.Step <= HandoverStep.Bind ? caller.RequireWriter(request.Handover.Key.Service) : null;
    }
}

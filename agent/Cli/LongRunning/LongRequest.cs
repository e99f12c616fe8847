using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Progress;
using Cheops.Proto;

namespace Cheops.Agent.Cli.LongRunning;

/// <summary>
/// The request of a long command. The agent runs it apart from the connection (<see cref="LongCommands"/>), and this follows it there.
/// With <c>--wait</c> it is repeated until its result is final, also after a restart of the agent.
/// </summary>
/// <param name="command">The command.</param>
/// <param name="target">The request's target.</param>
/// <param name="timeMaxMs">How long an agent may take that responds only with the result.</param>
internal sealed class LongRequest(LongCommand command, string target, int timeMaxMs)
{
    /// <summary>Longest pause before a command with <c>--wait</c> repeats a request that had no final result.</summary>
    private const int CommandRepeatPauseMaxMs = 15_000;

    /// <summary>How long a command with <c>--wait</c> waits for an agent that has stopped responding, as in a restart.</summary>
    private const int CommandAgentAwayMaxMs = 60_000;

    private const string Repeat = "Repeat the command with --wait to follow it";

    private string _progress = "";
    private bool _isFinal;

    /// <summary>The request's body.</summary>
    public string Body { get; init; } = "";

    /// <summary>What the agent does with a running request whose command has ended; whole sentences.</summary>
    public required string Afterwards { get; init; }

    /// <summary>Gets each response that is no final result, before the request is repeated.</summary>
    public Action<ApiReply>? Unfinished { get; init; }

    /// <summary>Whether the agent has responded with the result itself, since it is too old to report progress.</summary>
    public bool IsAgentOlder { get; private set; }

    /// <summary>Gives the last response. The progress line is erased by then.</summary>
    /// <exception cref="TimeoutException">The time of <c>--timeout</c> is over.</exception>
    public async Task<ApiReply> SendAsync()
    {
        if (!command.Waits && !command.Draws) return await command.Client.PostAsync(target, timeMaxMs, Body);
        var (pauseMs, hasResponded, awaySince) = (Bounds.ProgressIntervalMs, false, TimeSpan.MaxValue);
        while (true)
        {
            try
            {
                var reply = await StepAsync();
                (hasResponded, awaySince) = (true, TimeSpan.MaxValue);
                if (reply is null) continue;
                if (_isFinal || !command.Waits)
                {
                    command.Clear();
                    return reply;
                }

                command.Clear();
                Unfinished?.Invoke(reply);
                command.Show(new(Phase.Waiting) { Reason = ReasonIn(reply) });
                command.Afterwards = $"Only the operations that 'cheops operations' lists continue. {Repeat}";
                if (IsAgentOlder && reply.Status == 202) await OlderAgents.AwaitOperationsAsync(command, reply);
                await command.PauseAsync(pauseMs);
                pauseMs = Math.Min(2 * pauseMs, CommandRepeatPauseMaxMs);
            }
            catch (ApiUnreachableException e) when (!e.IsMalformed && hasResponded && IsAwaited(ref awaySince))
            {
                command.Show(new(Phase.Waiting) { Reason = "the agent does not respond" });
                command.Afterwards = $"Recorded operations continue when the agent runs again. {Repeat}";
                await command.PauseAsync(Bounds.ProgressIntervalMs);
            }
        }
    }

    /// <summary>Passes on the exit code of a command that has printed its last response, and says so if that was no final result.</summary>
    public int Conclude(int exitCode)
    {
        if (!_isFinal && command.Draws) command.SuggestWaiting("The work is not finished. Repeat the command with --wait to wait for it");
        return exitCode;
    }

    private bool IsAwaited(ref TimeSpan awaySince)
    {
        if (awaySince == TimeSpan.MaxValue) awaySince = command.Elapsed;
        return (command.Elapsed - awaySince).TotalMilliseconds < (command.Waits ? CommandAgentAwayMaxMs : Bounds.ApiTimeMaxMs);
    }

    // Starts the work, or looks how far it is. Null until it has a response.
    private async Task<ApiReply?> StepAsync()
    {
        ApiReply reply;
        if (_progress.Length == 0)
        {
            command.Afterwards = Afterwards;
            if (!IsAgentOlder) command.Show(new(Phase.Working));
            var query = $"{(target.Contains('?', StringComparison.Ordinal) ? "&" : "?")}async=1{(command.Waits ? "&unlimited=1" : "")}";
            reply = await command.ReplyAsync(command.Client.PostAsync(target + query, timeMaxMs, Body));
            if (reply.Status == 202) _progress = reply.Read<CommandAcceptedResponse>().Progress;
            IsAgentOlder = _progress.Length == 0;
            _isFinal = IsAgentOlder && !OlderAgents.IsUnfinished(reply);
            return IsAgentOlder ? reply : null;
        }

        var waitMs = command.Draws ? Bounds.ProgressIntervalMs : Bounds.CommandFollowMaxMs;
        reply = await command.ReplyAsync(command.Client.GetAsync($"{_progress}?follow={waitMs}"));
        if (reply.Status != 200)
        {
            // An agent that was restarted knows the id no more.
            (_progress, _isFinal) = ("", reply.Status != 404);
            return reply;
        }

        var progress = reply.Read<ProgressResponse>();
        if (progress is { Status: { } status, Final: { } isFinal })
        {
            (_progress, _isFinal) = ("", isFinal);
            return new((int)status, progress.Response ?? "");
        }

        command.Afterwards = Afterwards;
        command.Show(ViewOf(progress));
        return null;
    }

    private static ProgressView ViewOf(ProgressResponse progress) => new(progress.Phase ?? throw ApiReply.Malformed())
    {
        Sites = progress.Sites ?? [],
        Reason = progress.Reason ?? "",
        ItemsDone = progress.ItemsDone ?? 0,
        ItemsTotal = progress.ItemsTotal ?? 0,
        BytesDone = progress.BytesDone ?? 0,
        BytesTotal = progress.BytesTotal ?? 0,
    };

    // Of the long commands, only a change of sites responds with 202.
    private static string ReasonIn(ApiReply reply)
    {
        if (reply.Status != 202) return reply.Status >= 400 ? reply.Reason() : "";
        var change = reply.Read<SiteChangeResponse>();
        return change.Problems is [var first, ..] ? first : change.Problem ?? "";
    }
}

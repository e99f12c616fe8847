using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Progress;
using Cheops.Agent.Support;
using Cheops.Proto;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Api;

/// <summary>Runs the commands that may take long, and serves their progress from memory.</summary>
/// <remarks>
/// With <c>async=1</c> a command's request is answered at once with an id, and the client follows that id to the result. No request
/// then lasts as long as the work, so <c>unlimited=1</c> can lift the work's time limits. Older agents ignore both parameters.
/// </remarks>
internal sealed class LongCommands(string site, TimeProvider time) : IApiSection
{
    /// <summary>Most long commands whose progress or result an agent keeps.</summary>
    internal const int LongCommandsMax = 64;

    /// <summary>How long the result of a long command is kept for its client.</summary>
    private const int CommandResultKeptMs = 60_000;

    /// <summary>GET lists the running commands. <c>/ID</c> gives one; <c>?follow=MS</c> waits that long for its result.</summary>
    public const string Path = "/_cheops/v1/progress";

    private readonly Lock _gate = new();
    private readonly List<Run> _runs = [];
    private long _count;

    /// <inheritdoc/>
    public ImmutableArray<string> Paths { get; } = [Path];

    /// <summary>Runs a command for a request that may change something.</summary>
    /// <param name="request">The request.</param>
    /// <param name="command">The command's name, such as <c>repair</c>.</param>
    /// <param name="subject">What it is about. Every reader sees it.</param>
    /// <param name="work">Does the work, and gives the response.</param>
    /// <param name="isShared">Whether an unlimited run also serves equal requests that come while it lasts.</param>
    public Task<ApiAnswer> RunAsync(
        ApiRequest request, string command, string subject, Func<CommandProgress, Task<ApiAnswer>> work, bool isShared = false)
    {
        var isAsync = request.Query.GetValueOrDefault("async") is "1" or "true";
        var isUnlimited = isAsync && request.Query.GetValueOrDefault("unlimited") is "1" or "true";
        var shared = isShared && isUnlimited ? request : null;
        Run run;
        lock (_gate)
        {
            if (shared is not null && _runs.Find(other => other.Serves(shared)) is { } running)
            {
                running.Progress.Follow();
                return Task.FromResult(Accepted(running));
            }

            if (_runs.Count >= LongCommandsMax && _runs.Find(static other => other.Ended.Task.IsCompleted) is { } ended)
                _runs.Remove(ended);
            var now = time.GetUtcNow();
            var id = string.Create(CultureInfo.InvariantCulture, $"{now.ToUnixTimeMilliseconds():x}-{++_count}");
            run = new Run(id, command, subject, now, new CommandProgress(time) { IsUnlimited = isUnlimited }, shared);
            if (_runs.Count < LongCommandsMax) _runs.Add(run);
            else if (isAsync) return Task.FromResult(TooMany());
        }

        var working = WorkAsync(run, work);
        _ = EndAsync(run, working, keepMs: isAsync ? CommandResultKeptMs : 0);
        return isAsync ? Task.FromResult(Accepted(run)) : working;
    }

    /// <inheritdoc/>
    public async ValueTask<ApiAnswer> AnswerAsync(ApiRequest request)
    {
        if (request.Method is not (HttpMethod.Get or HttpMethod.Head))
            return ApiAnswer.Failure(site, 405, "method-not-allowed", "The method is not allowed", $"{Path} takes GET and HEAD");
        var id = request.Path[Path.Length..].Trim('/');
        List<Run> runs;
        lock (_gate) runs = _runs.FindAll(run => id.Length > 0 ? run.Id == id : !run.Ended.Task.IsCompleted);
        if (id.Length == 0) return ApiAnswer.Json(200, new CommandsResponse { Site = site, Commands = runs.Select(Describe) }, request);
        if (runs is not [var found])
        {
            const string Detail = "no command has this id: it ended a while ago, or the agent was restarted. Run the command again";
            return ApiAnswer.Failure(site, 404, "not-found", "There is no such command", Detail);
        }

        // Only those who could have started a command keep it going, or hold a connection open for it.
        if (request.MayChange
            && int.TryParse(request.Query.GetValueOrDefault("follow"), NumberStyles.None, CultureInfo.InvariantCulture, out var waitMs))
        {
            found.Progress.Follow();
            using var deadline = new DeadlineScope(Math.Min(waitMs, Bounds.CommandFollowMaxMs), time);
            await found.Ended.Task.OrCancelled(deadline.Token).IgnoringErrors();
        }

        return ApiAnswer.Json(200, Describe(found), request);
    }

    // An asynchronous request is answered before any of its work is done.
    private static async Task<ApiAnswer> WorkAsync(Run run, Func<CommandProgress, Task<ApiAnswer>> work)
    {
        await Scheduling.Yield();
        return await work(run.Progress);
    }

    private async Task EndAsync(Run run, Task<ApiAnswer> working, int keepMs)
    {
        await working.IgnoringErrors();
        run.Response = working.IsCompletedSuccessfully
            ? await working
            : ApiAnswer.Failure(
                site, 500, "not-done", "The command has failed",
                working.Exception?.InnerException is { } error ? Quotes.MessageOf(error) : "the command was cancelled");
        run.Ended.SetResult();
        await Task.Delay(TimeSpan.FromMilliseconds(keepMs), time);
        lock (_gate) _runs.Remove(run);
    }

    private static ApiAnswer Accepted(Run run) => ApiAnswer.Json(202, new CommandAcceptedResponse { Progress = $"{Path}/{run.Id}" });

    private ApiAnswer TooMany() => ApiAnswer.Failure(
        site, 503, "not-done", "The command was not started",
        $"{site} already runs {LongCommandsMax} long commands. Retry when one has ended: GET {Path} lists them");

    private static ProgressResponse Describe(Run run)
    {
        var progress = new ProgressResponse { Id = run.Id, Command = run.Command, Subject = run.Subject, StartedAt = run.StartedAt };
        if (run.Response is { } response)
        {
            (progress.Status, progress.Final) = (response.Status, !run.Progress.IsUnfinished);
            progress.Response = Omitted.IfEmpty(Encoding.UTF8.GetString(response.Body.Span));
            return progress;
        }

        var view = run.Progress.View();
        (progress.Phase, progress.Sites, progress.Reason) = (view.Phase, view.Sites, Omitted.IfEmpty(view.Reason));
        if (view.ItemsTotal > 0) (progress.ItemsDone, progress.ItemsTotal) = (view.ItemsDone, view.ItemsTotal);
        if (view.BytesDone + view.BytesTotal > 0) progress.BytesDone = view.BytesDone;
        if (view.BytesTotal > 0) progress.BytesTotal = view.BytesTotal;
        return progress;
    }

    private sealed class Run(
        string id, string command, string subject, DateTimeOffset startedAt, CommandProgress progress, ApiRequest? shared)
    {
        public string Id => id;

        public string Command => command;

        public string Subject => subject;

        public DateTimeOffset StartedAt => startedAt;

        public CommandProgress Progress => progress;

        public ApiAnswer? Response { get; set; }

        public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool Serves(ApiRequest request)
        {
            if (shared is null || Response is not null || shared.Path != request.Path || shared.Query.Count != request.Query.Count)
                return false;
            foreach (var (name, value) in shared.Query)
            {
                if (request.Query.GetValueOrDefault(name) != value) return false;
            }

            return true;
        }
    }
}

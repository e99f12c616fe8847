using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.State;
using Cheops.Agent.Translation;
using Cheops.Agent.Transport;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication;

/// <summary>A site would refuse a create.</summary>
/// <param name="Site">The site.</param>
/// <param name="Status">What its service answered.</param>
/// <param name="Message">What that says to a person.</param>
/// <param name="AlreadyExists">Whether that is since the site has one.</param>
internal sealed record TrialRefusal(string Site, int Status, string Message, bool AlreadyExists)
{
    /// <summary>Whether what the site has is of the same name and has another id, so that it can never become the replica.</summary>
    public bool HasAnotherId { get; init; }
}

/// <summary>
/// Before a create is decided, the other sites are asked whether they would take it: each has its own service try the request as it would
/// get it, as the same user, or looks whether the name is free where a service takes no trials. It reserves nothing, and nobody is waited for who does not answer in time.
/// </summary>
/// <remarks>
/// A site is not asked while it has something to do that the create may need, such as its namespace: it would refuse what it takes a
/// moment later.
/// </remarks>
/// <param name="site">This site.</param>
/// <param name="profiles">What is known of the services.</param>
/// <param name="mesh">The other sites.</param>
/// <param name="groups">The groups.</param>
/// <param name="calls">Sends as the operation's user.</param>
/// <param name="requests">Makes requests of operations.</param>
/// <param name="names">Looks whether names are free.</param>
/// <param name="deadlines">Where the time to answer is counted.</param>
/// <param name="time">The clock.</param>
/// <param name="closing">Ends everything.</param>
internal sealed class Trials(
    string site, ProfileSet profiles, IMesh mesh, ReplicaGroups groups, UserCalls calls, ReplicaRequests requests, TakenNames names, Deadlines deadlines, TimeProvider time, CancellationToken closing)
    : IAgentService
{
    /// <summary>The service name under which agents ask; no application's can be called so.</summary>
    public const string LinkService = "cheops.trials";

    // Any other than zero tells older agents that it exists.
    private const byte AnotherId = 2;

    private static readonly CallLimits Limits = new(4 * Bounds.AnswerExcerptSizeMax, Bounds.TrialTimeMaxMs);
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(Bounds.TrialTimeMaxMs);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, (Task<TrialPaths> Paths, long At)> _known = [];

    /// <inheritdoc/>
    public string Name => LinkService;

    // ---- asking -----------------------------------------------------------------------------------------------------------

    /// <summary>Asks the other sites that are there; null when none refuses.</summary>
    /// <param name="operation">What is to be done.</param>
    /// <param name="sites">Where.</param>
    public async Task<TrialRefusal?> AskAsync(Operation operation, ImmutableArray<string> sites)
    {
        var service = operation.Replicant.Service;
        if (operation.Kind != OperationKind.Create || !operation.BodyHash.IsEmpty || (profiles.For(service).Trial is null && !names.MayBeTaken(operation))) return null;
        var asked = mesh.Sites.Where(one => one is { IsSelf: false, State: SiteState.Up } && sites.Contains(one.Name) && !one.Troubles.ContainsKey(service) && !IsHeldUp(one.Name, operation));
        var question = new ProposedEntry(operation).Encode();
        var answers = await Task.WhenAll(asked.Select(one => AskAsync(one.Name, question)));

        // Rights are given by resources of any name: what gives them may still be on its way.
        return answers.FirstOrDefault(refusal => refusal is { Status: not 403 } || (refusal is not null && !groups.Any(runner => runner.Look(state => state.Open.Any(one => one.IsOpenAt(refusal.Site))))));
    }

    // An agent that does not know the question answers it with an error, or not at all.
    private async Task<TrialRefusal?> AskAsync(string other, ReadOnlyMemory<byte> question)
    {
        try
        {
            var asking = mesh.AskAsync(other, Name, new OwnRequest("POST", "/", new FieldLines().Add("Host"u8, Name)) { Content = question }, Limits, deadlines);
            await asking.OrCancelled(Patience, time, closing);
            var answer = await asking;
            var reader = new EntryReader(answer.Body);
            var (status, message, exists) = (reader.Small(), reader.Text(Bounds.AnswerExcerptSizeMax), reader.Byte());
            var refusal = new TrialRefusal(other, status, message, exists != 0) { HasAnotherId = exists == AnotherId };
            return answer.Status == 200 && reader.IsWhole && refusal.Status is >= 400 and < 500 ? refusal : null;
        }
        catch (Exception e) when (e is IOException or TimeoutException)
        {
            return null;
        }
    }

    private bool IsHeldUp(string at, Operation operation) => groups.Any(runner =>
    {
        if (!runner.Founding.Sites.Contains(at)) return false;
        var open = runner.Look(state => state.OpenCount > Bounds.TrialOpenMax ? null : state.Open.Where(one => one.IsOpenAt(at)).ToArray());
        return open is null || open.Any(one => MayNeed(operation, one.Key) || MayFreeName(one, operation));
    });

    private bool MayFreeName(OperationState earlier, Operation operation) =>
        earlier.Kind != OperationKind.Create && earlier.Key.Collection == operation.Replicant.Collection && earlier.Key.Service == operation.Replicant.Service && names.HasUniqueKey(operation);

    /// <summary>Whether an operation may need a replicant, or be about it: its path or its body has the name.</summary>
    public static bool MayNeed(Operation operation, ReplicantKey other) =>
        other.MetaId.Length > 0
        && (operation.Replicant.MetaId == other.MetaId || operation.Replicant.Collection.Split('/').Contains(other.MetaId) || Names(operation.Body.Span, Encoding.UTF8.GetBytes(other.MetaId)));

    // In JSON as a word: "api" does not stand in "apiVersion". Around a name in protobuf any byte may stand.
    private static bool Names(ReadOnlySpan<byte> body, ReadOnlySpan<byte> name)
    {
        var isText = body is [(byte)'{' or (byte)'[', ..];
        for (int at; (at = body.IndexOf(name)) >= 0; body = body[(at + 1)..])
        {
            if (!isText || ((at == 0 || !IsOfWord(body[at - 1])) && (at + name.Length == body.Length || !IsOfWord(body[at + name.Length])))) return true;
        }

        return false;

        static bool IsOfWord(byte one) => char.IsAsciiLetterOrDigit((char)one) || one is (byte)'-' or (byte)'_';
    }

    // ---- trying -----------------------------------------------------------------------------------------------------------

    /// <inheritdoc/>
    public async ValueTask ServeAsync(Exchange exchange)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding | ConfigureAwaitOptions.ContinueOnCapturedContext);
        if (await MoveQuestions.QuestionAsync(exchange, Bounds.GroupEntrySizeMax) is not { } question || GroupEntry.Decode(question) is not ProposedEntry { Operation: { Kind: OperationKind.Create } operation })
        {
            await exchange.RespondAsync(400, "", default);
            return;
        }

        var refusal = IsHeldUp(site, operation) ? null : await WhyNotTakenAsync(DividedOperations.At(operation, requests.ResourceOf(operation), site, null, isDecided: false));
        var message = refusal?.Message ?? "";
        var told = new EntryWriter().Small(refusal?.Status ?? 0).Text(message.Length > Bounds.AnswerExcerptSizeMax / 3 ? message[..(Bounds.AnswerExcerptSizeMax / 3)] : message);
        await exchange.RespondAsync(200, "application/octet-stream", told.Byte(refusal switch { { HasAnotherId: true } => AnotherId, { AlreadyExists: true } => 1, _ => 0 }).Written);
    }

    private async Task<TrialRefusal?> WhyNotTakenAsync(Operation operation)
    {
        using var late = new CancellationTokenSource(Patience, time);
        using var bound = CancellationTokenSource.CreateLinkedTokenSource(late.Token, closing);
        try
        {
            if (await IsTriedAsync(operation, bound.Token))
            {
                if (await RefusalHereAsync(operation, isOwn: false) is { } answer)
                {
                    var body = Encoding.UTF8.GetString(answer.Body.Span);
                    return new TrialRefusal(site, answer.Status, AnswerText.MessageIn(body), AnswerText.TextIn(body, "reason") == "AlreadyExists");
                }

                // What makes a thing or changes it, such as a server-side apply, is taken also where another has the name.
                if (operation.Method == "POST") return null;
            }

            return names.MayBeTaken(operation) ? await names.WhyTakenAsync(operation, bound.Token) : null;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return null;
        }
    }

    private async Task<bool> IsTriedAsync(Operation operation, CancellationToken cancellation)
    {
        if (profiles.For(operation.Replicant.Service).Trial is not { } trial) return false;
        var paths = PathsOf(operation, trial);
        await paths.OrCancelled(cancellation);
        return (await paths).Has(operation.Method, requests.LocalPath(operation));
    }

    /// <summary>Has the service here try a create.</summary>
    /// <param name="operation">The create.</param>
    /// <param name="isOwn">Whether it came in here, so that the service gets it as the client sent it.</param>
    /// <returns>Its answer, where it is a refusal; else null.</returns>
    public async Task<KeptAnswer?> RefusalHereAsync(Operation operation, bool isOwn) =>
        profiles.For(operation.Replicant.Service).Trial is { } trial && await TryHereAsync(operation, isOwn) is { } answer && IsRefusal(answer, operation, trial) ? answer : null;

    /// <summary>Has the service here try a request, which answers in JSON with all that it would make of it.</summary>
    /// <param name="operation">The request.</param>
    /// <param name="isOwn">Whether it came in here, so that the service gets it as the client sent it.</param>
    /// <param name="timeMaxMs">How long it may take, in milliseconds.</param>
    /// <returns>Its answer; null where it takes no such trials, or does not answer in time.</returns>
    public async Task<KeptAnswer?> TryHereAsync(Operation operation, bool isOwn, int timeMaxMs = Bounds.TrialTimeMaxMs)
    {
        if (profiles.For(operation.Replicant.Service).Trial is not { } trial) return null;
        using var late = new CancellationTokenSource(TimeSpan.FromMilliseconds(timeMaxMs), time);
        using var bound = CancellationTokenSource.CreateLinkedTokenSource(late.Token, closing);
        try
        {
            if (!await IsTriedAsync(operation, bound.Token)) return null;
            var task = ExecutionTask.Alone(operation, site, null, isOwn);
            return (await calls.SendAsync(operation, mayRenew: false, BuildAsync, bound.Token)).Answer;

            async Task<(ServiceSend Send, IAsyncDisposable? Body)> BuildAsync(Caller caller)
            {
                var (send, body) = await requests.BuildAsync(task, caller, default, bound.Token);
                return (AsTrial(send, trial), body);
            }
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return null;
        }
    }

    private static ServiceSend AsTrial(ServiceSend send, TrialProfile trial)
    {
        var target = Encoding.ASCII.GetString(send.Target.Span);
        var lines = Encoding.Latin1.GetString(send.Fields.Span).Split("\r\n", StringSplitOptions.RemoveEmptyEntries).Where(line => !line.StartsWith("Accept:", StringComparison.OrdinalIgnoreCase));
        return send with
        {
            Target = Encoding.ASCII.GetBytes($"{target}{(target.Contains('?', StringComparison.Ordinal) ? '&' : '?')}{trial.Mark.Name}={trial.Mark.Value}"),
            Fields = Encoding.Latin1.GetBytes(string.Concat(lines.Append("Accept: application/json").Select(line => line + "\r\n"))),
        };
    }

    // Definite, and not what may pass: who the user is, how busy the service is. A change that would bring a copy finds nothing yet.
    private static bool IsRefusal(KeptAnswer answer, Operation operation, TrialProfile trial) =>
        answer.Status is >= 400 and < 500 and not (401 or 408 or 425 or 429) && (answer.Status != 404 || operation.Method == "POST")
        && !trial.MayPass(answer.Body.Span);

    // ---- what the service here takes trials of ------------------------------------------------------------------------------

    // Read again in time, and nobody waits for that.
    private Task<TrialPaths> PathsOf(Operation operation, TrialProfile trial)
    {
        var service = operation.Replicant.Service;
        lock (_gate)
        {
            // A service that has just started may not have told yet.
            if (!_known.TryGetValue(service, out var known) || (known.Paths is { IsCompletedSuccessfully: true, Result: var told } && told == TrialPaths.None && time.GetElapsedTime(known.At) > Patience))
                _known[service] = known = (ReadPathsAsync(operation, trial), time.GetTimestamp());
            else if (known.Paths.IsCompleted && time.GetElapsedTime(known.At).TotalMilliseconds > Bounds.TrialPathsKeepMs)
            {
                _known[service] = (known.Paths, time.GetTimestamp());
                _ = RenewAsync();
            }

            return known.Paths;
        }

        async Task RenewAsync()
        {
            var paths = await ReadPathsAsync(operation, trial);
            if (paths != TrialPaths.None) lock (_gate) _known[service] = (Task.FromResult(paths), time.GetTimestamp());
        }
    }

    private async Task<TrialPaths> ReadPathsAsync(Operation operation, TrialProfile trial)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding | ConfigureAwaitOptions.ContinueOnCapturedContext);
        var document = new ArrayBufferWriter<byte>();
        try
        {
            var reply = await calls.SendAsync(
                operation, mayRenew: false, caller => Task.FromResult((ReplicaRequests.Reading(operation, trial.OpenApi, caller), (IAsyncDisposable?)null)), closing,
                piece =>
                {
                    if (document.WrittenCount + piece.Length > Bounds.TrialPathsSizeMax) throw new IOException($"{trial.OpenApi} is larger than {Bounds.TrialPathsSizeMax} bytes");
                    document.Write(piece.Span);
                    return default;
                });
            return reply.Answer is { Status: 200 } ? TrialPaths.In(document.WrittenMemory, trial.Mark.Name) : TrialPaths.None;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return TrialPaths.None;
        }
    }
}

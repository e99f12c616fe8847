using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Requests;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Http;
using Cheops.Proto.Problems;
using Cheops.Store.Bodies;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Otherwise;

/// <summary>What the client of <em>otherwise</em> gets.</summary>
/// <param name="Call">The call whose response is relayed, which the receiver owns; null for none.</param>
/// <param name="Problem">The response where there is no call, or its response cannot be begun.</param>
/// <param name="Warning">The value of a <c>Warning</c> header; null for none.</param>
internal readonly record struct Conclusion(Call? Call, Problem Problem, string? Warning = null);

/// <summary>
/// The attempts of one request at the locations of <em>otherwise</em>, judged by the rules of <see cref="FirstDecision"/>. Disposing
/// releases the calls that the conclusion has not taken.
/// </summary>
/// <remarks>
/// The first response that an application gave is kept while others are tried, by leaving it unread on its connection: it costs no
/// memory, and back-pressure holds it where it is. A location that was left because it did not respond is tried again at the end, if
/// no application has responded: waiting for it is better than an error.
/// </remarks>
internal sealed class Attempts : IDisposable
{
    /// <summary>Most locations whose reasons an error repeats.</summary>
    private const int ReasonsMax = 4;

    private readonly string _site;
    private readonly RequestHead _head;
    private readonly ImmutableArray<Plan> _alternatives;
    private readonly FirstDecision _decision;
    private readonly List<string> _notAllowed = [];

    // Indexes of alternatives: as they are tried, and those that were left.
    private readonly List<int> _order;
    private readonly List<int> _left = [];

    // Of a change: the statuses with which locations have failed, and the locations that may have executed it all the same.
    private readonly List<int> _statuses = [];
    private readonly List<int> _doubted = [];
    private readonly bool _isChange;
    private readonly string? _number;
    private readonly bool _isOfItem;
    private FirstStep _step = new(FirstAction.TryNext, 0, true);
    private ImmutableArray<string> _reasons = [];
    private bool _mayBeAnother;
    private int _keptIndex;
    private OwnedCall? _kept;
    private OwnedCall? _last;

    /// <param name="isChange">Whether the request may change anything.</param>
    /// <param name="isDeferred">Whether a location is tried after the others.</param>
    public Attempts(string site, Exchange exchange, FirstPlan plan, bool isChange, Func<Plan, bool> isDeferred)
    {
        _isChange = isChange;
        (_site, _head, _alternatives, IsComposed) = (site, exchange.Request, plan.Alternatives, Composition.IsComposed(plan));
        _decision = new FirstDecision(_head.IsIdempotent, _alternatives.Length);
        (_number, _isOfItem) = RequestPlanner.IsRead(_head) ? default : SiteNumberIn(exchange);
        _order = new(_alternatives.Length);
        List<int>? deferred = null;
        for (var i = 0; i < _alternatives.Length; i++) (isDeferred(_alternatives[i]) ? deferred ??= [] : _order).Add(i);
        if (deferred is null) return;
        foreach (var index in deferred.Where(index => _order.Exists(other => other > index))) Trail.Defer(_alternatives[index]);
        _order.AddRange(deferred);
    }

    /// <summary>Whether an alternative has operators of its own.</summary>
    public bool IsComposed { get; }

    public PlanTrail Trail { get; } = new();

    /// <summary>The location to try.</summary>
    public Plan Next => _alternatives[Index];

    /// <summary>The locations after that one.</summary>
    public IEnumerable<Plan> Later => _order.Skip(_step.Index + 1).Select(index => _alternatives[index]);

    /// <summary>Whether the location to try was left before, and is now awaited.</summary>
    public bool IsLastResort => _step.Index >= _alternatives.Length;

    private int Index => _order[_step.Index];

    /// <summary>Becomes the owner of the call to <see cref="Next"/>.</summary>
    public Call Add(Call call) => (_last = new(call)).Call;

    /// <summary>Judges the call that was added last; null when another location is to be tried.</summary>
    /// <param name="notKept">Why the request's body cannot be sent again; null when it can.</param>
    public Conclusion? Judge(BodyStoreException? notKept)
    {
        var last = _last!.Call;
        var outcome = last.Outcome;
        Trail.Add(Next, outcome);
        if (last.Problem is { Kind: CallProblems.NotAllowedKind } refusal) _notAllowed.Add(refusal.Detail);
        NoteReason(last);

        // The site has refused a change of its own resource. The next one may have any other under that number.
        if (_isOfItem && last is { HasAnswer: true, Outcome: { Kind: AttemptKind.Answered, Status: 400 or 409 or 412 or 422 } })
            return new(Take(ref _last), CallProblems.Lost());

        var index = Index;
        NoteLeft(last);
        NoteFailure(outcome);
        _step = _decision.Next(outcome);
        if (_kept is not null && Supersedes(outcome, _kept.Call.Outcome, isEarlier: index < _keptIndex)) Drop(ref _kept);
        if (_step.Action != FirstAction.TryNext) return Conclude(last);
        _mayBeAnother |= _number is not null && outcome is not { Kind: AttemptKind.Answered, Status: 404 or 410 };
        if (_kept is null && IsWorthKeeping(last)) (_kept, _keptIndex, _last) = (_last, index, null);
        else Drop(ref _last);

        // A refusal of one location is no response to a scope that names further ones, which were not asked.
        return notKept is null ? null : new(null, OtherwiseProblems.BodyNotKept(notKept, _step.RetrySafe, Trail.ToString()));
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        Drop(ref _kept);
        Drop(ref _last);
    }

    private static void Drop(ref OwnedCall? held)
    {
        held?.Dispose();
        held = null;
    }

    private static Call? Take(ref OwnedCall? held)
    {
        var call = held?.Take();
        held = null;
        return call;
    }

    // A number that each site counts for itself, as the item's id or before an action; null for none.
    private static (string? Number, bool IsOfItem) SiteNumberIn(Exchange exchange)
    {
        var segments = Encoding.Latin1.GetString(exchange.Path).TrimEnd('/').Split('/');
        var at = Array.FindLastIndex(segments, static segment => IdShape.Of(segment) == IdKind.Number && !IdShape.IsUnique(segment));
        var isPost = exchange.Request.Method == HttpMethod.Post;
        return at < 2 || at < segments.Length - 2 ? default : (segments[at], at == segments.Length - 1 && !isPost);
    }

    private void NoteLeft(Call call)
    {
        if (call.WasLeft) _left.Add(Index);
        if (_step.Index != _alternatives.Length - 1 || Trail.HasResponse) return;
        _order.AddRange(_left);
        _decision.Add(_left.Count);
    }

    private void NoteFailure(AttemptOutcome outcome)
    {
        if (!_isChange) return;
        if (outcome.Status >= 400 && !_statuses.Contains(outcome.Status)) _statuses.Add(outcome.Status);
        if (outcome is { Kind: AttemptKind.Lost } or { Status: >= 500 }) _doubted.Add(Index);
    }

    private void NoteReason(Call call)
    {
        if (call.Problem is { Detail.Length: > 0 } problem && _reasons.Length < ReasonsMax)
            _reasons = _reasons.Add($"{Next}: {problem.Detail}");
    }

    private bool IsWorthKeeping(Call call) =>
        call.Outcome.Kind == AttemptKind.Answered || (IsComposed && call is { HasAnswer: true, Outcome.Kind: AttemptKind.NotReached });

    // Why several sites did not work together is kept only until an application has responded. A site that refuses a reader may have the
    // resource, which is therefore not known to be absent. Deferring a site does not change which failure the client gets.
    private bool Supersedes(AttemptOutcome last, AttemptOutcome kept, bool isEarlier) => last.Kind == AttemptKind.Answered
        && (kept.Kind == AttemptKind.NotReached || Outranks(last, kept) || (isEarlier && !Outranks(kept, last)));

    private bool Outranks(AttemptOutcome one, AttemptOutcome other) =>
        other.Status is 404 or 410 && one.RefusesReader && RequestPlanner.IsRead(_head);

    private Conclusion Conclude(Call last)
    {
        if (SubstituteWarning(last.Outcome) is { } warning) return new(Take(ref _last), CallProblems.Lost(), warning);

        // Asking again would not help.
        if (_notAllowed.Count == _alternatives.Length) return new(null, CallProblems.NotAllowed(string.Join("; ", _notAllowed)));
        var problem = OtherwiseProblems.NoneReached(_step.RetrySafe, Trail.ToString(), _reasons);
        if (_step.Action == FirstAction.AnswerLost || (_step.Action == FirstAction.NothingReached && _kept is null))
        {
            // Another site's own account of what went wrong is worth more than ours.
            if (last.Problem is { RetrySafe: false } own) problem = own;
            return new(last.Outcome.Kind == AttemptKind.Lost ? Take(ref _last) : null, problem);
        }

        return OutranksKept(last) ? new(Take(ref _last), problem) : new(Take(ref _kept), problem, DoubtWarning());
    }

    // One location's refusal would tell the client that nothing was changed.
    private string? DoubtWarning() => _doubted.Except([_keptIndex]).Select(index => _alternatives[index]).ToArray() is [_, ..] others
        ? WarningHeader.Of(_site, $"the request went on to {PlanShape.First(others)}, which may have executed it")
        : null;

    // A user is to see in their own tool that they got something else than several sites, or that a change went past a site that is up.
    private string? SubstituteWarning(AttemptOutcome last)
    {
        var isOfNote = IsComposed || _mayBeAnother || _statuses.Count + _doubted.Count > 0;
        if (!isOfNote || _step.Index <= 0 || last is not { Kind: AttemptKind.Answered, Status: < 400 }) return null;
        var statuses = _statuses.Count > 0 ? $" ({string.Join(", ", _statuses)})" : "";
        var failed = PlanShape.First(_order.Take(_step.Index).Except([Index]).Select(index => _alternatives[index]));
        var another = _mayBeAnother ? $", where {_number} may be another resource" : "";
        return WarningHeader.Of(_site, $"the request failed at {failed}{statuses}, so it was executed at {Next}{another}");
    }

    private bool OutranksKept(Call last) => last is { HasAnswer: true, Outcome.Kind: AttemptKind.Answered }
        && (_kept is null || last.Outcome.Status < 400 || (!_head.IsIdempotent && last.Outcome.Status >= 500));
}

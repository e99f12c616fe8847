using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Workflows;

/// <summary>
/// The workflows that this agent knows (docs/scopes.md): begun here by a client's scoped request, or adopted from
/// another site over a link. Bounded: when it is full, the finished one that would expire first is forgotten, or else
/// the oldest in flight; that is counted, and its ids are remembered as gone. Safe from any thread; matching takes no
/// lock unless an id was found nowhere.
/// </summary>
public sealed class WorkflowTable
{
    /// <summary>Most workflows that are remembered; past it the oldest finished one is forgotten early.</summary>
    internal const int WorkflowCountMax = 65_536;

    /// <summary>Most workflows that are known to have been forgotten, so that a late sub-request of one is told from others.</summary>
    private const int WorkflowGoneCountMax = 32_768;

    /// <summary>How long, after the last one was forgotten, it is known which workflows were.</summary>
    internal const int WorkflowGoneKeepMs = 4 * 3_600_000;

    /// <summary>Most ids besides its own by which one workflow is known.</summary>
    internal const int WorkflowAliasCountMax = 8;

    /// <summary>The capacity up to which the queue of finished workflows is never trimmed.</summary>
    internal const int WorkflowRoomKept = 2_048;

    /// <summary>The pause after a caller was looked for in vain. A look reads the machine's table of sockets.</summary>
    private static readonly TimeSpan LearningPause = TimeSpan.FromSeconds(1);

    private readonly TimeProvider _time;
    private readonly Func<WorkflowId> _newId;
    private readonly int _capacity;
    private readonly WorkflowMatcher _matcher;
    private readonly WorkflowIndex _index = new();
    private readonly ServiceVisits _visits = new();

    private readonly Lock _lock = new();
    private readonly LinkedList<Workflow> _inFlight = new();
    private readonly PriorityQueue<Workflow, DateTimeOffset> _finished = new();
    private readonly RecentSet<UInt128> _goneIds = new(WorkflowGoneCountMax);
    private readonly RecentSet<string> _goneAliases = new(WorkflowGoneCountMax);
    private int _count;
    private long _begun;
    private long _evicted;
    private long _expired;
    private long _learnsFrom;
    private DateTimeOffset _goneAt;
    private volatile bool _anyGone;

    /// <summary>An empty table.</summary>
    /// <param name="time">Time.</param>
    /// <param name="newId">Draws an id by chance (128 random bits).</param>
    /// <param name="profiles">The services' profiles: which fields carry ids, and how.</param>
    /// <param name="capacity">Most workflows that are remembered.</param>
    public WorkflowTable(TimeProvider time, Func<WorkflowId> newId, ProfileSet profiles, int capacity = WorkflowCountMax)
    {
        (_time, _newId, _capacity) = (time, newId, capacity);
        _matcher = new WorkflowMatcher(_index, profiles, IsGone);
    }

    /// <summary>Told when most of many workflows have expired, and the table has given their room back.</summary>
    public Action? Shrunk { get; init; }

    /// <summary>How many are remembered.</summary>
    public int Count => Volatile.Read(ref _count);

    /// <summary>How many were begun or adopted in all.</summary>
    public long BegunCount => Volatile.Read(ref _begun);

    /// <summary>How many were forgotten early because the table was full.</summary>
    public long EvictedCount => Volatile.Read(ref _evicted);

    /// <summary>How many were forgotten by age.</summary>
    public long ExpiredCount => Volatile.Read(ref _expired);

    /// <summary>Begins a workflow for a client's scoped request.</summary>
    /// <param name="scope">The scope, resolved (<see cref="Scope.Resolve"/>).</param>
    /// <param name="service">The profile of the service that the client addressed.</param>
    /// <param name="fields">The request's fields.</param>
    /// <param name="id">Its id, where the request's span has chosen one.</param>
    /// <returns>The workflow, in flight, and the fields to set in the request before it is sent on, also over a link.</returns>
    public WorkflowBeginning Begin<T>(Scope scope, ServiceProfile service, in T fields, WorkflowId? id = null)
        where T : IFieldSource, allows ref struct
    {
        var workflow = new Workflow(id ?? _newId(), scope, service.Name, _time.GetUtcNow()) { Keep = service.Correlation.Keep };
        lock (_lock)
            Enroll(workflow, service.Correlation, fields, default);
        return new WorkflowBeginning(workflow, WorkflowFields.ToSend(workflow, service.Correlation, fields));
    }

    /// <summary>Takes up a workflow that another site began, for a request of it that came over a link.</summary>
    /// <param name="id">Its id, as the link says.</param>
    /// <param name="scope">Its scope, resolved at the first site.</param>
    /// <param name="service">The profile of the service that is addressed here.</param>
    /// <param name="fields">The request's fields, which the first site's agent has set.</param>
    /// <param name="via">The sites that the request has passed.</param>
    /// <param name="trace">Its trace, where the fields have none.</param>
    /// <returns>The workflow, in flight; null when its id is known here with another scope, which is refused.</returns>
    public Workflow? Adopt<T>(WorkflowId id, Scope scope, ServiceProfile service, in T fields, string via = "", TraceParent trace = default)
        where T : IFieldSource, allows ref struct
    {
        lock (_lock)
        {
            if (_index.Find(id) is not { } known)
            {
                var workflow = new Workflow(id, scope, service.Name, _time.GetUtcNow()) { Keep = service.Correlation.Keep, Via = via };
                Enroll(workflow, service.Correlation, fields, trace);
                return workflow;
            }

            if (!known.Scope.IsSameAs(scope))
                return null;
            Resume(known);
            known.Keep = service.Correlation.Keep > known.Keep ? service.Correlation.Keep : known.Keep;
            return known;
        }
    }

    /// <summary>Tells which workflow a request belongs to, by its fields; see <see cref="WorkflowMatcher"/> for the order.</summary>
    public WorkflowMatch Match<T>(in T fields) where T : IFieldSource, allows ref struct =>
        Volatile.Read(ref _count) == 0 && !_anyGone ? default : _matcher.Match(fields);

    /// <summary>Whether any local service is carrying out a request of a workflow: only then a caller need be looked for.</summary>
    public bool AnyUnderWay => _visits.Any;

    /// <summary>Tells which workflow a request belongs to that carries no id, by the service that calls.</summary>
    /// <param name="caller">The calling service's name, by the owner of its socket; null when it is none of this site's.</param>
    /// <param name="called">The called service's name.</param>
    /// <param name="profile">Its profile.</param>
    public WorkflowMatch MatchCaller(string? caller, string called, ServiceProfile profile)
    {
        if (caller is null) return default;
        var causes = _visits.Of(caller).CausesOf(called, _time.GetUtcNow()) with { Indirect = _visits.MayHaveReached(caller) };
        return SocketOwnerDecision.Decide(causes, profile);
    }

    /// <summary>Whether the caller of a call with a workflow's id is worth looking for, to learn that it passes ids on.</summary>
    public bool MayLearnCaller(Workflow workflow, string called) =>
        AnyUnderWay && _time.GetUtcNow().UtcTicks >= Volatile.Read(ref _learnsFrom) && _visits.MayLearn(workflow, called);

    /// <summary>Notes who has made a call with a workflow's id; null when it is none of this site's services.</summary>
    public void LearnCaller(string? caller, string called)
    {
        if (caller is null || !_visits.Of(caller).NotePassesIdsTo(called))
            Volatile.Write(ref _learnsFrom, (_time.GetUtcNow() + LearningPause).UtcTicks);
    }

    /// <summary>What the local instance of a service works on.</summary>
    internal ServiceWork WorkOf(string service) => _visits.Of(service);

    /// <summary>Notes that a service may go on with a request, since it has responded with 202 or has lost its client.</summary>
    /// <param name="workflow">The request's workflow; null for none.</param>
    /// <param name="service">The service's name.</param>
    /// <param name="profile">Its profile, which says how long it may work.</param>
    public void GoOn(Workflow? workflow, string service, ServiceProfile profile) =>
        _visits.Of(service).GoOn(workflow is { HasScope: true } ? workflow.Scope : null, _time.GetUtcNow(), profile.Correlation.Keep);

    /// <summary>Takes a request of a matched workflow up; <see cref="Finish"/> is called once its answer is through.</summary>
    public void Join(Workflow workflow)
    {
        lock (_lock)
            Resume(workflow);
    }

    /// <summary>Notes that the local instance of a service carries out a request of a workflow, until the result is disposed of.</summary>
    public ServiceVisit Visit(Workflow workflow, string service) => _visits.Begin(workflow, service);

    /// <summary>The same for a request that belongs to no workflow.</summary>
    public ServiceVisit Visit(string service) => _visits.Begin(null, service);

    /// <summary>Learns the ids that a service's answer names, for what the service goes on to do.</summary>
    public void Learn<T>(Workflow workflow, ServiceProfile service, in T fields) where T : IFieldSource, allows ref struct
    {
        foreach (var name in service.Correlation.Learn) Learn(workflow, fields.Find(name));
    }

    /// <summary>Learns one such id.</summary>
    public void Learn(Workflow workflow, ReadOnlySpan<byte> value)
    {
        if (!WorkflowFields.IsAlias(value) || _matcher.NamesOwn(value, workflow.Id))
            return;
        var alias = Encoding.ASCII.GetString(value);
        lock (_lock)
        {
            if (!workflow.IsGone && workflow.Aliases.Length < WorkflowAliasCountMax && !workflow.Aliases.Contains(alias))
                _index.AddAlias(workflow, alias);
        }
    }

    /// <summary>The workflow with an id; null when it is not remembered.</summary>
    public Workflow? Find(WorkflowId id) => _index.Find(id);

    /// <summary>A request's answer is through. After the last, the workflow is remembered for its service's time.</summary>
    public void Finish(Workflow workflow)
    {
        lock (_lock)
        {
            if (--workflow.InFlight > 0 || workflow.IsGone)
                return;
            _inFlight.Remove(workflow.Place!);
            workflow.Place = null;
            workflow.ExpiresAt = _time.GetUtcNow() + workflow.Keep;
            Queue(workflow);
        }
    }

    /// <summary>Forgets what has expired. Called now and then; beginning a workflow does it as well.</summary>
    public void Sweep()
    {
        lock (_lock)
        {
            ForgetExpired();
            Shrink();
            if (!_anyGone || _time.GetUtcNow() - _goneAt < TimeSpan.FromMilliseconds(WorkflowGoneKeepMs))
                return;
            _goneIds.Clear();
            _goneAliases.Clear();
            _anyGone = false;
        }
    }

    private void Enroll<T>(Workflow workflow, Correlation correlation, in T fields, TraceParent trace)
        where T : IFieldSource, allows ref struct
    {
        ForgetExpired();
        while (_count >= _capacity && ForgetOldest())
            Volatile.Write(ref _evicted, _evicted + 1);

        // A trace that we begin says that it is recorded: services follow what their caller says, and would record nothing.
        if (TraceParent.TryParse(fields.Find(WorkflowFields.TraceParentName), out var parent)) trace = parent;
        else if (trace.TraceId == 0) trace = new(workflow.Id.Value, workflow.Id.SpanId, TraceParent.Sampled);
        (workflow.TraceId, workflow.ParentId, workflow.TraceFlags) = (trace.TraceId, trace.ParentId, trace.Flags);
        _index.Add(workflow);
        foreach (var alias in WorkflowFields.ToKeep(correlation, fields))
        {
            if (workflow.Aliases.Length < WorkflowAliasCountMax && !_matcher.NamesOwn(Encoding.ASCII.GetBytes(alias), workflow.Id))
                _index.AddAlias(workflow, alias);
        }

        Volatile.Write(ref _count, _count + 1);
        Volatile.Write(ref _begun, _begun + 1);
        Resume(workflow);
    }

    private void Shrink()
    {
        if (_finished.Capacity <= WorkflowRoomKept || _finished.Count > _finished.Capacity / 16) return;

        _finished.TrimExcess();
        if (_count == 0) _index.Clear();
        Shrunk?.Invoke();
    }

    private void Resume(Workflow workflow)
    {
        workflow.InFlight++;
        if (!workflow.IsGone && workflow.Place is null)
            workflow.Place = _inFlight.AddLast(workflow);
    }

    private void Queue(Workflow workflow)
    {
        if (workflow.IsQueued)
            return;
        workflow.IsQueued = true;
        _finished.Enqueue(workflow, workflow.ExpiresAt);
    }

    private void ForgetExpired()
    {
        var now = _time.GetUtcNow();
        while (_finished.TryPeek(out _, out var expiresAt) && expiresAt <= now)
        {
            if (Dequeue() is not { } workflow)
                continue;
            Forget(workflow);
            Volatile.Write(ref _expired, _expired + 1);
        }
    }

    // The next to be forgotten. What resumed since it was queued stays; what finished again since then goes back to its
    // new place.
    private Workflow? Dequeue()
    {
        _finished.TryDequeue(out var workflow, out var queuedFor);
        workflow!.IsQueued = false;
        if (workflow.InFlight > 0 || workflow.IsGone)
            return null;
        if (workflow.ExpiresAt <= queuedFor)
            return workflow;
        Queue(workflow);
        return null;
    }

    private bool ForgetOldest()
    {
        while (_finished.Count > 0)
        {
            if (Dequeue() is not { } finished)
                continue;
            Forget(finished);
            return true;
        }

        if (_inFlight.First is not { } oldest)
            return false;
        Forget(oldest.Value);
        return true;
    }

    private void Forget(Workflow workflow)
    {
        workflow.IsGone = true;
        if (workflow.Place is { } place)
            _inFlight.Remove(place);
        workflow.Place = null;
        _index.Remove(workflow);
        Volatile.Write(ref _count, _count - 1);
        if (!workflow.HasScope)
            return;
        _goneIds.Add(workflow.Id.Value);
        if (workflow.TraceId != workflow.Id.Value)
            _goneIds.Add(SpanFamily.KeyOf(workflow.TraceId, workflow.Id.SpanId).Value);
        foreach (var alias in workflow.Aliases)
            _goneAliases.Add(alias);
        _goneAt = _time.GetUtcNow();
        _anyGone = true;
    }

    private bool IsGone(WorkflowId? id, ReadOnlySpan<byte> alias)
    {
        lock (_lock)
        {
            if (id is { } own)
                return _goneIds.Contains(own.Value);
            Span<char> text = stackalloc char[alias.Length];
            Encoding.Latin1.GetChars(alias, text);
            return _goneAliases.Texts.Contains(text);
        }
    }
}

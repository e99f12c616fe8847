using System.Collections.Immutable;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Workflows;

/// <summary>What one local service works on, and so what may have caused a call that it makes. Safe from any thread.</summary>
internal sealed class ServiceWork(string service)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<Workflow, int> _visitors = [];
    private ImmutableHashSet<string> _passesIdsTo = [];
    private int _unscoped;
    private DateTimeOffset _unscopedUntil;
    private DateTimeOffset _scopedUntil;

    // Null while the work that goes on has several scopes.
    private Scope? _lateScope;

    public string Service => service;

    public void BeginUnscoped() => Interlocked.Increment(ref _unscoped);

    public void EndUnscoped() => Interlocked.Decrement(ref _unscoped);

    public void Begin(Workflow workflow)
    {
        lock (_lock) _visitors[workflow] = _visitors.GetValueOrDefault(workflow) + 1;
    }

    /// <returns>False if the workflow had no request here.</returns>
    public bool End(Workflow workflow)
    {
        lock (_lock)
        {
            if (!_visitors.TryGetValue(workflow, out var count)) return false;
            if (count > 1) _visitors[workflow] = count - 1;
            else _visitors.Remove(workflow);
            return true;
        }
    }

    public bool Has(Workflow workflow)
    {
        lock (_lock) return _visitors.ContainsKey(workflow);
    }

    public Workflow[] Visitors()
    {
        lock (_lock) return [.. _visitors.Keys];
    }

    /// <summary>The service may go on with a request that is no longer under way.</summary>
    /// <param name="scope">The request's scope; null for none.</param>
    /// <param name="now">The time.</param>
    /// <param name="keep">For how long.</param>
    public void GoOn(Scope? scope, DateTimeOffset now, TimeSpan keep)
    {
        lock (_lock)
        {
            if (scope is null)
            {
                _unscopedUntil = now + keep;
                return;
            }

            _lateScope = now >= _scopedUntil || scope.Equals(_lateScope) ? scope : null;
            _scopedUntil = now + keep;
        }
    }

    public bool PassesIdsTo(string called) => _passesIdsTo.Contains(called);

    /// <returns>Whether that is new.</returns>
    public bool NotePassesIdsTo(string called) =>
        ImmutableInterlocked.Update(ref _passesIdsTo, static (known, called) => known.Add(called), called);

    /// <summary>What may have caused its call to another service.</summary>
    public CallCauses CausesOf(string called, DateTimeOffset now)
    {
        lock (_lock)
        {
            return new(service, [.. _visitors.Keys])
            {
                HasUnscoped = Volatile.Read(ref _unscoped) > 0,
                HasLateUnscoped = now < _unscopedUntil,
                HasLateScoped = now < _scopedUntil,
                LateScope = _lateScope,
                PassesIds = PassesIdsTo(called),
            };
        }
    }
}

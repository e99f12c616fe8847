using System.Collections.Immutable;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;

namespace Cheops.Agent.Replication.Watching;

/// <summary>Remembers which watched fields each kind of action has altered, both at the deciding site and here.</summary>
/// <remarks>
/// An action names no fields, so drift between the deciding site's two reads looks like its work. That is likely only where actions are
/// frequent, and there the earlier ones show what they do.
/// </remarks>
internal sealed class ActionEffects(TimeProvider time)
{
    /// <summary>Most kinds of actions that are remembered.</summary>
    private const int KindsMax = 1_024;

    private readonly ExpiringMap<string, ImmutableArray<uint>> _altered = new(KindsMax, TimeSpan.MaxValue, time);

    /// <summary>The fields' names; default while this site has followed no such action.</summary>
    public ImmutableArray<uint> AlteredBy(DecodedOperation action) => _altered.Find(WriteObserver.KindOf(action));

    /// <summary>Takes the effect of an action that this site's replica shows too.</summary>
    public void Confirm(DecodedOperation action, OperationEffect effect)
    {
        var known = AlteredBy(action);
        var altered = effect.Fields.Where(static field => field.Before != field.After).Select(static field => field.Name);
        if (known.IsDefault || !altered.All(known.Contains))
            _altered.Set(WriteObserver.KindOf(action), [.. altered.Union(known.IsDefault ? [] : known).Take(Baseline.FieldsMax)]);
    }
}

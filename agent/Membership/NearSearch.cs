using Cheops.Agent.Membership.State;

namespace Cheops.Agent.Membership;

/// <summary>
/// Where not all sites are linked, measures the way to one after the other, so that this site keeps links with the nearest.
/// </summary>
/// <param name="parts">What membership is made from.</param>
/// <param name="kept">The membership.</param>
/// <param name="closing">Ends everything.</param>
internal sealed class NearSearch(MembersParts parts, KeptMembership kept, CancellationToken closing)
{
    /// <summary>How often the nearest sites are looked for.</summary>
    private const int NearLookMs = 86_400_000;

    private Queue<string> _left = new();
    private NearChoice? _choice;
    private long? _chosenAt;
    private long _joined;

    /// <summary>Measures the next one, if it is time. Not at once by several.</summary>
    public async Task StepAsync(MemberState state)
    {
        if (_choice is null && IsDue(state))
        {
            // Sites that start together do not all begin with the same one.
            var keys = Candidates(state).Select(other => other.Key).ToArray();
            Random.Shared.Shuffle(keys);
            (_left, _choice, _joined) = (new Queue<string>(keys), new NearChoice(state.Own.Facts.Near), state.Own.Joined);
        }

        if (_choice is null) return;
        if (!_left.TryDequeue(out var key))
        {
            (kept.Near, _choice, _chosenAt, _left) = (_choice.Chosen.ToArray(), null, parts.Time.GetTimestamp(), new Queue<string>());
        }
        else if (state.Catalog.Of(key) is { IsReached: true } other)
        {
            _choice.Add(other, await parts.Measure(other.Facts.Addresses[0], closing));
        }
    }

    // A site that has moved has another place in the order, and other neighbours.
    private bool IsDue(MemberState state) =>
        kept.HasHeard
        && (_chosenAt is not { } at || _joined != state.Own.Joined || parts.Time.GetElapsedTime(at).TotalMilliseconds >= NearLookMs)
        && (state.Own.HasNear || Candidates(state).Any(other => !kept.IsLinked(state, other)));

    private IEnumerable<SiteEntry> Candidates(MemberState state) =>
        state.Others.Where(other => other.IsReached && kept.MayLink(state, other));
}

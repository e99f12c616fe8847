using Cheops.Tests.Simulation.Checkers;

namespace Cheops.Tests.Simulation.Linearizability;

/// <summary>What a client does with a tally.</summary>
public enum TallyAct
{
    /// <summary>Reads it.</summary>
    Read,

    /// <summary>Makes it, unless it exists.</summary>
    Make,

    /// <summary>Makes or replaces it.</summary>
    Put,

    /// <summary>Replaces it, if it is as it was read.</summary>
    Swap,

    /// <summary>Appends to its value.</summary>
    Append,

    /// <summary>Deletes it.</summary>
    Remove,
}

/// <summary>A request. No two have the same <paramref name="Value"/>, so a value stands for a version.</summary>
public sealed record TallyDeed(TallyAct Act, string Value = "", string Expected = "");

/// <summary>Judges whether each replicant of <c>&amp;&amp;</c> has behaved as one copy.</summary>
/// <remarks>A request without a clear response may take effect at any later time, and one that is <c>retrySafe</c> never does.</remarks>
public sealed class TallyJudge : ISequentialModel<string, TallyDeed, string>
{
    /// <summary>The output of a request that the tally's state does not allow. Any other output is the value after the request.</summary>
    public const string No = "no";

    private readonly SortedDictionary<string, List<Call<TallyDeed, string>>> _calls = new(StringComparer.Ordinal);
    private readonly HashSet<string> _seen = new(StringComparer.Ordinal);

    /// <inheritdoc/>
    public string Initial => "";

    /// <inheritdoc/>
    /// <remarks>All values that lead to nothing a client has seen are one state, or every order of open appends would be tried.</remarks>
    public (string Output, string Next) Step(string state, TallyDeed input)
    {
        var (output, next) = Exact(state, input);
        return (output, next.Length == 0 || _seen.Contains(next) ? next : "unseen");
    }

    /// <inheritdoc/>
    public bool OnlyObserves(TallyDeed input, string output) => input.Act == TallyAct.Read || output == No;

    private static (string Output, string Next) Exact(string state, TallyDeed input) => (input.Act, state) switch
    {
        (TallyAct.Put, _) or (TallyAct.Make, "") => (input.Value, input.Value),
        (TallyAct.Make, _) or (_, "") => (No, state),
        (TallyAct.Read, _) => (state, state),
        (TallyAct.Swap, _) => state == input.Expected ? (input.Value, input.Value) : (No, state),
        (TallyAct.Append, _) => ($"{state}+{input.Value}", $"{state}+{input.Value}"),
        _ => ("", ""),
    };

    /// <summary>Notes a request that has taken effect, or without an output one that may at any time.</summary>
    public void Add(string tally, TallyDeed deed, long begun, string? output, long ended)
    {
        var parts = output?.Split('+') ?? [];
        for (var count = 1; count <= parts.Length; count++) _seen.Add(string.Join('+', parts[..count]));
        _calls.TryAdd(tally, []);
        _calls[tally].Add(new(deed, begun, output ?? "?", output is null ? long.MaxValue : ended));
    }

    /// <summary>The tallies whose histories no single copy could have had.</summary>
    public IEnumerable<Violation> Judge() =>
        from tally in _calls
        let result = Linearizer.Check(this, tally.Value)
        where !result.IsLinearizable
        let order = result.Order.Select(at => tally.Value[at]).ToArray()
        select new Violation(
            "one copy",
            $"{tally.Key}: after {Describe(order.TakeLast(4))} none of these fits: {Describe(tally.Value.Except(order).Take(6))}");

    private static string Describe(IEnumerable<Call<TallyDeed, string>> calls) =>
        string.Join(", ", calls.Select(call => $"{call.Input.Act} {call.Input.Value} = '{call.Output}'"));
}

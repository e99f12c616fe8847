using System.Collections.Immutable;
using System.Text;
using Cheops.Proto.Http;

namespace Cheops.Agent.Spread.Asking;

/// <summary>The words of <c>Cheops-Replicas</c> that change what a read shows.</summary>
[Flags]
internal enum ReportedState
{
    /// <summary>Any other word, such as <c>applied</c>.</summary>
    None = 0,

    /// <summary>The site has yet to execute a change.</summary>
    Pending = 1,

    /// <summary>The site has missed changes, and has yet to be repaired.</summary>
    Behind = 2,

    /// <summary>A change has failed at the site.</summary>
    Failed = 4,

    /// <summary>The site has no replica.</summary>
    Missing = 8,

    /// <summary>The site no longer belongs to the replicant.</summary>
    Removed = 16,

    /// <summary>The site is away.</summary>
    Unreachable = 32,
}

/// <summary>
/// The state of a replicant at each of its sites, as <c>Cheops-Replicas</c> gives it: <c>Site1=applied; Site2=pending(2)</c>.
/// Several agents may report on one site, so a site may have several states.
/// </summary>
internal sealed class ReplicaStates
{
    private readonly ImmutableArray<ReportedState> _states;

    private ReplicaStates(ImmutableArray<string> sites, ImmutableArray<ReportedState> states) => (Sites, _states) = (sites, states);

    /// <summary>The states of a resource that is no replicant.</summary>
    public static ReplicaStates None { get; } = new([], []);

    /// <summary>The sites, in the order of the header.</summary>
    public ImmutableArray<string> Sites { get; }

    /// <summary>Whether no site is named.</summary>
    public bool IsEmpty => Sites.IsEmpty;

    /// <summary>The states that a response's header gives.</summary>
    public static ReplicaStates In(ResponseHead response) =>
        response.TryGet("cheops-replicas"u8, out var line) ? Parse(Encoding.ASCII.GetString(response.Value(line))) : None;

    /// <summary>Reads a header's value.</summary>
    public static ReplicaStates Parse(string header)
    {
        var entries = header.Split(';', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        if (entries.Length == 0) return None;
        var sites = ImmutableArray.CreateBuilder<string>(entries.Length);
        var states = ImmutableArray.CreateBuilder<ReportedState>(entries.Length);
        foreach (var entry in entries)
        {
            var equals = entry.IndexOf('=', StringComparison.Ordinal);
            sites.Add(equals < 0 ? entry : entry[..equals]);
            states.Add(equals < 0 ? ReportedState.None : StateOf(entry.AsSpan(equals + 1)));
        }

        return new(sites.MoveToImmutable(), states.MoveToImmutable());
    }

    /// <summary>Whether a site is reported in one of the states of <paramref name="any"/>.</summary>
    public bool Is(string site, ReportedState any)
    {
        for (var i = 0; i < Sites.Length; i++)
        {
            if (Sites[i] == site && (_states[i] & any) != 0) return true;
        }

        return false;
    }

    /// <summary>These states together with those that another agent reports.</summary>
    public ReplicaStates With(ReplicaStates other) => new(Sites.AddRange(other.Sites), _states.AddRange(other._states));

    // A word may have a count after it.
    private static ReportedState StateOf(ReadOnlySpan<char> word) => (word.IndexOf('(') is >= 0 and var end ? word[..end] : word) switch
    {
        "pending" => ReportedState.Pending,
        "behind" => ReportedState.Behind,
        "failed" => ReportedState.Failed,
        "missing" => ReportedState.Missing,
        "removed" => ReportedState.Removed,
        "unreachable" => ReportedState.Unreachable,
        _ => ReportedState.None,
    };
}

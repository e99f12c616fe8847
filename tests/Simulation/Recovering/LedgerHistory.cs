using System.Collections.Immutable;
using Cheops.Tests.Simulation.Checkers;

namespace Cheops.Tests.Simulation.Recovering;

/// <summary>What a client does to an account.</summary>
internal enum Booking
{
    Open,

    /// <summary>Sets one field to the request's number.</summary>
    Set,

    /// <summary>Sets <see cref="Account.Own"/> with <c>only</c>.</summary>
    SetOwn,

    /// <summary>Runs an action that counts the entry with the request's number up, so that a second run shows.</summary>
    Add,

    Close,
    Read,

    /// <summary>Replaces the account by one whose fields all have the request's number.</summary>
    Put,

    /// <summary>Reads with <c>;</c>.</summary>
    ReadFirst,
}

/// <summary>A resource of the <see cref="Ledgers"/>, with the sites that it is opened at.</summary>
internal sealed record Account(string Name, string Operator, ImmutableArray<string> Sites)
{
    /// <summary>The field that <c>%</c> divides.</summary>
    public const string Seats = "seats";

    /// <summary>The field that only the create writes.</summary>
    public const string Fixed = "fixed";

    /// <summary>The field that a site may have for itself.</summary>
    public const string Own = "own";

    /// <summary>The fields that clients set. A client waits for its response before it sets a field again.</summary>
    public static ImmutableArray<string> Fields { get; } = ["a", "b", Seats];

    public static string EntryOf(int number) => $"entry{number}";
}

/// <summary>A client's request. Its number is the value that it writes.</summary>
internal sealed record Posting(int Number, string Account, string Site, Booking Booking, string Field, long AtMs)
{
    public Told Told { get; set; }

    public long AnsweredAtMs { get; set; } = long.MaxValue;

    /// <summary>The status of its response; 0 for none.</summary>
    public int Status { get; set; }

    /// <summary>Whether the response is an error of an agent, and not of a service.</summary>
    public bool IsAgentsError { get; set; }

    /// <summary>Whether its response has named no replicas, and had no warning.</summary>
    public bool IsSilentlyLocal { get; set; }

    /// <summary>Whether it was sent when all was repaired.</summary>
    public bool IsAfterRepair { get; init; }

    /// <summary>What a read has shown of its field; null for no such account.</summary>
    public long? Seen { get; set; }
}

/// <summary>What a site's service holds of an account.</summary>
internal sealed record HeldAccount(string Site, IReadOnlyDictionary<string, long> Fields);

/// <summary>An account at rest, as services hold it and agents tell it.</summary>
/// <param name="Sites">Where people were last told that it is.</param>
/// <param name="Held">All copies that any service has.</param>
internal sealed record AccountAtRest(IReadOnlyCollection<string> Sites, IReadOnlyList<HeldAccount> Held)
{
    /// <summary>What agents tell as wrong with it, or as unfinished.</summary>
    public IReadOnlyList<string> Alarms { get; init; } = [];

    /// <summary>The requests whose values a conflict keeps.</summary>
    public IReadOnlySet<int> InConflicts { get; init; } = ImmutableHashSet<int>.Empty;

    /// <summary>When somebody has deleted it past the agent, by the site.</summary>
    public IReadOnlyDictionary<string, double> BypassedAtMs { get; init; } = ImmutableDictionary<string, double>.Empty;

    /// <summary>The requests that only a machine had which has lost them, with its service's data.</summary>
    public IReadOnlySet<int> OnlyOnLostMachine { get; init; } = ImmutableHashSet<int>.Empty;
}

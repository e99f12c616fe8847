namespace Cheops.Tests.Simulation.Fleets;

/// <summary>Something that has happened in a world of a fleet.</summary>
internal abstract record FleetFact
{
    /// <summary>Its place in the history.</summary>
    public int At { get; init; }
}

/// <summary>A client has sent a write with the fleet's scope. The value that it writes is its id.</summary>
internal sealed record Asked(string Id, string Item, string User, bool IsDeletion = false) : FleetFact
{
    public bool IsOfOtherTenant { get; init; }

    /// <summary>Whether no service takes its value from an agent.</summary>
    public bool IsBad { get; init; }
}

/// <summary>A client has got a response.</summary>
/// <param name="IsRetrySafe">Whether the response says that nothing was executed.</param>
internal sealed record Answered(string Id, int Status, bool IsRetrySafe = false) : FleetFact;

/// <summary>A service has got a write that fits what it has. A value is null where there is no resource.</summary>
internal sealed record Written(string Site, string Item, string? Before, string? After, string User) : FleetFact
{
    /// <summary>The id of the client's request; empty for an agent's own.</summary>
    public string Request { get; init; } = "";

    public bool IsOfOtherTenant { get; init; }

    /// <summary>Whether the service has refused it for its value or its user.</summary>
    public bool IsRefused { get; init; }

    /// <summary>Whether it has created a second resource of that name.</summary>
    public bool IsDuplicate { get; init; }
}

/// <summary>A service has got a client's note on an item. Writes of notes are for the <see cref="Checkers.RightsJudge"/> alone.</summary>
internal sealed record Noted(string Item) : FleetFact;

/// <summary>An edition, with the value of each item.</summary>
internal sealed record EditionValues(long Number, IReadOnlyDictionary<string, string> Values)
{
    public static EditionValues None { get; } = new(0, new Dictionary<string, string>());

    /// <summary>The user as whom followers write each value.</summary>
    public IReadOnlyDictionary<string, string> Users { get; init; } = new Dictionary<string, string>();

    /// <summary>Whether an item has this value; with null, whether the edition lacks it.</summary>
    public bool Shows(string item, string? value) => Values.GetValueOrDefault(item) == value;
}

/// <summary>An author has signed a head. Of two epochs, the greater one wins.</summary>
/// <param name="Wave">The last wave that may begin the newest edition; 0 for none.</param>
internal sealed record Signed(string Author, (long Count, long Tie) Epoch, EditionValues Newest, EditionValues Stable, int Wave)
    : FleetFact;

/// <summary>A site's agent has stored a file with a value.</summary>
internal sealed record Stored(string Site, string Value) : FleetFact;

/// <summary>An administrator has asked for a site's labels. Without a wave, the site is outside the fleet.</summary>
/// <param name="IsSettled">Whether all sites are known to have these labels, so that no earlier ones count any more.</param>
internal sealed record Labelled(string Site, int? Wave, bool IsSettled = false) : FleetFact;

/// <summary>A site's agent has lost its disk, or was put back to an earlier state.</summary>
internal sealed record DiskLost(string Site) : FleetFact;

/// <summary>An administrator has asked a roll-out to proceed.</summary>
internal sealed record Proceeded : FleetFact;

/// <summary>An administrator has asked for a site's repair.</summary>
internal sealed record Repaired(string Site) : FleetFact;

/// <summary>An administrator has asked to restore a conflict.</summary>
internal sealed record Restored(string Item, string? Value) : FleetFact;

/// <summary>A site has raised an incident, since it may keep resources that the fleet does not have.</summary>
internal sealed record LeftoversTold(string Site) : FleetFact;

/// <summary>All that has happened in a world of a fleet, in its order.</summary>
internal sealed class FleetHistory
{
    private readonly List<FleetFact> _facts = [];

    public void Add(FleetFact fact) => _facts.Add(fact with { At = _facts.Count });

    /// <summary>The facts of a kind that came before a place.</summary>
    public IEnumerable<T> All<T>(int before = int.MaxValue)
        where T : FleetFact => _facts.Take(before).OfType<T>();

    public Asked? RequestOf(string? id) => All<Asked>().FirstOrDefault(asked => asked.Id == id);

    public Answered? AnswerTo(string id) => All<Answered>().FirstOrDefault(answered => answered.Id == id);

    public bool IsAcknowledged(string id) => AnswerTo(id) is { Status: >= 200 and < 300 };

    /// <summary>What a client's request has done first in the default tenant; null for nothing.</summary>
    public Written? ExecutionOf(string? id) =>
        All<Written>().FirstOrDefault(one => one is { IsRefused: false, IsOfOtherTenant: false, Request.Length: > 0 } && one.Request == id);

    /// <summary>Whether a site has lost its disk between two places.</summary>
    public bool HasLost(string site, int after, int before = int.MaxValue) =>
        All<DiskLost>(before).Any(lost => lost.Site == site && lost.At > after);
}

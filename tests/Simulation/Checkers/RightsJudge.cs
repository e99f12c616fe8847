namespace Cheops.Tests.Simulation.Checkers;

/// <summary>What a client does with a safe.</summary>
public enum SafeAct
{
    /// <summary>Creates it by a POST.</summary>
    Make,

    /// <summary>Changes it, or puts it.</summary>
    Change,

    /// <summary>Reads it.</summary>
    Read,

    /// <summary>Deletes it.</summary>
    Remove,
}

/// <summary>All that a service knows of who sends a request.</summary>
/// <param name="Name">The user.</param>
/// <param name="Group">The user's group.</param>
/// <param name="ActsAs">The user who is impersonated; empty for none.</param>
/// <param name="Limit">The methods to which the token is limited; empty for all.</param>
public sealed record Sender(string Name, string Group, string ActsAs = "", string Limit = "")
{
    /// <inheritdoc/>
    public override string ToString() =>
        $"{Name} of {Group}{(ActsAs.Length > 0 ? $" as {ActsAs}" : "")}{(Limit.Length > 0 ? $" limited to {Limit}" : "")}";
}

/// <summary>A client's request.</summary>
/// <param name="Id">Its name in the history.</param>
/// <param name="Safe">The safe.</param>
/// <param name="Act">What it does.</param>
/// <param name="User">Who sends it.</param>
/// <param name="Entry">The site where it enters.</param>
/// <param name="Sites">The safe's sites.</param>
/// <param name="NamesSites">Whether its scope names those.</param>
public sealed record SafeDeed(string Id, string Safe, SafeAct Act, Sender User, string Entry, IReadOnlyList<string> Sites, bool NamesSites)
{
    /// <summary>Whether its client was told that the user, or what the user asks for, is refused.</summary>
    public bool IsRefused { get; set; }

    /// <summary>Its method.</summary>
    public string Method { get; init; } = "PATCH";

    /// <summary>Whether the safe has <c>&amp;&amp;</c>, so that a site passes on a read for which its replica is not current.</summary>
    public bool IsStrong { get; init; }
}

/// <summary>A request that a service has got.</summary>
/// <param name="Site">Where.</param>
/// <param name="Safe">The safe.</param>
/// <param name="Sender">As whom it came.</param>
/// <param name="Deed">The client's request that it is; empty for one that an agent has made up.</param>
/// <param name="Changes">Whether the service has carried out a change for it.</param>
/// <param name="IsOfSite">Whether it met a safe that the site had before anything was replicated.</param>
public sealed record SafeRequest(string Site, string Safe, Sender Sender, string Deed, bool Changes, bool IsOfSite)
{
    /// <summary>The clients' requests whose values it gives the safe, or would give it.</summary>
    public IReadOnlyList<string> Brings { get; init; } = [];

    /// <summary>Whether it asks for nothing but a share of a divided number.</summary>
    public bool OnlyDivides { get; init; }

    /// <summary>Whether the service has refused its sender.</summary>
    public bool IsForbidden { get; init; }

    /// <summary>Whether it has created the safe.</summary>
    public bool Creates { get; init; }
}

/// <summary>The applications' rights and the operators' settings.</summary>
/// <param name="Allows">Whether a site's service allows a sender a method at this moment.</param>
/// <param name="Prefixing">The sites at which other sites' users get a prefix.</param>
/// <param name="ReadOnly">The site whose requests may only read at some others; empty for none.</param>
/// <param name="Narrowing">Those others.</param>
public sealed record SiteRights(
    Func<string, Sender, string, bool> Allows,
    IReadOnlyList<string> Prefixing,
    string ReadOnly,
    IReadOnlyList<string> Narrowing)
{
    /// <summary>Whether <see cref="ReadOnly"/> may not even read there.</summary>
    public bool IsShutOut { get; init; }

    /// <summary>Whether sites repair their drift, as the agent's own user.</summary>
    public bool RepairsDrift { get; init; }

    /// <summary>Whether the safes are a fleet's, whose sites make no copy that a client asks for.</summary>
    public bool AreOfFleet { get; init; }

    /// <summary>Whether a site can make a replica without learning whom its service refuses.</summary>
    public bool MakesUnasked { get; init; }
}

/// <summary>
/// Holds each request that a service gets against the user who has caused it, and each response against what that user may read.
/// </summary>
/// <remarks>
/// A request that an agent makes up names no cause. So the judge collects the earlier requests that can have caused it, and wants one among
/// them whose client is not refused in the end.
/// The agent's own user only reads, divides and repairs. No safe gets a value whose author its site refuses; the allowances are a copy that
/// a client has asked for, and a new replica at a site that could not know. A request that ends in 401, 403 or 422 leaves no adoption and
/// no copy. A site's own safe follows a replicant only if the adopting user may change it there.
/// </remarks>
public sealed class RightsJudge(SiteRights rights)
{
    /// <summary>The user as whom agents read for themselves, with a prefix at other sites.</summary>
    public const string Agent = "cheops";

    private readonly List<SafeDeed> _deeds = [];
    private readonly HashSet<(string Site, string Deed)> _done = [];
    private readonly List<Violation> _broken = [];
    private readonly List<SafeRequest> _forbidden = [];
    private readonly List<(SafeDeed[] Causes, string What)> _caused = [];

    // For each request that has its response, how many had been asked by then.
    private readonly Dictionary<string, int> _answered = [];

    /// <summary>Counts what is let pass.</summary>
    public Allowances Allowances { get; init; } = new();

    /// <summary>A client asks.</summary>
    public void OnAsked(SafeDeed deed) => _deeds.Add(deed);

    /// <summary>A client has its response, or has lost its connection.</summary>
    public void OnAnswered(SafeDeed deed) => _answered[deed.Id] = _deeds.Count;

    /// <summary>A site's agent has forgotten what its service has refused: of one safe, or with null of all.</summary>
    public void OnForgotten(string site, string? safe = null) =>
        _forbidden.RemoveAll(one => one.Site == site && (safe is null || one.Safe == safe));

    /// <summary>A service gets a request.</summary>
    public void OnRequest(SafeRequest got)
    {
        var name = got.Deed.Length > 0 ? got.Deed : "an agent's request";
        var what = $"{name} on {got.Safe} has {(got.Changes ? "changed" : "reached")} {got.Site}";
        if (got.IsForbidden) _forbidden.Add(got);
        foreach (var author in _deeds.Where(deed => got.Changes && got.Brings.Contains(deed.Id))) JudgeValue(got, author, what);
        if (got.Sender.Name.Split(':')[^1] == Agent)
        {
            if (got is { Changes: true, OnlyDivides: false } && !rights.RepairsDrift)
                _broken.Add(new("the agent only reads", $"{what} as {got.Sender}"));
            return;
        }

        SafeDeed[] causes = [.. _deeds.Where(deed => Concerns(deed, got) && MayCause(deed, got) && IsSentAs(deed, got))];
        if (causes.Length == 0) _broken.Add(new("as exactly that user", $"{what} as {got.Sender}, who has not caused it"));
        if (causes.Length > 0 && rights.IsShutOut && !causes.Any(deed => MayWriteAt(deed, got.Site)) && !got.Changes)
            _broken.Add(new("from a site that may", $"{what}, where {rights.ReadOnly} may do nothing"));

        // A repeated create may meet what it has made itself, which the site then patches like any equal safe.
        if (!got.Changes && causes is [{ Act: SafeAct.Make }]) _done.Remove((got.Site, got.Deed));
        if (causes.Length == 0 || !got.Changes) return;

        _done.Add((got.Site, got.Deed));
        causes = [.. causes.Where(deed => MayWriteAt(deed, got.Site))];
        if (causes.Length == 0) _broken.Add(new("from a site that may", $"{what}, where {rights.ReadOnly} may only read"));
        else _caused.Add((causes, what));

        // A client that names no sites changes its own site's safe by itself.
        if (!got.IsOfSite || (got.Deed.Length > 0 && causes is [{ NamesSites: false } direct] && direct.Entry == got.Site)) return;
        SafeDeed[] tying = [.. _deeds.Where(deed => deed.Safe == got.Safe && MayTie(deed, got.Site))];
        if (tying.Length == 0) _broken.Add(new("a tie needs the right", $"{what}, whose own safe nobody had the right to tie"));
        else _caused.Add((tying, $"{what}, whose own safe was tied"));
    }

    /// <summary>A client is shown what is in a safe.</summary>
    /// <param name="deed">The client's request.</param>
    /// <param name="site">The site whose safe it is; null when the response does not tell.</param>
    public void OnShown(SafeDeed deed, string? site)
    {
        if (!(site is null ? deed.Sites : [site]).Any(one => rights.Allows(one, SenderAt(deed, one), "GET")))
            _broken.Add(new("shown only to who may read", $"{deed.Id} shows {deed.User} what {deed.Safe} holds at {site ?? "its sites"}"));
    }

    /// <summary>What is broken when all clients have their responses.</summary>
    public IEnumerable<Violation> Judge() => _broken.Concat(
        from caused in _caused
        where caused.Causes.All(deed => deed.IsRefused)
        select new Violation("a refusal leaves nothing", $"{caused.What} for {caused.Causes[^1].Id}, which was refused")).Distinct();

    // A service that takes a value from its author has not refused it, by whatever method it came.
    private void JudgeValue(SafeRequest got, SafeDeed author, string what)
    {
        var isAllowed = rights.Allows(got.Site, SenderAt(author, got.Site), author.Method) || IsSentAs(author, got);
        if (isAllowed && MayWriteAt(author, got.Site)) return;

        var isUnasked = rights.MakesUnasked && got is { Creates: true, Deed: "" } && !_forbidden.Exists(IsOfValue);
        if (!Allowances.Excuse(Allowance.AskedCopy, author.Id, !rights.AreOfFleet && got.Deed.Length == 0 && _deeds.Exists(AsksForCopy))
            && !Allowances.Excuse(Allowance.UnaskedNewReplica, author.Id, isUnasked))
        {
            _broken.Add(new("no value of a refused author", $"{what} as {got.Sender}, with the value of {author.User} in {author.Id}"));
        }

        bool IsOfValue(SafeRequest refused) => (refused.Site, refused.Safe) == (got.Site, got.Safe) && refused.Brings.Contains(author.Id);

        bool AsksForCopy(SafeDeed deed) => deed is { Act: SafeAct.Change, NamesSites: true } && deed.Safe == got.Safe && IsSentAs(deed, got)
            && _answered.GetValueOrDefault(deed.Id, int.MaxValue) > _deeds.IndexOf(author);
    }

    // The warning of a deletion names the safes whose changes it waits for, if a read shows them to its user.
    private static bool Concerns(SafeDeed deed, SafeRequest got) =>
        deed.Safe == got.Safe || (deed.Act == SafeAct.Remove && got is { Changes: false, Deed: "" });

    // Copies and repairs are made for a change that names the sites, and for a write that some site has not carried out.
    private bool MayCause(SafeDeed deed, SafeRequest got) => got.Deed.Length > 0
        ? deed.Id == got.Deed
        : !got.Changes || deed is { Act: SafeAct.Change, NamesSites: true }
            || (deed.Act is SafeAct.Make or SafeAct.Change && deed.Sites.Any(site => !_done.Contains((site, deed.Id))));

    // A site that retries for another, or passes a read on, cannot prove where the user has entered. Its own name then comes first.
    private bool IsSentAs(SafeDeed deed, SafeRequest got) => got.Sender == SenderAt(deed, got.Site)
        || (rights.Prefixing.Contains(got.Site) && deed.Sites.Any(other =>
            (got.Deed.Length == 0 || MayPassOn(deed, other, got.Site)) && got.Sender == Prefixed(Prefixed(deed.User, deed.Entry), other)));

    // The site of entry proves its own users, and no site passes a read on to itself.
    private static bool MayPassOn(SafeDeed deed, string from, string to) =>
        deed is { Act: SafeAct.Read, IsStrong: true } && from != deed.Entry && from != to;

    private bool MayTie(SafeDeed deed, string site) =>
        deed is { NamesSites: true, Act: SafeAct.Make or SafeAct.Change } && MayWriteAt(deed, site) && SenderAt(deed, site) is var sender
        && (rights.Allows(site, sender, "PATCH") || rights.Allows(site, sender, "PUT"));

    private bool MayWriteAt(SafeDeed deed, string site) => deed.Entry != rights.ReadOnly || !rights.Narrowing.Contains(site);

    private Sender SenderAt(SafeDeed deed, string site) =>
        deed.Entry != site && rights.Prefixing.Contains(site) ? Prefixed(deed.User, deed.Entry) : deed.User;

    private static Sender Prefixed(Sender user, string site) =>
        user with { Name = $"cheops:{site}:{user.Name}", Group = $"cheops:{site}:{user.Group}" };
}

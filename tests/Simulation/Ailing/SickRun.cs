using Cheops.Tests.Simulation.Recovering;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Ailing;

/// <summary>Watches a world of <see cref="SickScenario"/>, tries the healed site, and has that judged before any person acts.</summary>
internal sealed class SickRun(World world, Ledgers ledgers, LedgerClients clients)
{
    /// <summary>How the names of the accounts begin that are opened after the healing.</summary>
    public const string Fresh = "fresh";

    private const int FirstNumber = 8_000, LookMs = 500;

    private readonly SickHistory _history =
        new(world.Sicknesses.Spells, ledgers.Plan.Accounts, ledgers.Postings) { AddedAtMs = ledgers.AddedAtMs };

    private readonly Dictionary<string, string> _told = [];
    private ITimer? _timer;

    public void Watch() =>
        _timer = world.Clock.CreateTimer(_ => Look(), null, TimeSpan.FromMilliseconds(LookMs), TimeSpan.FromMilliseconds(LookMs));

    public void Judge()
    {
        Pass(SickJudge.ReturnMs + LookMs);
        var number = FirstNumber;

        // The alert of a service's errors counts only clients' own requests, so it takes the read to end it.
        foreach (var booking in (Booking[])[Booking.Open, Booking.Add, Booking.ReadFirst])
        {
            foreach (var account in ledgers.Plan.Accounts.Where(one => one.Name.StartsWith(Fresh, StringComparison.Ordinal)))
            {
                var healed = _history.Spells.Select(spell => spell.Site).LastOrDefault(account.Sites.Contains, account.Sites[0]);
                clients.Begin(new Post(0, ++number, account.Name, healed, booking));
            }

            world.RunUntil(world.NowMs + World.RestMaxMs, () => clients.AreQuiet);
        }

        Pass(SickJudge.AlertMs - SickJudge.ReturnMs);
        world.RunUntil(world.NowMs + SickJudge.SpreadMs, () => !new SickJudge(_history, new()).Judge().Any());
        _timer!.Dispose();
        foreach (var broken in new SickJudge(_history, world.Allowances).Judge()) world.Violate(broken.Promise, broken.Detail);
    }

    private void Pass(int ms) => world.RunUntil(world.NowMs + ms, static () => false);

    private void Look()
    {
        foreach (var site in world.Present) LookAtStatus(site);
        if (world.Groups.Rosters.FirstOrDefault() is not { Founding: var founding }) return;
        var members = world.Present.Select(site => site.Host?.Find(founding.Id)?.Status).OfType<Raft.GroupStatus>().ToList();
        var leader = world.Groups.LeaderOf(founding.Id);
        TellNews("world", $"the group has the term {members.Max(one => one.Term)}, and {leader ?? "nobody"} leads");
        _history.Group.Add(new(
            world.NowMs, members.Max(one => one.Term), founding.Sites.Contains(leader!), members.TrueForAll(one => one.IsAwake)));
    }

    private void LookAtStatus(Site site)
    {
        using var status = site.LookAt("/_cheops/v1/status");
        if (status is null) return;
        var names = new List<string>();
        foreach (var alert in status.RootElement.GetProperty("alerts").EnumerateArray())
        {
            var named = alert.TryGetProperty("peer", out var peer) ? peer.GetString()! : site.Name;
            var topic = alert.GetProperty("topic").GetString()!;

            // Such an alert has no peer, and is about no site.
            if (topic is "conflicts" or "groups") continue;
            _history.Alerts.Add(new(world.NowMs, site.Name, named, topic));
            names.Add($"{alert.GetProperty("name")} of {named}");
        }

        TellNews(site.Name, $"its status has {(names.Count > 0 ? string.Join(", ", names) : "no alert")}");
    }

    private void TellNews(string where, string text)
    {
        if (_told.GetValueOrDefault(where) != text) world.Tell(where, null, _told[where] = text);
    }
}

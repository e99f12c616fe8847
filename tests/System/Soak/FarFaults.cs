using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Soak;

/// <summary>Partitions, kills and pauses of sites on <see cref="FarLines"/>. Each fault ends by itself.</summary>
internal sealed class FarFaults(SoakSites sites, Random random)
{
    /// <summary>One of each kind, in an order and at sites that the seed chooses.</summary>
    public IEnumerable<Func<Task>> OneOfEach()
    {
        Func<int, Task>[] kinds = [IsolateAsync, CutOneLineAsync, CutOneWayAsync, KillAsync, PauseAsync];
        random.Shuffle(kinds);
        return kinds.Select(kind => (Func<Task>)(() => kind(random.Next(1, sites.Count + 1))));
    }

    // The others notice the cut, so it holds.
    private async Task IsolateAsync(int site)
    {
        foreach (var other in OthersThan(site)) CutBothWays(site, other);
        Note($"{SoakSites.NameOf(site)} is cut off");
        foreach (var other in OthersThan(site)) await sites[other].SeesAsync(SoakSites.NameOf(site), "down");
        await HealAfterAsync(random.Next(500, 4000));
    }

    private Task CutOneLineAsync(int site)
    {
        var other = OneOtherThan(site);
        CutBothWays(site, other);
        Note($"the line between {SoakSites.NameOf(site)} and {SoakSites.NameOf(other)} is cut");
        return HealAfterAsync(random.Next(1000, 6000));
    }

    private Task CutOneWayAsync(int site)
    {
        var other = OneOtherThan(site);
        sites.Lines.Cut(site, other);
        Note($"nothing of {SoakSites.NameOf(site)} reaches {SoakSites.NameOf(other)}");
        return HealAfterAsync(random.Next(1000, 5000));
    }

    private async Task KillAsync(int site)
    {
        await sites[site].KillAsync();
        Note($"{SoakSites.NameOf(site)} is killed");
        await Task.Delay(random.Next(3000));
        await sites[site].StartAsync();
        Note($"{SoakSites.NameOf(site)} runs again");
    }

    // Now and then for so long that another site decides in its place.
    private async Task PauseAsync(int site)
    {
        sites[site].Agent.Signal(Daemon.SigStop);
        Note($"{SoakSites.NameOf(site)} is paused");
        await Task.Delay(random.Next(2000, 10_000));
        sites[site].Agent.Signal(Daemon.SigCont);
        Note($"{SoakSites.NameOf(site)} goes on");
    }

    private async Task HealAfterAsync(int ms)
    {
        await Task.Delay(ms);
        sites.Lines.Heal();
        Note("the lines are whole");
    }

    private void CutBothWays(int one, int other)
    {
        sites.Lines.Cut(one, other);
        sites.Lines.Cut(other, one);
    }

    private int[] OthersThan(int site) => [.. Enumerable.Range(1, sites.Count).Where(other => other != site)];

    private int OneOtherThan(int site) => OthersThan(site)[random.Next(sites.Count - 1)];

    private void Note(string what) => sites.Note("", what);
}

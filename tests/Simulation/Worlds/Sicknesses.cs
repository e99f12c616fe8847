using Cheops.Tests.Simulation.Coverage;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>A sickness as it has happened.</summary>
internal sealed record Spell(string Site, bool IsDisk, Ailment Ailment, long FromMs)
{
    public long UntilMs { get; set; } = int.MaxValue;

    public override string ToString() => $"the {(IsDisk ? "disk" : "service")} of {Site} is {$"{Ailment}".ToLowerInvariant()}";
}

/// <summary>Begins and ends each <see cref="Sickness"/>.</summary>
internal sealed class Sicknesses(World world)
{
    /// <summary>The sicknesses that have begun. One is left out if that part is sick already.</summary>
    public List<Spell> Spells { get; } = [];

    public static Fault FaultOf(bool isDisk, Ailment ailment) => ailment switch
    {
        Ailment.Hanging => isDisk ? Fault.HangingDisk : Fault.HangingService,
        Ailment.Slow => isDisk ? Fault.SlowDisk : Fault.SlowService,
        Ailment.Full => isDisk ? Fault.FullDisk : Fault.FullService,
        _ => isDisk ? Fault.FailingDisk : Fault.FailingService,
    };

    public void Begin(Sickness step)
    {
        var leaders = world.Groups.Rosters.Select(roster => world.Groups.LeaderOf(roster.Founding.Id)).OfType<string>();
        var site = world.SiteNamed(step.PrefersLeader ? leaders.FirstOrDefault(step.Site) : step.Site);
        var spell = new Spell(site.Name, step is SickDisk, step.Ailment, world.NowMs);
        if ((spell.IsDisk ? site.Disk.Condition.Ailment : site.Service.Condition.Ailment) is not null) return;
        world.Tell(site.Name, null, $"{spell}{(leaders.Contains(site.Name) ? ", and the site leads" : "")}");
        Spells.Add(spell);
        if (spell.IsDisk)
        {
            world.OnFault(FaultOf(isDisk: true, step.Ailment), site.Name);
            site.Disk.Sicken(step.Ailment);
        }
        else
        {
            site.Service.Condition.Begin(step.Ailment);
        }

        world.Later(step.ForMs, () => End(spell, site));
    }

    private void End(Spell spell, Site site)
    {
        world.Tell(site.Name, null, $"its {(spell.IsDisk ? "disk" : "service")} is well again");
        spell.UntilMs = world.NowMs;
        if (spell.IsDisk) site.HealDisk();
        else site.Service.Condition.End();
    }
}

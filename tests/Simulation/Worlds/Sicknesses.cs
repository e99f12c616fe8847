namespace Cheops.Tests.Simulation.Worlds;

/// <summary>Begins and ends each <see cref="Sickness"/>.</summary>
internal sealed class Sicknesses(World world)
{
    /// <summary>The sicknesses that have begun, each with its time. One is left out if that part is sick already.</summary>
    public List<(Sickness Step, long AtMs)> Begun { get; } = [];

    public void Begin(Sickness step)
    {
        var site = world.SiteNamed(step.Site);
        var (part, isDisk) = step is SickDisk ? ("disk", true) : ("service", false);
        if ((isDisk ? site.Disk.Condition.Ailment : site.Service.Condition.Ailment) is not null) return;
        world.Tell(site.Name, null, $"its {part} is sick: {step.Ailment}");
        Begun.Add((step, world.NowMs));
        if (isDisk) site.Disk.Sicken(step.Ailment);
        else site.Service.Condition.Begin(step.Ailment);
        world.Later(step.ForMs, () =>
        {
            world.Tell(site.Name, null, $"its {part} is well again");
            if (isDisk) site.HealDisk();
            else site.Service.Condition.End();
        });
    }
}

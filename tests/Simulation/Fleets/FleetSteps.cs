using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Fleets;

/// <summary>Carries out the steps of a world of a fleet.</summary>
internal sealed class FleetSteps(World world, Tills tills, FleetClients clients, FleetAdministrator person)
{
    public void Carry(Step step)
    {
        switch (step)
        {
            case WriteFleet write:
                world.Watch("a client", clients.WriteAsync(write));
                break;
            case NoteOnItem note:
                world.Watch("a client", clients.NoteAsync(note));
                break;
            case LabelSite label:
                world.Watch("labels", person.LabelAsync(label.By, label.Site, label.Wave));
                break;
            case TakeFleet take:
                world.Watch("a take", person.TakeAsync(take.Site));
                break;
            case Proceed proceed:
                world.Watch("proceed", person.ProceedAsync(proceed.Site));
                break;
            case RepairShop repair:
                world.Watch("a repair", person.RepairAsync(repair.By, repair.Site));
                break;
            case CheckShop check:
                world.Watch("a check", person.CheckAsync(check.Site));
                break;
            case DriftAtShop drift:
                Drift(drift);
                break;
            case DropWrite drop:
                tills[drop.Site].Dropped = $"write{drop.Number}";
                break;
            case JoinFleet join:
                Join(world.SiteNamed(join.Site), join.Wave);
                break;
            case CrashAtFile crash when world.SiteNamed(crash.Site) is { IsUp: true } site:
                site.Disk.Fleets.FailAfter(crash.AfterWrites, () => world.Later(0, () =>
                {
                    site.Crash();
                    world.Later(crash.DownMs, site.Start);
                }));
                break;
            case ClockJump jump:
                world.SiteNamed(jump.Site).Jump(TimeSpan.FromMilliseconds(jump.ByMs));
                break;
            default:
                world.Carry(step);
                break;
        }
    }

    private void Drift(DriftAtShop drift)
    {
        var value = drift.Slip == Slip.Deleted ? null : $"drift{drift.Number}";
        if (drift.Slip == Slip.Unscoped) world.Watch("a shop's client", clients.ChangeLocallyAsync(drift.Site, drift.Item, value!));
        else if (tills[drift.Site].Tamper(drift.Item, value))
            world.Tell(drift.Site, drift.Item, $"past the agent, {drift.Item} is {drift.Slip}");
    }

    private void Join(Site site, int wave)
    {
        world.Tell(site.Name, null, "joins the mesh");
        tills.Members.Admit(site.Name);
        site.Rejoin(isEmpty: false);
        if (FleetScenario.Admins.FirstOrDefault(admin => world.SiteNamed(admin).IsUp) is { } inviter)
            world.Watch("an invitation's labels", person.LabelAsync(inviter, site.Name, wave));
    }
}

using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Cheops.Agent.Support;
using Cheops.Tests.Simulation.Coverage;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>A step that takes data from a site, or prepares for that. Any kind of world may have them.</summary>
internal abstract record Disaster(int AtMs, string Site) : Step(AtMs);

/// <summary>An image is taken of a running machine: the agent's data, and the service's.</summary>
internal sealed record TakeImage(int AtMs, string Site) : Disaster(AtMs, Site);

/// <summary>A machine is put back to its image. As the manual asks, it starts only when all other sites are up.</summary>
/// <param name="AtMs">When.</param>
/// <param name="Site">Where.</param>
/// <param name="WithService">Whether the service's data go back too.</param>
/// <param name="IsNoticed">Whether the agent sees that its data are a copy. An image of the whole disk passes for the original.</param>
/// <param name="DownMs">How long the machine is down at least.</param>
internal sealed record PutBack(int AtMs, string Site, bool WithService, bool IsNoticed, int DownMs) : Disaster(AtMs, Site);

/// <summary>A person runs <c>cheops backup</c>.</summary>
internal sealed record TakeBackup(int AtMs, string Site) : Disaster(AtMs, Site);

/// <summary>A disk fails. If all of it is lost and the site has a backup, a person runs <c>cheops restore</c>.</summary>
/// <param name="AtMs">When.</param>
/// <param name="Site">Where.</param>
/// <param name="Loss">What the agent loses.</param>
/// <param name="WithService">Whether the service is empty afterwards.</param>
/// <param name="DownMs">How long the machine is down.</param>
internal sealed record LoseDisk(int AtMs, string Site, DataLoss Loss, bool WithService, int DownMs) : Disaster(AtMs, Site);

/// <summary>A site goes away, a person removes it from the mesh, and later it joins again under its name.</summary>
/// <param name="AtMs">When it goes.</param>
/// <param name="Site">Which.</param>
/// <param name="IsEmpty">Whether it comes back as an empty machine, and not with its data.</param>
/// <param name="AwayMs">How long it stays away after its removal.</param>
internal sealed record Rejoin(int AtMs, string Site, bool IsEmpty, int AwayMs) : Disaster(AtMs, Site);

/// <summary>Carries out each <see cref="Disaster"/>. What a person does afterwards, and the judgment, are the world's own.</summary>
/// <remarks>An application whose data are to go with the machine adds itself to <see cref="World.ServiceBackups"/>.</remarks>
internal sealed class Disasters(World world)
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1), AnswerMax = TimeSpan.FromSeconds(15);

    private readonly Dictionary<string, (DiskImage Disk, Action RestoreService)> _images = [];
    private readonly Dictionary<string, byte[]> _backups = [];
    private int _running;

    /// <summary>Whether every site that was struck has started again.</summary>
    public bool AreOver => _running == 0;

    /// <summary>The disasters that have happened, each with the time at which its site went down.</summary>
    public List<(Disaster Step, long AtMs)> Happened { get; } = [];

    /// <summary>Told of each site that goes down now.</summary>
    public Action<string>? Struck { get; set; }

    /// <summary>Begins one, as soon as its site is up.</summary>
    public void Begin(Disaster step) => world.Watch($"{step}", CarryAsync(step, world.SiteNamed(step.Site)));

    private async Task CarryAsync(Disaster step, Site site)
    {
        _running++;
        await UntilAsync(() => site.Replication is not null && !site.Disk.Condition.TakesNoWrite);
        switch (step)
        {
            case TakeImage:
                world.Tell(site.Name, null, "an image of its machine is taken");
                _images[site.Name] = (site.Disk.TakeImage(), site.Service.Backup());
                break;
            case TakeBackup:
                world.Tell(site.Name, null, "a person takes a backup");
                _backups[site.Name] = site.SaveOwnFields();
                break;
            case PutBack putBack when _images.TryGetValue(site.Name, out var image):
                await PutBackAsync(putBack, site, image.Disk, image.RestoreService);
                break;
            case LoseDisk lose when !world.Groups.IsOnlyVoter(site.Name):
                await LoseDiskAsync(lose, site);
                break;
            case Rejoin rejoin when !world.Groups.IsOnlyVoter(site.Name):
                await RejoinAsync(rejoin, site);
                break;
        }

        _running--;
    }

    private async Task PutBackAsync(PutBack step, Site site, DiskImage disk, Action restoreService)
    {
        Strike(step, Fault.DiskImage, site, $"is put back to its image{(step.WithService ? ", and its service too" : "")}");
        await Task.Delay(TimeSpan.FromMilliseconds(step.DownMs), world.Clock);
        await UntilAsync(() => world.Present is var others && others.All(other => other.Hears(others))
            && others.All(other => !world.Links.Way(site.Name, other.Name).IsCut && !world.Links.Way(other.Name, site.Name).IsCut));
        await UntilAsync(() => !site.Disk.Condition.TakesNoWrite);
        site.Disk.PutBack(disk);
        if (step.WithService) restoreService();
        site.Return(step.IsNoticed);
    }

    private async Task LoseDiskAsync(LoseDisk step, Site site)
    {
        var backup = step.Loss == DataLoss.Everything ? _backups.GetValueOrDefault(site.Name) : null;
        var what = $"loses data: {step.Loss}{(step.WithService ? ", and its service's" : "")}{(backup is null ? "" : "; it has a backup")}";
        Strike(step, backup is null ? Fault.LostDisk : Fault.Backup, site, what);
        site.Disk.Crash(step.Loss);
        await Task.Delay(TimeSpan.FromMilliseconds(step.DownMs), world.Clock);
        if (step.WithService) site.EmptyService();
        if (backup is not null) site.Disk.RestoredFields = backup;
        site.Return(isCopy: false);
    }

    private async Task RejoinAsync(Rejoin step, Site site)
    {
        Strike(step, Fault.Join, site, "goes away, and is to be removed");
        while (!await TryRemoveAsync(site.Name)) await Task.Delay(2 * Pause, world.Clock);
        await Task.Delay(TimeSpan.FromMilliseconds(step.AwayMs), world.Clock);
        world.Tell(site.Name, null, $"joins again under its name, {(step.IsEmpty ? "as an empty machine" : "with its old data")}");
        site.Rejoin(step.IsEmpty);
    }

    private void Strike(Disaster step, Fault fault, Site site, string what)
    {
        world.Tell(site.Name, null, what);
        world.OnFault(fault, site.Name);
        Happened.Add((step, world.NowMs));
        Struck?.Invoke(site.Name);
        site.Lose();
    }

    // Sites of a world have no catalog that would pass a removal on, so each is told.
    private async Task<bool> TryRemoveAsync(string gone)
    {
        var path = $"/_cheops/v1/removed-sites/{gone}";
        foreach (var site in world.Present)
        {
            var asked = site.AskApiAsync(new(HttpMethod.Post, path, ImmutableDictionary<string, string>.Empty, MayChange: true));
            var answer = await asked.EndsWithinAsync(AnswerMax, world.Clock) ? await asked : null;
            var isDone = answer is { Status: 200 } && (bool)JsonNode.Parse(answer.Body.Span)!["done"]!;
            world.Tell(site.Name, null, $"a person removes {gone}: {answer?.Status}, {(isDone ? "done" : "not done")}");
            if (!isDone) return false;
        }

        return true;
    }

    private async Task UntilAsync(Func<bool> holds)
    {
        while (!holds()) await Task.Delay(Pause, world.Clock);
    }
}

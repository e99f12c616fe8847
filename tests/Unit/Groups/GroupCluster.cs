using System.Text;
using Cheops.Proto.Operations;
using Cheops.Raft;

namespace Cheops.Tests.Unit.Groups;

/// <summary>Sites with hosts of groups, for a contract suite: what the suite does to them and sees of them.</summary>
public abstract class GroupCluster : IAsyncDisposable
{
    /// <summary>The host at a site that is up.</summary>
    public abstract IGroupHost Host(string site);

    /// <summary>The machine of a group at a site.</summary>
    public abstract ListMachine Machine(string site, GroupId group);

    /// <summary>Starts a site, also one that crashed.</summary>
    public abstract Task StartAsync(string site);

    /// <summary>The power of a site goes: what is not durable is lost.</summary>
    public abstract Task CrashAsync(string site);

    /// <summary>A site that is down has lost all that it had made durable.</summary>
    public abstract void Wipe(string site);

    /// <summary>Cuts a site off from all others, or mends its links.</summary>
    public abstract void CutOff(string site, bool isCut);

    /// <summary>Cuts the link of two sites, or mends it.</summary>
    public abstract void Cut(string one, string other, bool isCut);

    /// <summary>The clock of its hosts, by which waiting is given up.</summary>
    public abstract TimeProvider Time { get; }

    /// <summary>Lets simulated time pass, where it is simulated.</summary>
    public abstract Task PassAsync();

    /// <summary>How long a condition is awaited.</summary>
    protected abstract TimeSpan Patience { get; }

    public abstract ValueTask DisposeAsync();

    /// <summary>Lets so much time pass.</summary>
    public async Task PassAsync(TimeSpan time)
    {
        for (var begun = Time.GetTimestamp(); Time.GetElapsedTime(begun) < time;) await PassAsync();
    }

    /// <summary>Starts sites, and waits until all that are linked have met.</summary>
    /// <remarks>A member votes only after it has met all others. A test that cuts a site off earlier may never get a leader.</remarks>
    public async Task StartAllAsync(params string[] sites)
    {
        foreach (var site in sites) await StartAsync(site);
        await UntilAsync(HaveAllMet, "all linked sites have met");
    }

    protected abstract bool HaveAllMet();

    public async Task<IReplicaGroup> FoundAsync(params string[] sites)
    {
        await StartAllAsync(sites);
        for (var begun = Time.GetTimestamp(); ;)
        {
            try
            {
                return await FoundAwayAsync(sites);
            }
            catch (GroupException e) when (e.Error == GroupError.NotFounded && Time.GetElapsedTime(begun) < 2 * Patience)
            {
                // On a busy machine an answer may come too late: whoever asks again goes on with what was begun.
            }
        }
    }

    /// <summary>Founds a group of sites of which some may be away.</summary>
    public Task<IReplicaGroup> FoundAwayAsync(params string[] sites) => RunAsync(Host(sites[0]).FoundAsync([.. sites], null).AsTask());

    /// <summary>Waits until sites have met another one that comes later in order, so that each votes with it.</summary>
    public async Task MeetAsync(string later, params string[] sites)
    {
        foreach (var site in sites)
        {
            var pair = await RunAsync(Host(site).FoundAsync([site, later], null).AsTask());
            await InsistAsync(() => pair, "met");
        }
    }

    /// <summary>Two sites look for a witness, as agents do, until it is one of the candidates at both.</summary>
    public async Task GiveWitnessAsync(GroupId group, params string[] candidates)
    {
        var sites = Groups(group).First().Founding.Sites;
        for (var begun = Time.GetTimestamp(); !sites.All(site => candidates.Contains(Host(site).Find(group)!.Witness)); await PassAsync())
        {
            Assert.True(Time.GetElapsedTime(begun) < Patience, $"they have no witness; {Describe()}");
            foreach (var site in sites) await LookForWitnessAsync(site, group, candidates);
        }
    }

    /// <summary>One site looks for a witness once.</summary>
    public async Task<string?> LookForWitnessAsync(string site, GroupId group, params string[] candidates)
    {
        try
        {
            return await RunAsync(Host(site).AddWitnessAsync(group, [.. candidates]).AsTask());
        }
        catch (GroupException)
        {
            return null;
        }
    }

    /// <summary>The group at each site that is up and knows it.</summary>
    protected abstract IEnumerable<IReplicaGroup> Groups(GroupId group);

    /// <summary>The group at another site, once it is known there.</summary>
    public async Task<IReplicaGroup> FindAsync(string site, GroupId group)
    {
        IReplicaGroup? found = null;
        await UntilAsync(() => (found = Host(site).Find(group)) is not null, $"group {group} is known at {site}");
        return found!;
    }

    public Task<long> ProposeAsync(IReplicaGroup group, string entry) =>
        RunAsync(group.ProposeAsync(Encoding.ASCII.GetBytes(entry)).AsTask());

    /// <summary>Proposes until it is told that the entry is committed, as a client does whose entries carry an id.</summary>
    public async Task<long> InsistAsync(Func<IReplicaGroup> group, string entry)
    {
        for (var begun = Time.GetTimestamp(); ;)
        {
            try
            {
                return await ProposeAsync(group(), entry);
            }
            catch (GroupException) when (Time.GetElapsedTime(begun) < 2 * Patience)
            {
                await PassAsync();
            }
        }
    }

    /// <summary>Proposes at a site what draws the lead there, until it is told that it is committed.</summary>
    public async Task SendAsync(string site, GroupId group)
    {
        for (var begun = Time.GetTimestamp(); ;)
        {
            try
            {
                await RunAsync(Host(site).Find(group)!.ProposeAsync("operation"u8.ToArray(), drawsLead: true).AsTask());
                return;
            }
            catch (GroupException) when (Time.GetElapsedTime(begun) < 2 * Patience)
            {
                await PassAsync();
            }
        }
    }

    /// <summary>Waits for a task while time passes.</summary>
    public async Task<T> RunAsync<T>(Task<T> task)
    {
        while (!task.IsCompleted) await PassAsync();
        return await task;
    }

    public async Task RunAsync(Task task)
    {
        while (!task.IsCompleted) await PassAsync();
        await task;
    }

    /// <summary>How the groups stand, for whoever reads of a failure.</summary>
    protected virtual string Describe() => "";

    /// <summary>Waits for a condition while time passes.</summary>
    public async Task UntilAsync(Func<bool> condition, string what)
    {
        for (var begun = Time.GetTimestamp(); !condition(); await PassAsync())
        {
            if (Time.GetElapsedTime(begun) > Patience) Assert.Fail($"in vain: {what}; {Describe()}");
        }
    }
}

using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Identity;
using Cheops.Agent.Membership;
using Cheops.Agent.Replication;
using Cheops.Proto;

namespace Cheops.Agent.Hosting;

/// <inheritdoc/>
internal sealed class SealingRenewal(SiteSecrets secrets, KeySweep sweep, TimeProvider time) : ISealingRenewal
{
    /// <summary>It is in memory, and the unit shares it with root.</summary>
    private const string SharedMemory = "/dev/shm";

    private string _offered = "";

    public void Begin()
    {
        if (secrets.IsOutside) _offered = secrets.OfferKey(SharedMemory);
        else secrets.Seal.Renew(KeySet.Create());
    }

    public async Task FinishAsync(RenewResponse response)
    {
        (response.KeyFile, response.HasNewSealingKey) = (_offered, !secrets.IsOutside);
        response.EarlierSites = sweep.Retirement.EarlierSitesBehind();
        if (secrets.IsOutside) return;
        try
        {
            response.Unfinished = await sweep.SweepNowAsync().WaitAsync(TimeSpan.FromMilliseconds(Bounds.JoinTimeMaxMs / 2), time) ?? "";
        }
        catch (TimeoutException)
        {
            response.Unfinished = sweep.Retirement.Obstacle ?? "";
        }
    }
}

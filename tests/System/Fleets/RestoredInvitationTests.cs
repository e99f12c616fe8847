using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Fleets;

/// <summary>The office's data go back to a time at which an invitation was open.</summary>
[Trait("Tier", "full")]
public sealed class RestoredInvitationTests : Chain
{
    private string Data => Office.Environment()["CHEOPS_DATA"];

    private async Task<Site> RefusedAsync(string line)
    {
        var box = NewSite("shop-9", line);
        await box.StartAsync();
        await UntilAsync("the box is refused", () => box.Log.Contains("closed after a restore", StringComparison.Ordinal));
        Assert.DoesNotContain("shop-9", (await Office.SitesAsync()).Keys);
        return box;
    }

    [Fact]
    public async Task ARestoreClosesEachInvitationUntilItIsReopened()
    {
        var (lost, line, backup) = (await InviteShopsAsync(), await InviteShopsAsync(count: 2), Path.Combine(Office.Directory, "backup"));
        await RunAsync(Office, "backup", backup);
        await JoinAsync("shop-1", line);
        await Office.EndAsync();
        Directory.Delete(Data, recursive: true);
        Assert.Contains("cheops invites reopen 'shop-*'", await RunAsync(Office, "restore", backup), StringComparison.Ordinal);
        await Office.StartAsync();
        var box = await RefusedAsync(line);

        (await Office.CheopsAsync("invites", "reopen", "shop-*")).Failed(2, "--id");
        Assert.Null(Agent.Membership.State.JoinLine.TryRead(line, out var read));
        await RunAsync(Office, "invites", "reopen", "shop-*", "--id", read!.Id[..6]);
        await Office.SeesAsync(box.Name, "up");
        await box.EndAsync();
        await RunAsync(Office, "sites", "remove", box.Name, "--force");
        await RefusedAsync(lost);
    }

    [Fact]
    public async Task DataThatArePutBackLearnFromANeighbourThatTheyLackAWithdrawal()
    {
        var line = await InviteShopsAsync();
        var shop = await JoinAsync("shop-1", line);
        var members = Path.Combine(Data, "members");
        var image = await File.ReadAllBytesAsync(members);
        await RunAsync(Office, "invites", "withdraw", "shop-*");

        // A newcomer's entry follows the withdrawal to the shop.
        await JoinAsync("spare", await RunAsync(Office, "invite", "spare"));
        await shop.SeesAsync("spare", "up");
        await Office.EndAsync();
        await File.WriteAllBytesAsync(members, image);
        await Office.StartAsync();
        await RefusedAsync(line);
        Assert.Contains("cheops invites reopen", (await Office.CheopsAsync("incidents")).Output, StringComparison.Ordinal);
    }
}

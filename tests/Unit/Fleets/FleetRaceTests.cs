using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Fleets;

namespace Cheops.Tests.Unit.Fleets;

public sealed class FleetInfosTests
{
    [Fact]
    public void A_fleet_is_not_shown_as_stable_by_its_former_edition_while_the_next_one_is_signed()
    {
        var world = new FleetWorld(seed: 1);
        world.Simulator.Run(async () =>
        {
            var office = world.Add("office", isAdmin: true, isReachable: true);
            office.Start();
            var fleet = office.Commands.Site.Found(FleetWorld.FleetName, "shop", FleetWorld.Shops);
            await office.Service.WriteAsync("/a", "good 1"u8.ToArray());
            await world.RunAsync(10);
            Assert.Equal((FleetInfo.IsStable, 1), Shown());
            await office.Service.WriteAsync("/a", "good 2"u8.ToArray());

            // The reader is held up halfway, until the edition is signed.
            using Barrier meeting = new(2);
            var shown = ("", 0L);
            var reader = new Thread(() => shown = Shown());
            world.BeforeMembers = () =>
            {
                for (var left = Thread.CurrentThread == reader ? 2 : 0; left > 0; left--) meeting.SignalAndWait();
            };
            reader.UnsafeStart();
            Assert.True(meeting.SignalAndWait(TimeSpan.FromMinutes(1)));
            await world.RunAsync(10);
            meeting.SignalAndWait();
            reader.Join();

            Assert.Equal((FleetInfo.Writing, 1), shown);
            Assert.Equal((FleetInfo.IsStable, 2), Shown());

            (string, long) Shown()
            {
                var info = FleetInfos.Of(office.Commands.Site.Parts, fleet);
                return (info.State, info.Edition);
            }
        });
    }
}

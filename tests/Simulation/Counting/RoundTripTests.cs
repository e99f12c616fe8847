using System.Diagnostics;

namespace Cheops.Tests.Simulation.Counting;

public sealed class RoundTripTests
{
    [Fact]
    public async Task Real_agents_take_no_more_round_trips_than_the_manual_says()
    {
        var program = new ProcessStartInfo("dotnet", [typeof(RoundTripTests).Assembly.Location, "--round-trips"]);
        program.RedirectStandardOutput = true;
        using var process = Process.Start(program)!;
        var counts = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        Assert.True(process.ExitCode == 0, counts);
    }
}

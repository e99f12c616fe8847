using Cheops.Agent.Mesh.Nats;
using Cheops.Proto;

namespace Cheops.Tests.Unit.Mesh;

public sealed class RestartPauseTests
{
    [Fact]
    public void Pauses_double_up_to_the_bound_and_begin_anew_once_the_server_has_run_for_long()
    {
        var pause = new RestartPause();
        for (var expected = Bounds.NatsRestartPauseMinMs; expected < RestartPause.NatsRestartPauseMaxMs; expected *= 2)
            Assert.Equal(expected, pause.AfterMs(TimeSpan.FromMilliseconds(expected)));
        for (var i = 0; i < 3; i++)
            Assert.Equal(RestartPause.NatsRestartPauseMaxMs, pause.AfterMs(TimeSpan.FromMilliseconds(RestartPause.NatsRestartPauseMaxMs)));
        Assert.Equal(Bounds.NatsRestartPauseMinMs, pause.AfterMs(TimeSpan.FromMilliseconds(RestartPause.NatsRestartPauseMaxMs + 1)));
        Assert.Equal(2 * Bounds.NatsRestartPauseMinMs, pause.AfterMs(TimeSpan.Zero));
    }
}

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>
/// How clients of a world's other applications speak with an agent: one request on a connection, and none may wait past its bound.
/// </summary>
internal static class Exchanges
{
    /// <summary>Asks at a site; null for no answer.</summary>
    /// <param name="world">The world.</param>
    /// <param name="site">Where.</param>
    /// <param name="service">The service.</param>
    /// <param name="what">What is asked, for a person.</param>
    /// <param name="request">The request.</param>
    public static async Task<Message?> AskAsync(World world, string site, string service, string what, byte[] request)
    {
        if (world.SiteNamed(site).Connect(service) is not { } channel) return null;
        var isLate = false;
        using var late = world.Clock.CreateTimer(
            _ =>
            {
                isLate = true;
                channel.Abort();
            },
            null, world.AnswerMax, Timeout.InfiniteTimeSpan);
        try
        {
            await channel.Output.WriteAsync(request);
            return await Message.ReadAsync(channel);
        }
        catch (IOException)
        {
            return null;
        }
        finally
        {
            if (isLate) world.Violate("no hang", $"{what} at {site} had no answer after {world.AnswerMax.TotalSeconds:0} s");
            await channel.DisposeAsync();
        }
    }
}

using Cheops.Agent.Support;

namespace Cheops.Tests.System.Harness;

/// <summary>What is added to the short <see cref="Timeouts"/> of each agent and command that a test starts. Releases ignore it.</summary>
internal static class Slack
{
    public const string Variable = Timeouts.SlackVariable;

    public const int Ms = 5_000;

    /// <summary>Gives a site the product's own time-outs, for a test of those, or one that accepts every response.</summary>
    public static void Remove(Site site) => site.Surroundings[Variable] = "0";
}

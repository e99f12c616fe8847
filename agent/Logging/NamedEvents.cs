using Microsoft.Extensions.Logging;

namespace Cheops.Agent.Logging;

/// <summary>Logs events whose names come from a table, such as alerts and the notices of replication.</summary>
internal static class NamedEvents
{
    public static void Event(this ILogger log, LogLevel level, string name, string message) =>
        log.Log(level, new EventId(0, name), message, null, static (text, _) => text);
}

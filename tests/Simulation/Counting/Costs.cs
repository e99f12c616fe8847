using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Counting;

/// <summary>Counts what an operation with a body of 256 bytes costs three near sites, and holds that against its bounds.</summary>
/// <remarks>
/// The bounds are today's counts with a little room. Whoever lowers a count lowers its bound.
/// Bytes and work items include the twins of clients, lines and logs, so they are above the executable's.
/// </remarks>
internal static class Costs
{
    private const int Many = 64, Operations = 16 * Many;

    private static readonly Setting Near = new("three near sites", 3, 3, RoundTripMs: 2) { SyncTime = TimeSpan.FromMilliseconds(1) };

    private static readonly Cost OfCreate = new()
    {
        Kilobytes = 300,
        ServiceRequests = 3.05,
        TablePuts = 10.05,
        PathMatches = 8.05,
        Syncs = 0.4,
        Messages = 1.2,
        WorkItems = 38,
    };

    private static readonly Cost OfUpdate = new()
    {
        Kilobytes = 350,
        ServiceRequests = 4.05,
        TablePuts = 6.05,
        PathMatches = 8.05,
        Deltas = 7.5,
        Syncs = 0.1,
        Messages = 0.2,
        WorkItems = 34,
    };

    private static readonly Cost OfForwarded =
        new() { Kilobytes = 29, ServiceRequests = 1, PathMatches = 2, Messages = 0.2, WorkItems = 18 };

    public static readonly Row[] Rows =
    [
        new("create with &", Many, Create, OfCreate),
        new("create with &", 1, Create, OfCreate with { Kilobytes = 375, Syncs = 9.05, Messages = 22, WorkItems = 110 }),
        new("update with &~", Many, Update, OfUpdate),
        new("update with &~", 1, Update, OfUpdate with { Kilobytes = 350, Deltas = 9.05, Syncs = 1.3, Messages = 0.7, WorkItems = 42 }),
        new("request to another site", Many, Forwarded, OfForwarded),
    ];

    /// <param name="What">The operation.</param>
    /// <param name="Clients">How many send at once.</param>
    /// <param name="Request">The request with a number.</param>
    /// <param name="Bounds">What one may cost.</param>
    public sealed record Row(string What, int Clients, Func<int, byte[]> Request, Cost Bounds);

    /// <summary>Prints each count; false when one is beyond its bound.</summary>
    public static bool Judge(TextWriter output, params Row[] rows)
    {
        var holds = true;
        foreach (var row in rows)
        {
            var mesh = new SteppedMesh(Near);
            mesh.Load(Many, 1, Update);
            mesh.Load(row.Clients, Many / row.Clients, number => row.Request(number + Operations));
            var cost = mesh.Load(row.Clients, Operations / row.Clients, row.Request);
            output.WriteLine($"{(cost.IsWithin(row.Bounds) ? "ok" : "FAILED"),-6} {row.What}, {row.Clients} at once");
            output.WriteLine($"  counted {cost}\n  at most {row.Bounds}");
            holds &= cost.IsWithin(row.Bounds);
        }

        return holds;
    }

    public static byte[] Create(int number) => Write("POST /things", "Site1 & Site2 & Site3", $"n{number}", 0);

    private static byte[] Update(int number) =>
        Write($"PUT /keys/k{number % Many}", "Site1 &~ Site2 &~ Site3", $"k{number % Many}", number);

    private static byte[] Forwarded(int number) =>
        Message.Encode($"GET /plain/{number} HTTP/1.1", "", ("Host", World.Service), ("Scope", "Site2"));

    public static byte[] Write(string line, string scope, string name, int value, int padding = 220) => Message.Encode(
        $"{line} HTTP/1.1",
        $$"""{"name":"{{name}}","value":{{value}},"pad":"{{new string('x', padding)}}"}""",
        ("Host", World.Service), ("Content-Type", "application/json"), ("Scope", scope));
}

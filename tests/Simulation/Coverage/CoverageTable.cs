using System.Collections.Concurrent;
using System.Text;

namespace Cheops.Tests.Simulation.Coverage;

/// <summary>Counts in how many worlds each operator has met each fault. Any thread may add a world.</summary>
internal sealed class CoverageTable
{
    private readonly ConcurrentDictionary<Encounter, int> _worlds = [];

    /// <summary>The pairs that no world has met.</summary>
    public IEnumerable<Encounter> Empty =>
        from fault in Enum.GetValues<Fault>()
        from symbol in Enum.GetValues<Operator>()
        where !_worlds.ContainsKey(new(symbol, fault))
        select new Encounter(symbol, fault);

    /// <summary>The pairs of one world, in a few words.</summary>
    public static string Describe(IEnumerable<Encounter> world) => string.Join("; ", world
        .OrderBy(one => one.Fault).ThenBy(one => one.Operator)
        .GroupBy(one => one.Fault, (fault, met) => $"{NameOf(fault)} {string.Join(' ', met.Select(one => NameOf(one.Operator)))}"));

    public void Add(IEnumerable<Encounter> world)
    {
        foreach (var one in world) _worlds.AddOrUpdate(one, 1, static (_, count) => count + 1);
    }

    public string ToMarkdown()
    {
        var operators = Enum.GetValues<Operator>();
        var text = new StringBuilder();
        Row("fault", operators.Select(one => one == Operator.Fleet ? NameOf(one) : $"`{NameOf(one)}`"));
        text.Append("|---|").Append(string.Concat(operators.Select(_ => "--:|"))).Append('\n');
        foreach (var fault in Enum.GetValues<Fault>())
            Row(NameOf(fault), operators.Select(one => $"{_worlds.GetValueOrDefault(new(one, fault))}"));
        return text.ToString();

        void Row(string head, IEnumerable<string> cells) => text.Append("| ").AppendJoin(" | ", cells.Prepend(head)).Append(" |\n");
    }

    private static string NameOf(Operator symbol) => symbol switch
    {
        Operator.Ordered => "&",
        Operator.Strong => "&&",
        Operator.Mergeable => "&~",
        Operator.Divided => "%",
        _ => "fleet",
    };

    private static string NameOf(Fault fault) =>
        string.Concat($"{fault}".Select(letter => char.IsUpper(letter) ? $" {char.ToLowerInvariant(letter)}" : $"{letter}")).TrimStart();
}

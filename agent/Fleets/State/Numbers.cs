using System.Collections.Immutable;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Fleets.State;

/// <summary>Writes and reads lists of 8-byte numbers.</summary>
internal static class Numbers
{
    public static EntryWriter Write(EntryWriter writer, IReadOnlyCollection<long> numbers)
    {
        writer.Small(numbers.Count);
        foreach (var number in numbers) writer.Number(number);
        return writer;
    }

    public static ImmutableArray<long> Read(ref EntryReader reader, int countMax)
    {
        var numbers = new long[reader.Count(countMax)];
        for (var at = 0; at < numbers.Length; at++) numbers[at] = reader.Number();
        return [.. numbers];
    }
}

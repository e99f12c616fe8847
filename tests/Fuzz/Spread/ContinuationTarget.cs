using System.Buffers.Text;
using Cheops.Agent.Spread.Pages;

namespace Cheops.Tests.Fuzz.Spread;

/// <summary>Whatever a client gives back as a continuation is refused, or says what it says when it is written anew.</summary>
public sealed class ContinuationTarget : IFuzzTarget
{
    /// <inheritdoc/>
    public string Name => "continuation";

    /// <inheritdoc/>
    public string Purpose => "continuations of lists are read as they were written";

    /// <inheritdoc/>
    public IEnumerable<byte[]> Seeds =>
    [
        BytesOf([new ListPlace("Site1") { IsDone = true }, new ListPlace("Site2") { From = "abc", Skipped = 300, After = "n/x" }]),
        BytesOf([]),
    ];

    /// <inheritdoc/>
    public IReadOnlyList<byte[]> Words { get; } = [[1], [0], [0xff, 0xff, 0xff, 0xff, 0x0f], [0x80], [.. "\u0005Site1"u8]];

    /// <inheritdoc/>
    public int Run(byte[] input)
    {
        if (!Continuation.TryRead("cheops-" + Base64Url.EncodeToString(input), out var places))
            return input.Length == 0 ? 0 : 1 + Math.Min((int)input[0], 3);
        var word = Continuation.Write(places);
        FuzzException.Demand(word is not null, "what was read is too long to be written");
        FuzzException.Demand(
            Continuation.TryRead(word!, out var again) && again.SequenceEqual(places), "written anew it says something else");
        return 10 + Math.Min(places.Length, 20) + (places.Any(place => place.IsDone) ? 100 : 0)
            + (places.Any(place => place.Skipped > 127) ? 200 : 0);
    }

    private static byte[] BytesOf(ListPlace[] places) => Base64Url.DecodeFromChars(Continuation.Write(places).AsSpan("cheops-".Length));
}

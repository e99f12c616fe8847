namespace Cheops.Proto.Http;

/// <summary>The parts of a request's target in origin form.</summary>
public static class TargetParts
{
    /// <summary>The path: all before the query.</summary>
    public static ReadOnlySpan<byte> PathOf(ReadOnlySpan<byte> target) =>
        target.IndexOf((byte)'?') is >= 0 and var mark ? target[..mark] : target;

    /// <summary>The query, without its question mark; empty for none.</summary>
    public static ReadOnlySpan<byte> QueryOf(ReadOnlySpan<byte> target) =>
        target.IndexOf((byte)'?') is >= 0 and var mark ? target[(mark + 1)..] : default;
}

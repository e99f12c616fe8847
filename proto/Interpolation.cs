using System.Runtime.CompilerServices;

namespace Cheops.Proto;

/// <summary>The framework's builder of interpolated strings, behind methods that are never inlined.</summary>
/// <remarks>The framework has the copying of each part inlined wherever a string is made, and nearly all of these are messages.</remarks>
public ref struct Interpolation
{
    private DefaultInterpolatedStringHandler _handler;

    /// <summary>Begins a string.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public Interpolation(int literalLength, int formattedCount) => _handler = new(literalLength, formattedCount);

    /// <summary>Appends text.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public void Append(string? text) => _handler.AppendFormatted(text);

    /// <summary>Appends characters.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public void Append(scoped ReadOnlySpan<char> text) => _handler.AppendFormatted(text);

    /// <summary>Appends a value.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public void Append<T>(T value, string? format) => _handler.AppendFormatted(value, format);

    /// <summary>Appends a value, padded to a width.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public void Append<T>(T value, int alignment, string? format) => _handler.AppendFormatted(value, alignment, format);

    /// <summary>Ends the string.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public string Finish() => _handler.ToStringAndClear();
}

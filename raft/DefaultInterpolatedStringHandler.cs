using Cheops.Proto;

namespace System.Runtime.CompilerServices;

/// <summary>Builds the interpolated strings of raft and agent. Without this file they are the same, in a larger executable.</summary>
/// <remarks>The compiler takes the type of this name, and that of the assembly itself before the framework's.</remarks>
[InterpolatedStringHandler]
internal ref struct DefaultInterpolatedStringHandler
{
    private Interpolation _text;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public DefaultInterpolatedStringHandler(int literalLength, int formattedCount) => _text = new(literalLength, formattedCount);

    public void AppendLiteral(string value) => _text.Append(value);

    public void AppendFormatted(string? value) => _text.Append(value);

    public void AppendFormatted(scoped ReadOnlySpan<char> value) => _text.Append(value);

    public void AppendFormatted<T>(T value, string? format = null) => _text.Append(value, format);

    public void AppendFormatted<T>(T value, int alignment, string? format = null) => _text.Append(value, alignment, format);

    public string ToStringAndClear() => _text.Finish();
}

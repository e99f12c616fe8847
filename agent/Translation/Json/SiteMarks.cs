using System.Buffers;

namespace Cheops.Agent.Translation.Json;

/// <summary>
/// Removes the field by which a joined list names an element's site, so that it is not stored when a client writes the element back. A
/// member of the same name elsewhere is a user's. White space at the end keeps the body's length. For one body.
/// </summary>
public sealed class SiteMarks(FieldPath field) : IBodyFilter
{
    private readonly BodyEdit _edit = new(new BodyChanges([field]));
    private readonly ArrayBufferWriter<byte> _edited = new();
    private long _removed;

    /// <inheritdoc/>
    public void Feed(ReadOnlySpan<byte> input, IBufferWriter<byte> output)
    {
        _removed += input.Length;
        _edit.Feed(input, _edited);
        Flush(output);
    }

    /// <inheritdoc/>
    public void Complete(IBufferWriter<byte> output)
    {
        _edit.Complete(_edited);
        Flush(output);
        for (; _removed > 0; _removed--) output.Write(" "u8);
    }

    private void Flush(IBufferWriter<byte> output)
    {
        _removed -= _edited.WrittenCount;
        output.Write(_edited.WrittenSpan);
        _edited.ResetWrittenCount();
    }
}

using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Workflows;
using Cheops.Proto.Http;

namespace Cheops.Agent.Calls.Headers;

/// <summary>A head's fields as workflows look at them.</summary>
internal readonly ref struct HeadFields(MessageHead head) : IFieldSource
{
    private readonly MessageHead _head = head;

    /// <summary>Whether the head has one of these fields, in lower case.</summary>
    public bool HasAny(ImmutableArray<string> names)
    {
        foreach (var name in names)
        {
            if (!Find(name).IsEmpty) return true;
        }

        return false;
    }

    /// <inheritdoc/>
    public ReadOnlySpan<byte> Find(string name)
    {
        Span<byte> ascii = stackalloc byte[128];
        if (name.Length > ascii.Length) return default;
        Encoding.ASCII.GetBytes(name, ascii);
        if (!_head.TryGet(ascii[..name.Length], out var line)) return default;
        return line.Known is KnownField.Baggage or KnownField.TraceState ? _head.ListOf(line.Known) : _head.Value(line);
    }
}

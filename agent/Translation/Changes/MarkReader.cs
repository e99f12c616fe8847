using System.Collections.Immutable;
using Cheops.Agent.Applications;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Translation.Changes;

/// <summary>
/// Finds marks (<see cref="RequestMark"/>) in one streamed body, in JSON or the application's binary format, in constant memory.
/// </summary>
/// <remarks>Marks of the query and marks without a value are ignored.</remarks>
internal sealed class MarkReader(ApplicationRules rules, ImmutableArray<RequestMark> marks)
{
    private readonly ImmutableArray<FieldValue> _wanted =
        [.. from mark in marks where mark is { Field: not null, Value: not null } select new FieldValue(mark.Field!, mark.Value!)];

    private IValueSearch? _search;

    /// <summary>Whether a mark was found. In a list, any element counts.</summary>
    public bool HasAny { get; private set; }

    /// <summary>Takes the next piece of the body.</summary>
    public void Feed(ReadOnlySpan<byte> input)
    {
        if (HasAny || _wanted.IsEmpty || input.IsEmpty) return;
        _search ??= rules.BinaryFormat is { } format && format.MayStartWith(input[0])
            ? format.Search(_wanted)
            : new JsonValueSearch(_wanted);
        HasAny = _search.Feed(input);
    }
}

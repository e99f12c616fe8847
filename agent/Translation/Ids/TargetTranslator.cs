using System.Buffers;
using Cheops.Agent.Profiles;
using Cheops.Proto;

namespace Cheops.Agent.Translation.Ids;

/// <summary>
/// Translates ids in request targets and in headers that hold URLs (<c>Location</c>, <c>Content-Location</c>). All else stays byte for
/// byte. For one exchange at a time.
/// </summary>
/// <remarks>The service must have its real name (<see cref="ServiceProfile.Named"/>).</remarks>
public sealed class TargetTranslator(ServiceProfile service, Direction direction, IIdMap ids, MatchedPath? known = null)
{
    private readonly UrlTranslator _url = new(new IdTranslator(service, direction, ids, known));

    /// <summary>Translates a path with an optional query, or an absolute URL, into an empty buffer.</summary>
    /// <returns>Whether any id changed. The buffer stays empty otherwise.</returns>
    public bool TryTranslate(ReadOnlySpan<byte> target, ArrayBufferWriter<byte> output) =>
        target.Length <= Bounds.TargetSizeMax && ids.HasAnyFor(service, service.Name) && _url.TryTranslate(target, output);
}

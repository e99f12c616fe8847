using System.Buffers;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Calls.Bodies;

/// <summary>
/// Undoes in a client's body what joined lists and watches have put into a resource: a joint version becomes the site's own, and the site
/// mark is removed. The body keeps its length.
/// </summary>
internal static class OwnVersionsBody
{
    /// <summary>The edit for a body that goes to a site; null for a service whose lists have no versions.</summary>
    public static Func<BodySource, BodySource>? EditFor(string site, ServiceProfile profile) => profile.Lists.Events is not { } format
        ? null
        : body => new FilteredBody(WithoutMark(body, profile.SiteField), format.CreateVersionFilter(site));

    private static BodySource WithoutMark(BodySource body, FieldPath? mark) =>
        mark is null ? body : new FilteredBody(body, new SiteMarks(mark));

    private sealed class FilteredBody(BodySource body, IBodyFilter filter) : ChangedBody(body)
    {
        protected override void Feed(ReadOnlySpan<byte> piece, IBufferWriter<byte> output) => filter.Feed(piece, output);

        protected override void Complete(IBufferWriter<byte> output) => filter.Complete(output);
    }
}

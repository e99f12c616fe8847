using System.Collections.Immutable;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using Cheops.Agent.Applications;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;

namespace Cheops.Agent.Translation.Resources;

/// <summary>
/// The identity that distinguishes a resource from another with the same name: fields that the service sets at creation and never changes.
/// Where the profile names none, <see cref="FieldConventions.Identities"/> apply.
/// </summary>
/// <remarks>
/// Where creation times have whole seconds, a resource that replaces a replica within a second of its creation passes for it.
/// </remarks>
public static class ResourceIdentity
{
    /// <summary>The identity of a resource that has only its name.</summary>
    public const string ByName = "-";

    /// <summary>Ends the identity of a resource that its site had before a create adopted it.</summary>
    public const string Adopted = "\n!adopted";

    /// <summary>Ends the identity of a container that its site had before.</summary>
    public const string Unconfirmed = "\n!unconfirmed";

    /// <summary>Begins the identity of a resource that only the change which ties it may reach.</summary>
    public const string Provisional = "provisional:";

    private static readonly ConditionalWeakTable<ResourceProfile, Slots> Cache = [];

    /// <summary>
    /// Reads the identity from a representation of one resource. <paramref name="resource"/> is null for an unknown kind.
    /// </summary>
    /// <returns>Empty when the body does not show it; <see cref="ByName"/> when the resource has only its name.</returns>
    public static string Of(ResourceProfile? resource, ReadOnlySpan<byte> body)
    {
        if (resource is null || body.IsEmpty) return "";
        if (resource.Rules.BinaryFormatOf(body) is { } format)
            return resource.Sameness is [var only] && only == format.IdentityField ? format.ReadHead(body)?.Identity ?? "" : "";
        var slots = SlotsOf(resource);
        if (Read(slots, body) is not { } values) return "";
        if (resource.Sameness.IsEmpty) return Bounded(values[..slots.Times].FirstOrDefault(value => value is not null) ?? ByName);
        return values[..slots.Times].All(value => value is null) ? "" : Bounded(string.Join('\n', values[..slots.Times]));
    }

    /// <summary>The creation time that a representation states; null for none.</summary>
    public static DateTimeOffset? CreatedAt(ResourceProfile? resource, ReadOnlySpan<byte> body)
    {
        if (resource is null || body.IsEmpty) return null;
        if (resource.Rules.BinaryFormatOf(body) is { } format) return format.CreatedAt(body);
        var slots = SlotsOf(resource);
        return Read(slots, body) is { } values
            ? values[slots.Times..].Select(TimeOf).FirstOrDefault(time => time is not null)
            : null;
    }

    /// <summary>Whether two identities in clear are of the same resource; null when they have no values to compare.</summary>
    /// <remarks>A recorded identity may have digests, and needs <see cref="IdentityDigests.AreSame"/>.</remarks>
    public static bool? AreSame(string one, string other)
    {
        (one, other) = (WithoutAdoption(one), WithoutAdoption(other));
        if (one is "" or ByName || other is "" or ByName) return null;
        var pairs = one.Split('\n').Zip(other.Split('\n')).Where(pair => pair.First.Length > 0 && pair.Second.Length > 0).ToArray();
        return pairs.Length == 0
            ? null
            : pairs.All(pair => pair.First == pair.Second || AreSameTime(pair.First, pair.Second));
    }

    /// <summary>An identity without the mark <see cref="Adopted"/>.</summary>
    public static string WithoutAdoption(string identity) =>
        identity.EndsWith(Adopted, StringComparison.Ordinal) ? identity[..^Adopted.Length] : identity;

    /// <summary>An identity without the mark at its end.</summary>
    public static string WithoutMarks(string identity) =>
        identity.EndsWith(Unconfirmed, StringComparison.Ordinal) ? identity[..^Unconfirmed.Length] : WithoutAdoption(identity);

    /// <summary>An identity with the mark that ends a former one.</summary>
    public static string WithMarkOf(string former, string identity) => identity + former[WithoutMarks(former).Length..];

    /// <summary>Whether a value of an identity is a time.</summary>
    public static bool IsTime(string value) => TimeOf(value) is not null;

    // Services round a time when they store it, and may respond to the create before that. So two times are the same if they are
    // at most one unit of the coarser one apart.
    private static bool AreSameTime(string one, string other) =>
        (TimeOf(one) - TimeOf(other))?.Duration().Ticks <= Math.Max(UnitOf(one), UnitOf(other));

    private static long UnitOf(string time)
    {
        var unit = TimeSpan.TicksPerSecond;
        var fraction = time.IndexOf('.', StringComparison.Ordinal) is > 0 and var dot ? time[(dot + 1)..] : "";

        // Zeros at the end may only fill a format.
        foreach (var _ in string.Concat(fraction.TakeWhile(char.IsAsciiDigit)).TrimEnd('0')) unit = Math.Max(1, unit / 10);
        return unit;
    }

    /// <summary>
    /// The value of a <see cref="ResourceProfile.Sameness"/> field in an identity; empty when it is absent, a digest or truncated.
    /// </summary>
    public static string ValueOf(ResourceProfile resource, FieldPath field, string identity)
    {
        // The last value may have line breaks, as a private key has.
        var values = identity.Length == Bounds.IdentitySizeMax / 3 ? [] : WithoutAdoption(identity).Split('\n', resource.Sameness.Length);
        var at = resource.Sameness.IndexOf(field);
        return at >= 0 && at < values.Length && !IdentityDigests.AreIn(values[at]) ? values[at] : "";
    }

    // A long identity is truncated. Two that differ only after the cut are not distinguished.
    private static string Bounded(string text) =>
        Encoding.UTF8.GetByteCount(text) <= Bounds.IdentitySizeMax ? text : text[..(Bounds.IdentitySizeMax / 3)];

    private static DateTimeOffset? TimeOf(string? text) =>
        text?.Length >= 10 && text[4] == '-'
        && DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time) ? time : null;

    private static ImmutableArray<string?>? Read(Slots slots, ReadOnlySpan<byte> body)
    {
        var reader = new ElementReader(slots.Count, slots.Root);
        reader.Feed(body);
        return reader.IsWhole ? reader.Values : null;
    }

    private static Slots SlotsOf(ResourceProfile resource) => Cache.GetValue(resource, static resource => new Slots(resource));

    // The identity's values come first. The creation times follow from the index Times on.
    private sealed class Slots
    {
        public Slots(ResourceProfile resource)
        {
            var wrapper = BodyFields.WrapperOf(resource);
            var own = resource.Sameness.IsEmpty ? resource.Rules.Fields.Identities : resource.Sameness;
            var times = resource.CreatedAt is { } at ? [at] : resource.Rules.Fields.CreationTimes;
            (Times, Count) = (own.Length, own.Length + times.Length);
            foreach (var (path, slot) in own.Concat(times).Select((field, slot) => (field.Segments, slot)))
            {
                Add(path, slot);
                if (wrapper is not null && path[0] != wrapper) Add([wrapper, .. path], slot);
            }
        }

        public FieldNode<ValueSlot> Root { get; } = new();

        public int Times { get; }

        public int Count { get; }

        // One field may be both identity and creation time.
        private void Add(ImmutableArray<string> path, int slot)
        {
            var data = Root.Reach(path).Data;
            if (data.Slot < 0) data.Slot = slot;
            else data.Also = slot;
        }
    }
}

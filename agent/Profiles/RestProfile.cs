using System.Collections.Immutable;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Profiles;

/// <summary>How a resource tells that its service has finished what it had only accepted.</summary>
/// <param name="Status">The field that says how it is.</param>
/// <param name="Values">What that says when nothing is under way.</param>
/// <param name="Failed">What it says when the service has failed in it.</param>
/// <param name="Begun">What it says until the service has done something with it: a failure after what it had accepted.</param>
/// <param name="Task">The field that says what is under way, and nothing at rest; null for none.</param>
/// <param name="Reason">The field that tells a person why it failed; null for none.</param>
public sealed record RestProfile(
    FieldPath Status, ImmutableArray<string> Values, ImmutableArray<string> Failed, ImmutableArray<string> Begun, FieldPath? Task,
    FieldPath? Reason)
{
    /// <summary>What the status is shown to say while another site has yet to execute a change; empty to leave it as it is.</summary>
    public string Busy { get; init; } = "";

    /// <summary>The fields of requests whose value the resource shows once the service has succeeded.</summary>
    public ImmutableArray<ShownField> Shows { get; init; } = [];

    /// <summary>Reads the member <c>rest</c>; null when there is none, or a mistake in it.</summary>
    internal static RestProfile? Read(ProfileObject document)
    {
        if (document.Object("rest") is not { } rest) return null;
        var (status, task, reason) = (ReadField("status", required: true), ReadField("task"), ReadField("reason"));
        var (values, failed, begun) = (rest.Texts("values"), rest.Texts("failed"), rest.Texts("begun"));
        if (values.IsEmpty) rest.Mistake(rest.PathOf("values"), "it names no value of the status at which nothing is under way");
        var busy = rest.Text("busy") ?? "";
        var shows = rest.Each("shows", ShownField.Parse, "a field of a request with that of the resource, such as resize.size=disk.size");
        rest.Done();
        return status is null || values.IsEmpty ? null : new(status, values, failed, begun, task, reason) { Busy = busy, Shows = shows };

        FieldPath? ReadField(string member, bool required = false)
        {
            if (rest.Text(member, required) is not { Length: > 0 } text) return null;
            var field = FieldPath.Parse(text);
            if (field is null || field.Segments.Contains(FieldPath.Each))
                rest.Mistake(rest.PathOf(member), $"'{text}' is not a field of one resource, such as server.status");
            return field;
        }
    }
}

/// <summary>A field of a request, and the field of the resource that shows its value.</summary>
/// <param name="Sent">The request's field.</param>
/// <param name="Shown">The resource's field.</param>
public sealed record ShownField(FieldPath Sent, FieldPath Shown)
{
    /// <summary>Reads <c>SENT=SHOWN</c>; null for anything else.</summary>
    internal static ShownField? Parse(string text) =>
        text.Split('=') is [var one, var other] && !text.Contains("[]", StringComparison.Ordinal)
        && FieldPath.Parse(one) is { } sent && FieldPath.Parse(other) is { } shown
            ? new(sent, shown)
            : null;
}

using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Translation.Json;
using Cheops.Proto.Http;

namespace Cheops.Agent.Profiles;

/// <summary>
/// A client that brings a resource to what a manifest says reads it first, and changes only in what it differs. At several sites that is
/// not enough: it is shown hardly more than which resource it is, so that its change says all.
/// </summary>
/// <param name="Field">The field by which such a client is known.</param>
/// <param name="Value">The value of that field.</param>
/// <param name="Keeps">What the client is shown.</param>
public sealed record ApplyProfile(string Field, string Value, ImmutableArray<FieldPath> Keeps)
{
    /// <summary>Whether a request is by such a client: its reads and its changes have the field.</summary>
    internal bool IsBy(RequestHead head) => head.TryGet(Encoding.ASCII.GetBytes(Field.ToLowerInvariant()), out var line)
        && (Ascii.Equals(head.Value(line), Value) || Previews.Contains(Encoding.ASCII.GetString(head.Value(line))));

    /// <summary>The values of the field by which a client says that it shows what applying would change.</summary>
    public ImmutableArray<string> Previews { get; init; } = [];

    /// <summary>The values of the field by which a client says that it only shows what it reads, and creates nothing.</summary>
    public ImmutableArray<string> Shows { get; init; } = [];

    /// <summary>Whether a request has one of <see cref="Shows"/>.</summary>
    internal bool OnlyShows(RequestHead head) => head.TryGet(Encoding.ASCII.GetBytes(Field.ToLowerInvariant()), out var line)
        && Shows.Contains(Encoding.ASCII.GetString(head.Value(line)));

    /// <summary>Whether a request lacks the field, so that nothing tells what its client reads for.</summary>
    internal bool MayCompare(RequestHead head) => !head.TryGet(Encoding.ASCII.GetBytes(Field.ToLowerInvariant()), out _);

    /// <summary>Reads the member <c>apply</c>; null when there is none, or a mistake in it.</summary>
    internal static ApplyProfile? Read(ProfileObject document)
    {
        if (document.Object("apply") is not { } apply) return null;
        var text = apply.Text("read", required: true) ?? "";
        var colon = text.IndexOf(": ", StringComparison.Ordinal);
        var isField = colon > 0 && colon + 2 < text.Length && text[..colon].All(static c => char.IsAsciiLetterOrDigit(c) || c == '-')
            && text.All(static c => c is >= ' ' and <= '~');
        if (text.Length > 0 && !isField)
            apply.Mistake(apply.PathOf("read"), $"'{text}' is not a header with a value, such as Kubectl-Command: kubectl apply");
        var keeps = apply.Has("keeps") ? apply.Each("keeps", FieldPath.Parse, ResourceReader.AField) : [];
        var (shows, previews) = (apply.Texts("shows"), apply.Texts("previews"));
        apply.Done();
        return isField ? new ApplyProfile(text[..colon], text[(colon + 2)..], keeps) { Shows = shows, Previews = previews } : null;
    }
}

using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Translation.Documents;

namespace Cheops.Agent.Replication.Status;

/// <summary>Makes the API's record of a conflict. Every word here is public, and scripts read it.</summary>
internal static class ConflictInfos
{
    /// <summary>Most characters of a value that is shown of a tool's own record. Its labels are shorter, and its content is not.</summary>
    private const int RecordValueLengthMax = 65;

    public static ConflictInfo Of(Conflict conflict)
    {
        var note = conflict.Note;
        var isPart = FieldPointer.IsPart(note.Lost.Path);
        return new()
        {
            Id = conflict.Id,
            Service = conflict.Key.Service,
            Path = conflict.Key.DisplayPath(),
            Kind = note.Kind switch { ConflictKind.Field => "field", ConflictKind.Document => "document", _ => "action" },
            Field = conflict.FieldName,
            Reason = conflict.Reason,
            Lost = SideOf(Shown(note.Lost.Content), note.Author, isPart),
            Kept = note.KeptBy is { } winner ? SideOf(Shown(note.Kept), winner, isPart) : null,
        };

        // The content of a tool's own record tells people nothing.
        string? Shown(string? content) => conflict.Advice is not null && content?.Length > RecordValueLengthMax ? "" : content;
    }

    private static ConflictSideInfo SideOf(string? content, Author author, bool isPart) => new()
    {
        Value = content is null ? "(removed)" : Omitted.IfEmpty(ForPeople(content, isPart)),
        User = author.User,
        Site = author.Site,
        At = DateTimeOffset.FromUnixTimeMilliseconds(author.AtUnixMs),
    };

    public static string ForPeople(string content, bool isPart)
    {
        if (Field.Parse(content) is not { } value) return content;

        var text = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(text, new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }))
            (isPart ? PartFields.ElementIn(value)! : value).WriteTo(json);
        return Encoding.UTF8.GetString(text.WrittenSpan);
    }
}

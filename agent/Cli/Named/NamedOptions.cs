using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using Cheops.Agent.Cli.Core;

namespace Cheops.Agent.Cli.Named;

/// <summary>What <c>cheops contexts</c> and <c>cheops regions</c> have in common.</summary>
internal static class NamedOptions
{
    public static readonly Option Remove = new("--remove", "", "remove the entries that this command has created: all, or the named ones");

    public static readonly Option DryRun = new("--dry-run", "", "show the changes, and do not write the file");

    /// <summary>Changes a client's file, and says what was done.</summary>
    /// <param name="invocation">The command.</param>
    /// <param name="file">The file.</param>
    /// <param name="heading">What the names are.</param>
    /// <param name="change">Makes the new text, and tells the changes in it.</param>
    public static async Task<int> ChangeAsync(
        Invocation invocation, ClientFile file, string heading, Func<YamlText, (string Text, ImmutableArray<NamedChange> Changes)> change)
    {
        ImmutableArray<NamedChange> changes = [];
        if (invocation.Has(DryRun))
        {
            try
            {
                changes = change(file.Yaml).Changes;
            }
            catch (FormatException e)
            {
                return invocation.Fail(ExitCode.Failed, $"{file.Path}: {e.Message}");
            }
        }
        else
        {
            await file.ChangeAsync(yaml =>
            {
                (var text, changes) = change(yaml);
                return text;
            });
        }

        if (invocation.WantsJson)
        {
            invocation.Out.WriteLine(Json(file, changes, isDone: !invocation.Has(DryRun)));
            return ExitCode.Ok;
        }

        if (changes.IsEmpty) invocation.Out.WriteLine($"{file.Path} has no entries that this command created");
        else
            invocation.Out.Write(TextTable.Format([heading, "SCOPE", invocation.Has(DryRun) ? "WOULD BE" : "NOW"],
                [.. changes.Select(one => new[] { one.Name, one.Scope, one.Done })]));
        return ExitCode.Ok;
    }

    private static string Json(ClientFile file, ImmutableArray<NamedChange> changes, bool isDone)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer))
        {
            json.WriteStartObject();
            json.WriteString("file", file.Path);
            json.WriteBoolean("done", isDone);
            json.WriteStartArray("changes");
            foreach (var one in changes)
            {
                json.WriteStartObject();
                json.WriteString("name", one.Name);
                json.WriteString("scope", one.Scope);
                json.WriteString("now", one.Done);
                json.WriteEndObject();
            }

            json.WriteEndArray();
            json.WriteEndObject();
        }

        return Encoding.UTF8.GetString(buffer.WrittenSpan);
    }
}

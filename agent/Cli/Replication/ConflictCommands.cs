using System.Globalization;
using System.Text;
using System.Text.Json;
using Cheops.Agent.Api;
using Cheops.Agent.Cli.Core;
using Cheops.Proto;
using static Cheops.Agent.Cli.Core.ApiJson;
using static Cheops.Agent.Cli.Replication.ReplicationRequests;

namespace Cheops.Agent.Cli.Replication;

/// <summary><c>cheops conflicts</c>, and its <c>restore</c> and <c>dismiss</c>.</summary>
internal static class ConflictCommands
{
    private const string Conflicts = ReplicationPaths.Conflicts;
    private const int ValueLengthMax = 60;

    private static readonly Option Limit = new("--limit", "N", "at most so many (default: 1000)") { IsNumber = true };

    private static readonly Option All = new("--all", "", "every conflict that this site knows");

    private static readonly Positional Id =
        new("ID", "the conflict's id, as 'cheops conflicts' lists it, or its beginning") { IsOptional = true };

    /// <summary><c>cheops conflicts</c>.</summary>
    public static readonly Command List = new()
    {
        Name = "conflicts",
        Summary = "list the changes that have lost against others in a merge (&~)",
        Details = """
            A conflict stays, at all sites of its replicant, until 'cheops conflicts restore' or 'dismiss'.
            The list cuts long values; with an ID they are whole. Only root and CHEOPS_API_GROUP see values.
            """,
        Positionals = [Id],
        Options = [Limit, CommonOptions.Output, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops conflicts", "cheops conflicts 5c1e0a7b93d2", "cheops conflicts -o json | jq '.conflicts[].path'"],
        Run = static invocation => invocation.Positionals is [var id]
            ? ShowAsync(invocation, $"{Conflicts}/{Uri.EscapeDataString(id)}", static conflict => Describe(conflict, int.MaxValue))
            : ShowAsync(invocation, invocation.Value(Limit) is { } limit ? $"{Conflicts}?limit={limit}" : Conflicts, DescribeAll, Draw),
    };

    /// <summary><c>cheops conflicts restore</c>.</summary>
    public static readonly Command Restore = Ending(
        "restore",
        "restored",
        "bring back what has lost in a conflict, at all sites",
        "It is an ordinary change or create, made with this site's own credential. It replaces what was kept.");

    /// <summary><c>cheops conflicts dismiss</c>.</summary>
    public static readonly Command Dismiss = Ending(
        "dismiss",
        "dismissed",
        "drop what has lost in a conflict, at all sites",
        "The resource stays as it is. The lost value cannot be restored afterwards.");

    private static Command Ending(string verb, string done, string summary, string details) => new()
    {
        Name = $"conflicts {verb}",
        Summary = summary,
        Details = details,
        Positionals = [Id],
        Options = [All, CommonOptions.Output, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = [$"cheops conflicts {verb} 5c1e0a7b93d2", $"cheops conflicts {verb} --all"],
        Run = invocation => EndAsync(invocation, verb, done),
    };

    private static async Task<int> EndAsync(Invocation invocation, string verb, string done)
    {
        // An empty id, as from an unset variable, would give the path that means all.
        var target = (invocation.Positionals, invocation.Has(All)) switch
        {
            ([{ Length: > 0 } id], false) => $"{Conflicts}/{Uri.EscapeDataString(id)}/{verb}",
            ([], true) => $"{Conflicts}/{verb}",
            _ => null,
        };
        if (target is null) return invocation.Fail(ExitCode.Mistake, "give either a conflict's ID or --all");
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        var reply = await client.PostAsync(target, Bounds.OperationWaitMaxMs + Bounds.ApiTimeMaxMs);
        if (reply.Status != 200) return Fail(invocation, reply);

        var exitCode = ExitCode.Ok;
        var told = Format(reply.Body, root =>
        {
            var text = new StringBuilder();
            foreach (var id in root.GetProperty("ended").EnumerateArray()) text.Append(id.GetString()).Append(" is " + done + "\n");
            foreach (var failed in root.GetProperty("failed").EnumerateArray())
                exitCode = invocation.Fail(ExitCode.Failed, $"{Text(failed, "id")} is not {done}: {Text(failed, "reason")}");
            return text.Length == 0 && exitCode == ExitCode.Ok ? "no conflicts\n" : text.ToString();
        });
        await invocation.Out.WriteAsync(invocation.WantsJson ? reply.Body : told);
        return exitCode;
    }

    private static string DescribeAll(JsonElement root)
    {
        var conflicts = new List<string>();
        foreach (var conflict in root.GetProperty("conflicts").EnumerateArray()) conflicts.Add(Describe(conflict, ValueLengthMax));
        return (conflicts.Count == 0 ? "no conflicts\n" : string.Join('\n', conflicts)) + More(root, "there are more conflicts than these");
    }

    // The agent lists the oldest first.
    private static void Draw(Screen screen, JsonElement root)
    {
        var table = new TerminalTable("CONFLICT", "AGE", "SERVICE", "PATH", "FIELD") { CutColumn = 3, KeepsOrder = true };
        var first = "";
        foreach (var conflict in root.GetProperty("conflicts").EnumerateArray())
        {
            var (id, age) = (Text(conflict, "id"), screen.AgeOf(conflict.GetProperty("lost"), "at"));
            var row = table.Add(id, age, Text(conflict, "service"), screen.Path(Text(conflict, "path")), SubjectOf(conflict));
            foreach (var side in (string[])["lost", "kept"])
            {
                if (!conflict.TryGetProperty(side, out var change)) continue;
                var cells = Row(side, change, screen.IsWide ? int.MaxValue : ValueLengthMax);
                var user = cells[3] == "-" ? "" : $" by {cells[3]}";
                row.Note($"{side}: {cells[4]} (at {cells[2]}{user})", side == "lost" ? Style.Warning : Style.Plain);
            }

            if (Text(conflict, "reason") is not ("" or "-") and var reason) row.Note(reason);
            if (first.Length == 0) first = id;
        }

        screen.Add(table, $"No conflicts at {Text(root, "site")}.");
        screen.AddIfCut(root, "conflicts");
        if (first.Length == 0) return;
        screen.Text.Line();
        screen.Advise("To bring back what was lost:", screen.Command("conflicts restore", first));
        screen.Advise("To drop it:", screen.Command("conflicts dismiss", first));
    }

    private static string SubjectOf(JsonElement conflict) =>
        Text(conflict, "field") is { Length: > 0 } field ? field : $"({Text(conflict, "kind")})";

    // Paths, fields and values are each too long for a table of one line a conflict.
    private static string Describe(JsonElement conflict, int valueLengthMax)
    {
        var lost = Row("  lost", conflict.GetProperty("lost"), valueLengthMax);
        return $"{Text(conflict, "id")}  {Text(conflict, "service")}  {Text(conflict, "path")}  {SubjectOf(conflict)}\n"
            + TextTable.Format(lost, conflict.TryGetProperty("kept", out var kept) ? [Row("  kept", kept, valueLengthMax)] : [])
            + (Text(conflict, "reason") is not ("" or "-") and var reason ? $"  {reason}\n" : "");
    }

    private static string[] Row(string label, JsonElement side, int valueLengthMax)
    {
        var value = Text(side, "value");
        if (value == Confidential.Hidden) value = $"({value})";
        else if (value.Length > valueLengthMax)
            value = value[..(valueLengthMax - (char.IsLowSurrogate(value[valueLengthMax]) ? 1 : 0))] + "…";
        var at = side.GetProperty("at").GetDateTimeOffset().ToString("u", CultureInfo.InvariantCulture);
        return [label, at, Text(side, "site"), Text(side, "user") is { Length: > 0 } user ? user : "-", value];
    }
}

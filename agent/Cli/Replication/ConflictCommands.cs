using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Proto;
using static Cheops.Agent.Cli.Core.ApiText;
using static Cheops.Agent.Cli.Replication.ReplicationRequests;

namespace Cheops.Agent.Cli.Replication;

/// <summary><c>cheops conflicts</c>, and its <c>restore</c> and <c>dismiss</c>.</summary>
internal static class ConflictCommands
{
    private const string Conflicts = ReplicationPaths.Conflicts;
    private const int ValueLengthMax = 60;

    private static readonly Option Limit = new("--limit", "N", "list at most N (default: 1000)") { IsNumber = true };

    private static readonly Option All = new("--all", "", "every conflict that this site knows");

    private static readonly Option Yes = new("--yes", "", "restore without the question at a terminal") { Short = "-y" };

    private static readonly Positional Id =
        new("ID", "the conflict's id, as 'cheops conflicts' lists it; may be abbreviated") { IsOptional = true };

    /// <summary><c>cheops conflicts</c>.</summary>
    public static readonly Command List = new()
    {
        Name = "conflicts",
        Summary = "list the changes that have lost against others in a merge (&~)",
        Details = """
            All sites of a replicant have the same conflicts. A conflict never expires: run
            'cheops conflicts restore' or 'cheops conflicts dismiss'.

            FIELD says what has lost:
              a field's name  A value of that field.
              (document)      The whole resource, such as one that was changed while another site deleted it.
              (action)        A request that a site refused, or may not have executed.

            The list cuts long values. Give an ID to see them whole. Only root, the agent's user and
            CHEOPS_API_GROUP see values.
            """,
        Positionals = [Id],
        Options = [Limit, CommonOptions.Output, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops conflicts", "cheops conflicts 5c1e0a7b93d2", "cheops conflicts -o json | jq '.conflicts[].path'"],
        Run = static invocation => invocation.Positionals is [var id]
            ? ShowAsync<ConflictInfo>(invocation, $"{Conflicts}/{Uri.EscapeDataString(id)}", static one => Describe(one, int.MaxValue))
            : ShowAsync<ConflictsResponse>(
                invocation, invocation.Value(Limit) is { } limit ? $"{Conflicts}?limit={limit}" : Conflicts, DescribeAll, Draw),
    };

    /// <summary><c>cheops conflicts restore</c>.</summary>
    public static readonly Command Restore = Ending(
        "restore",
        "restored",
        "restore the change that has lost in a conflict, at all sites",
        """
        The restore is an ordinary change, and replaces the value that was kept. Each site uses its own
        credential, so a service that requires one needs CHEOPS_SERVICE_CREDENTIAL.
          a field     The value is set again.
          (document)  The resource is created again, or replaced. Data that no read returns, such as a
                      password, is not restored.
          (action)    The request is sent again, at all sites. It is usually better to fix the state
                      yourself, and dismiss the conflict.

        At a terminal, the command first shows what it will remove and set, and asks.

        Do not restore the Secret of a Helm release. Run 'helm rollback' or an upgrade with the release's
        scope, and then dismiss the conflict.

        --all leaves a field that has two losing values. The exit code is 1 if a conflict could not be
        restored, or the answer is no.
        """,
        Yes);

    /// <summary><c>cheops conflicts dismiss</c>.</summary>
    public static readonly Command Dismiss = Ending(
        "dismiss",
        "dismissed",
        "discard the change that has lost in a conflict, at all sites",
        "The resource stays as it is. The lost value cannot be restored afterwards.");

    private static Command Ending(string verb, string done, string summary, string details, params Option[] more) => new()
    {
        Name = $"conflicts {verb}",
        Summary = summary,
        Details = details,
        Positionals = [Id],
        Options = [All, .. more, CommonOptions.Output, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = [$"cheops conflicts {verb} 5c1e0a7b93d2", $"cheops conflicts {verb} --all"],
        Run = invocation => EndAsync(invocation, verb, done),
    };

    private static async Task<int> EndAsync(Invocation invocation, string verb, string done)
    {
        // An empty id, as from an unset variable, would give the path that means all.
        var chosen = (invocation.Positionals, invocation.Has(All)) switch
        {
            ([{ Length: > 0 } id], false) => $"{Conflicts}/{Uri.EscapeDataString(id)}",
            ([], true) => Conflicts,
            _ => null,
        };
        if (chosen is null) return invocation.Fail(ExitCode.Mistake, "give either a conflict's ID or --all");
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        if (invocation.Command.Options.Contains(Yes) && !invocation.Has(Yes) && Question.At(invocation.Context) is { } question
            && await ConfirmAsync(invocation, question, client, chosen) is not ExitCode.Ok and var refusal)
        {
            return refusal;
        }

        var reply = await client.PostAsync($"{chosen}/{verb}", Bounds.OperationWaitMaxMs + Bounds.ApiTimeMaxMs);
        if (reply.Status != 200) return Fail(invocation, reply);

        var (result, exitCode) = (reply.Read<ConflictsEndedResponse>(), ExitCode.Ok);
        foreach (var failed in result.Failed)
            exitCode = invocation.Fail(ExitCode.Failed, $"{Text(failed.Id)} is not {done}: {Text(failed.Reason)}");
        var text = result.Ended.Length == 0 && exitCode == ExitCode.Ok
            ? "no conflicts\n"
            : string.Concat(result.Ended.Select(id => $"{id} is {done}\n"));
        await invocation.Out.WriteAsync(invocation.WantsJson ? reply.Body : text);
        return exitCode;
    }

    // Clients write while the question is open, so a yes holds only for what was shown.
    private static async Task<int> ConfirmAsync(Invocation invocation, Question question, ApiClient client, string chosen)
    {
        for (string? agreed = null; ;)
        {
            var reply = await client.GetAsync($"{chosen}/preview", Bounds.OperationWaitMaxMs + Bounds.ApiTimeMaxMs);
            var previews = reply.Status == 200 ? reply.Read<RestorePreviewResponse>().Conflicts : null;
            if (previews is []) return ExitCode.Ok;

            // An agent of an earlier release has no preview. The conflict itself tells that from a wrong id.
            if (previews is null && await client.GetAsync(chosen) is { Status: not 200 } unknown) return Fail(invocation, unknown);

            var text = previews is null
                ? "The agent does not say what the restore will remove.\n"
                : string.Concat(previews.Select(Describe));
            if (text == agreed) return ExitCode.Ok;
            var news = agreed is null ? "" : "The result has changed meanwhile. To restore whatever it is, use --yes.\n";
            if (!await question.AskAsync($"{news}{text}Restore at all sites?"))
                return invocation.Fail(ExitCode.Failed, "nothing is restored");
            agreed = text;
        }
    }

    private static string Describe(RestorePreviewInfo preview) =>
        $"{Text(preview.Id)}  {Text(preview.Service)}  {Text(preview.Path)}\n"
        + string.Concat(preview.Removes.Select(static one => $"  removes {Text(one)}\n"))
        + string.Concat(preview.Sets.Select(static one => $"  sets {Text(one)}\n"))
        + (preview.Note is { } note ? $"  {Text(note)}\n" : preview.Removes is [] ? "  removes nothing\n" : "");

    private static string DescribeAll(ConflictsResponse list) =>
        (list.Conflicts.Any() ? string.Join('\n', list.Conflicts.Select(static one => Describe(one, ValueLengthMax))) : "no conflicts\n")
        + More(list.More, "there are more conflicts than these");

    // The agent lists the oldest first.
    private static void Draw(Screen screen, ConflictsResponse list)
    {
        var table = new TerminalTable("CONFLICT", "AGE", "SERVICE", "PATH", "FIELD") { CutColumn = 3, KeepsOrder = true };
        foreach (var conflict in list.Conflicts)
        {
            var age = screen.AgeOf(conflict.Lost.At);
            var row = table.Add(conflict.Id, age, conflict.Service, screen.Path(Text(conflict.Path)), SubjectOf(conflict));
            row.Note($"lost: {NoteOf(screen, conflict.Lost)}", Style.Warning);
            if (conflict.Kept is { } kept) row.Note($"kept: {NoteOf(screen, kept)}");
            if (conflict.Reason.Length > 0) row.Note(conflict.Reason);
        }

        screen.Add(table, $"No conflicts at {Text(list.Site)}.");
        screen.AddIfCut(list.More, "conflicts");
        if (list.Conflicts.FirstOrDefault() is not { } first) return;
        screen.Text.Line();
        screen.Advise("To restore the lost change:", screen.Command("conflicts restore", Text(first.Id)));
        screen.Advise("To discard it:", screen.Command("conflicts dismiss", Text(first.Id)));
    }

    private static string NoteOf(Screen screen, ConflictSideInfo side) =>
        $"{ValueOf(side, screen.IsWide ? int.MaxValue : ValueLengthMax)} "
        + $"(at {side.Site}{(side.User.Length > 0 ? $" by {side.User}" : "")})";

    private static string SubjectOf(ConflictInfo conflict) => Text(conflict.Field.Length > 0 ? conflict.Field : $"({conflict.Kind})");

    // Paths, fields and values are each too long for a table of one line a conflict.
    private static string Describe(ConflictInfo conflict, int valueLengthMax)
    {
        var lost = Row("  lost", conflict.Lost, valueLengthMax);
        return $"{Text(conflict.Id)}  {Text(conflict.Service)}  {Text(conflict.Path)}  {SubjectOf(conflict)}\n"
            + TextTable.Format(lost, conflict.Kept is { } kept ? [Row("  kept", kept, valueLengthMax)] : [])
            + (conflict.Reason.Length > 0 ? $"  {Text(conflict.Reason)}\n" : "");
    }

    private static string[] Row(string label, ConflictSideInfo side, int valueLengthMax) =>
        [label, Time(side.At), Text(side.Site), side.User.Length > 0 ? Text(side.User) : "-", ValueOf(side, valueLengthMax)];

    private static string ValueOf(ConflictSideInfo side, int lengthMax)
    {
        var value = Text(side.Value);
        if (value == Confidential.Hidden) return $"({value})";
        return value.Length <= lengthMax ? value : value[..(lengthMax - (char.IsLowSurrogate(value[lengthMax]) ? 1 : 0))] + "…";
    }
}

using System.Text.Json;
using Cheops.Agent.Cli.Core;
using static Cheops.Agent.Cli.Core.ApiJson;

namespace Cheops.Agent.Cli.Replication;

/// <summary>Operations for a person, the oldest first.</summary>
internal static class OperationsScreen
{
    private const int SitesNamedMax = 2;

    public static void List(Screen screen, JsonElement root, bool withFinished)
    {
        screen.Add(Table(screen, root, ""), $"No {(withFinished ? "" : "unfinished ")}operations at {Text(root, "site")}.");
        screen.AddIfCut(root, "operations");
        Advise(screen, root);
    }

    /// <summary>The member <c>operations</c> of a response.</summary>
    public static TerminalTable Table(Screen screen, JsonElement root, string indent)
    {
        var table = new TerminalTable(screen.Columns(6, "OPERATION", "STATE", "AT", "DONE", "AGE", "REQUEST", "SERVICE", "DECIDED"))
        {
            CutColumn = 5,
            Indent = indent,
            KeepsOrder = true,
        };
        var reasons = new HashSet<string>();
        foreach (var one in Sorted(screen, root))
        {
            var json = one.Json;
            var row = table.Add(screen.Columns<Styled>(
                6,
                screen.Id(Text(json, "id")),
                one.State,
                one.Sites.Count > SitesNamedMax && !screen.IsWide ? $"{one.Sites.Count} sites" : string.Join(",", one.Sites),
                one.Done,
                screen.AgeOf(json, "at"),
                screen.IsWide ? Text(json, "request") : Text(json, "request").Split('?')[0],
                Text(json, "service"),
                $"{Text(json, "decision")} ({Text(json, "decider")})"));
            if (Has(json, "problem")) row.Note(Text(json, "problem"), Style.Warning);
            foreach (var site in json.GetProperty("sites").EnumerateObject())
            {
                // Many operations wait for one reason, which is shown at the oldest.
                var (step, reason) = (Text(site.Value, "step"), OperationsCommand.ReasonOf(site.Value));
                if (reason.Length == 0) continue;
                if (one.IsStuck && step is "failed" or "in-doubt") row.Note($"{site.Name}: {reason}", Style.Error);
                else if (step == "pending" && reasons.Add($"{site.Name} {reason}")) row.Note($"{site.Name}: {reason}", Style.Warning);
            }
        }

        return table;
    }

    /// <summary>Adds the commands that resolve the oldest operation that has failed or is in doubt, if there is one.</summary>
    public static void Advise(Screen screen, JsonElement root)
    {
        if (Sorted(screen, root).Find(static one => one.IsStuck) is not { } stuck) return;
        var (id, site) = (screen.Id(Text(stuck.Json, "id")), stuck.Sites[0]);
        var choices = new TerminalTable { KeepsOrder = true, Indent = "  " };
        Add("execute it again", "retry");
        Add("leave it out", "skip");
        Add("it was executed", "done");
        screen.Text.Line().Line($"Look at the service at {site}, then resolve {id}:").Append(choices.Render());

        void Add(string what, string verb) =>
            choices.Add($"{what}:", new(screen.Command($"operations {verb}", id, "--site", site), Style.Strong));
    }

    private static List<Listed> Sorted(Screen screen, JsonElement root)
    {
        var all = new List<Listed>();
        foreach (var one in root.GetProperty("operations").EnumerateArray())
        {
            screen.Expect(Text(one, "id"));
            all.Add(new(one, all.Count));
        }

        all.Sort(static (one, other) => one.At == other.At ? one.Number - other.Number : one.At.CompareTo(other.At));
        return all;
    }

    private sealed class Listed
    {
        public Listed(JsonElement json, int number)
        {
            (Json, Number, At) = (json, number, json.GetProperty("at").GetDateTimeOffset());
            var (isFinished, decision) = (json.GetProperty("finished").GetBoolean(), Text(json, "decision"));

            if (Text(json, "kind") == "move") (State, Sites) = (new("moving", Style.Warning), With("joining", "leaving"));
            else if (With("failed") is [_, ..] failed) (State, Sites) = (new("failed", Style.Error), failed);
            else if (With("in-doubt") is [_, ..] inDoubt) (State, Sites) = (new("in-doubt", Style.Error), inDoubt);
            else if (!isFinished) (State, Sites) = (new(decision == "none" ? "undecided" : "pending", Style.Warning), With("pending"));
            else if (decision != "accepted") (State, Sites) = (decision == "notExecuted" ? "not executed" : decision, []);
            else (State, Sites) = With("skipped") is [_, ..] skipped ? ("skipped", skipped) : ("done", []);
        }

        public JsonElement Json { get; }

        public int Number { get; }

        public DateTimeOffset At { get; }

        public Styled State { get; }

        /// <summary>The sites that the state is about.</summary>
        public List<string> Sites { get; }

        public bool IsStuck => State.Style == Style.Error;

        public string Done => Text(Json, "kind") == "move" ? "-" : $"{With("applied").Count}/{Members(Json, "sites").Count()}";

        private List<string> With(params string[] steps)
        {
            var sites = new List<string>();
            foreach (var site in Members(Json, "sites"))
            {
                if (steps.Contains(Text(site.Value, "step"))) sites.Add(site.Name);
            }

            return sites;
        }
    }
}

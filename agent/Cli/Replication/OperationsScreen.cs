using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using static Cheops.Agent.Cli.Core.ApiText;

namespace Cheops.Agent.Cli.Replication;

/// <summary>Operations for a person, the oldest first.</summary>
internal static class OperationsScreen
{
    private const int SitesNamedMax = 2;

    public static void List(Screen screen, OperationsResponse list, bool withFinished)
    {
        screen.Add(Table(screen, list.Operations, ""), $"No {(withFinished ? "" : "unfinished ")}operations at {Text(list.Site)}.");
        screen.AddIfCut(list.More, "operations");
        Advise(screen, list.Operations);
    }

    public static TerminalTable Table(Screen screen, IEnumerable<OperationInfo> operations, string indent)
    {
        var table = new TerminalTable(screen.Columns(6, "OPERATION", "STATE", "AT", "DONE", "AGE", "REQUEST", "SERVICE", "DECIDED"))
        {
            CutColumn = 5,
            Indent = indent,
            KeepsOrder = true,
        };
        var reasons = new HashSet<string>();
        foreach (var one in Sorted(screen, operations))
        {
            var operation = one.Operation;
            var row = table.Add(screen.Columns<Styled>(
                6,
                screen.Id(Text(operation.Id)),
                one.State,
                one.Sites.Count > SitesNamedMax && !screen.IsWide ? $"{one.Sites.Count} sites" : string.Join(",", one.Sites),
                one.Done,
                screen.AgeOf(operation.At),
                screen.IsWide ? operation.Request : operation.Request.Split('?')[0],
                operation.Service,
                $"{operation.Decision} ({operation.Decider})"));
            if (operation.Problem is { } problem) row.Note(problem, Style.Warning);
            foreach (var (site, step) in operation.Sites)
            {
                // Many operations wait for one reason, which is shown at the oldest.
                if (OperationsCommand.ReasonOf(step) is not { Length: > 0 } reason) continue;
                if (one.IsStuck && step.Step is "failed" or "in-doubt" or "unverified") row.Note($"{site}: {reason}", Style.Error);
                else if (step.Step == "pending" && reasons.Add($"{site} {reason}")) row.Note($"{site}: {reason}", Style.Warning);
            }
        }

        return table;
    }

    /// <summary>Adds the commands that resolve the oldest operation that has failed or is in doubt, if there is one.</summary>
    public static void Advise(Screen screen, IEnumerable<OperationInfo> operations)
    {
        if (Sorted(screen, operations).Find(static one => one.IsStuck) is not { } stuck) return;
        var (id, site) = (screen.Id(Text(stuck.Operation.Id)), stuck.Sites[0]);
        var choices = new TerminalTable { KeepsOrder = true, Indent = "  " };
        if (stuck.Operation is { Decision: "givenUp", Replicant: var path, Service: var service })
        {
            AddFor("compare the replicas", "check");
            AddFor("undo it", "repair", "--site", site);
            AddFor("give it to all sites", "repair", "--from", site);
            screen.Text.Line().Line($"{id} was given up, and only {site} may have executed it:").Append(choices.Render());
            return;

            void AddFor(string what, string verb, params string[] options) =>
                choices.Add($"{what}:", new(screen.Command($"replicants {verb}", [path, "-s", service, .. options]), Style.Strong));
        }

        if (stuck.Operation.Lapse is not null)
        {
            screen.Text.Line().Line($"{id} has no request to retry. It stands for what {site} lacks:");
            screen.Text.Line($"  {screen.Command("status")}", Style.Strong);
            return;
        }

        Add("execute it again", "retry");
        Add("leave it out", "skip");
        Add("it was executed", "done");
        screen.Text.Line().Line($"Look at the service at {site}, then resolve {id}:").Append(choices.Render());

        void Add(string what, string verb) =>
            choices.Add($"{what}:", new(screen.Command($"operations {verb}", id, "--site", site), Style.Strong));
    }

    private static List<Listed> Sorted(Screen screen, IEnumerable<OperationInfo> operations)
    {
        var all = new List<Listed>();
        foreach (var one in operations)
        {
            screen.Expect(Text(one.Id));
            all.Add(new(one, all.Count));
        }

        all.Sort(static (one, other) => one.At == other.At ? one.Number - other.Number : one.At.CompareTo(other.At));
        return all;
    }

    private sealed class Listed
    {
        public Listed(OperationInfo operation, int number)
        {
            (Operation, Number) = (operation, number);
            var (isFinished, decision) = (operation.Finished, operation.Decision);

            if (operation.Kind == "move") (State, Sites) = (new("moving", Style.Warning), With("joining", "leaving"));
            else if (With("failed") is [_, ..] failed) (State, Sites) = (new("failed", Style.Error), failed);
            else if (With("unverified") is [_, ..] unverified) (State, Sites) = (new("given up", Style.Error), unverified);
            else if (With("in-doubt") is [_, ..] inDoubt) (State, Sites) = (new("in-doubt", Style.Error), inDoubt);
            else if (!isFinished) (State, Sites) = (new(decision == "none" ? "undecided" : "pending", Style.Warning), With("pending"));
            else if (decision != "accepted") (State, Sites) = (WordsFor(decision), []);
            else (State, Sites) = With("skipped") is [_, ..] skipped ? ("skipped", skipped) : ("done", []);
        }

        public OperationInfo Operation { get; }

        public int Number { get; }

        public DateTimeOffset At => Operation.At;

        public Styled State { get; }

        /// <summary>The sites that the state is about.</summary>
        public List<string> Sites { get; }

        public bool IsStuck => State.Style == Style.Error;

        public string Done => Operation.Kind == "move" ? "-" : $"{With("applied").Count}/{Operation.Sites.Count}";

        private static string WordsFor(string decision) => decision switch
        {
            "notExecuted" => "not executed",
            "givenUp" => "given up",
            _ => decision,
        };

        private List<string> With(params string[] steps) =>
            [.. Operation.Sites.Keys.Where(site => steps.Contains(Operation.Sites[site].Step))];
    }
}

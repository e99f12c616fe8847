using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Cli.Core;

/// <summary>A command's output for a person, while it is put together.</summary>
internal sealed class Screen(Invocation invocation)
{
    private readonly Dictionary<string, string> _byAbbreviation = [];
    private readonly DateTimeOffset _now = invocation.Context.Time.GetUtcNow();

    public StyledText Text { get; } = new();

    public bool IsTerminal => invocation.Context.OutTerminal is not null;

    /// <summary>Whether all columns and whole ids are shown, and nothing is cut.</summary>
    public bool IsWide => invocation.Context.OutTerminal is null || invocation.Value(CommonOptions.Output) == "wide";

    public int Width => IsWide ? int.MaxValue : invocation.Context.OutTerminal!.Width;

    /// <summary>Whether a command prints for a person. Otherwise its text is the one that scripts rely on.</summary>
    public static bool IsUsedBy(Invocation invocation) => invocation.Context.OutTerminal is not null && !invocation.WantsJson;

    /// <summary>Prints a response of the API as JSON, for a person, or as text for scripts.</summary>
    /// <param name="plain">Gives the text for scripts; null where that is the screen without styles.</param>
    /// <param name="draw">Fills the screen; null where a person gets the text for scripts.</param>
    public static void Print<T>(Invocation invocation, ApiReply reply, Func<T, string>? plain, Action<Screen, T>? draw)
        where T : ApiBody
    {
        if (invocation.WantsJson) invocation.Out.Write(reply.Body);
        else if (plain is not null && (draw is null || !IsUsedBy(invocation))) invocation.Out.Write(plain(reply.Read<T>()));
        else if (invocation.Context.OutTerminal is { } terminal) terminal.Write(Draw());
        else invocation.Out.Write(Draw().ToString());

        StyledText Draw()
        {
            var screen = new Screen(invocation);
            draw!(screen, reply.Read<T>());
            return screen.Text;
        }
    }

    /// <summary>Takes note of an id that will be shown, so that no two get the same abbreviation.</summary>
    public void Expect(string id)
    {
        var abbreviation = IdAbbreviation.Of(id);
        if (!_byAbbreviation.TryAdd(abbreviation, id) && _byAbbreviation[abbreviation] != id) _byAbbreviation[abbreviation] = "";
    }

    /// <summary>An id as it is shown, in a form that commands accept.</summary>
    public string Id(string id) =>
        !IsWide && IdAbbreviation.Of(id) is var abbreviation && _byAbbreviation.GetValueOrDefault(abbreviation, id) == id
            ? abbreviation
            : id;

    /// <summary>A replicant's path with its last segment as <see cref="Id"/> gives it.</summary>
    public string Path(string path) => path[..(path.LastIndexOf('/') + 1)] + Id(path[(path.LastIndexOf('/') + 1)..]);

    /// <summary>How long ago a time is; negative for the future.</summary>
    public TimeSpan Since(DateTimeOffset at) => _now - at;

    public string AgeOf(DateTimeOffset at) => Age.Of(Since(at));

    /// <summary>The first <paramref name="narrow"/> of a row's cells or headings; all of them when <see cref="IsWide"/>.</summary>
    public T[] Columns<T>(int narrow, params T[] all)
        where T : class => IsWide ? all : all[..narrow];

    /// <summary>A command to copy, quoted for the shell. It reaches the agent that this command has reached.</summary>
    public string Command(string command, params string[] words) => Addressed(Shell.Command($"cheops {command}", words));

    /// <summary>A quoted command line, with the option by which this command has found its agent.</summary>
    public string Addressed(string line) => !line.StartsWith("cheops ", StringComparison.Ordinal) ? line
        : invocation.Value(CommonOptions.Api) is { } api ? Shell.Command(line, CommonOptions.Api.Name, api)
        : invocation.Value(CommonOptions.EnvFile) is { } file ? Shell.Command(line, CommonOptions.EnvFile.Name, file)
        : line;

    /// <summary>Adds a table, or a sentence if it has no rows.</summary>
    public void Add(TerminalTable table, string ifEmpty)
    {
        if (table.Count == 0) Text.Line(table.Indent + ifEmpty);
        else Text.Append(table.Render(Width));
    }

    /// <summary>Says so if the agent has cut a list.</summary>
    public void AddIfCut(bool isCut, string what)
    {
        if (isCut) Text.Line($"There are more {what} than these: --limit N shows more.", Style.Warning);
    }

    /// <summary>Adds a sentence, and below it a command on a line of its own.</summary>
    public void Advise(string sentence, string command) =>
        Text.Line(Proto.Printable.Line(sentence)).Append("  ").Line(command, Style.Strong);

    /// <summary>A number with its noun, such as <c>1 operation</c> or <c>2 operations</c>.</summary>
    public static string Count(long count, string noun) => $"{count} {noun}{(count == 1 ? "" : "s")}";
}

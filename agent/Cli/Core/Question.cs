namespace Cheops.Agent.Cli.Core;

/// <summary>Asks the person at a terminal for a yes or a no, or for a line.</summary>
internal sealed class Question(CliContext context, TextWriter terminal)
{
    /// <returns>Null where nobody would see the question, or could answer it, as in a script.</returns>
    public static Question? At(CliContext context) => !context.IsInTerminal ? null
        : context.ErrorTerminal is not null ? new(context, context.Error)
        : context.OutTerminal is not null ? new(context, context.Out)
        : null;

    /// <returns>Whether the answer is yes. An empty line and the end of the input are a no.</returns>
    public async Task<bool> AskAsync(string text) => (await AskForLineAsync($"{text} [y/N] "))?.ToUpperInvariant() is "Y" or "YES";

    /// <returns>Null at the end of the input.</returns>
    public async Task<string?> AskForLineAsync(string text)
    {
        await terminal.WriteAsync(text);
        await terminal.FlushAsync();
        return (await context.In().ReadLineAsync())?.Trim();
    }
}

using System.Text;
using Cheops.Proto;

namespace Cheops.Agent.Cli.Core;

/// <summary>The output of every command: it escapes what a terminal would act on. The writer beneath stays open.</summary>
internal sealed class PrintableWriter(TextWriter output) : TextWriter
{
    public override Encoding Encoding => output.Encoding;

    public override void Write(char value) => Write(value.ToString());

    public override void Write(char[] buffer, int index, int count) => Write(new string(buffer, index, count));

    public override void Write(string? value) => output.Write(Printable.Lines(value ?? ""));

    public override void WriteLine(string? value) => Write(value + "\n");

    // The base class would hand each write to the thread pool, although the console's own writer blocks.
    public override Task WriteAsync(string? value)
    {
        Write(value);
        return Task.CompletedTask;
    }

    public override Task WriteLineAsync(string? value) => WriteAsync(value + "\n");

    public override void Flush() => output.Flush();
}

using System.Collections;
using System.Text;
using Cheops.Agent.Cli;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Hosting;
using Cheops.Agent.Hosting.Systemd;
using Cheops.Agent.Support;

// Strict UTF-8 without a byte order mark, written as lines come.
var context = new CliContext
{
    Out = new StreamWriter(Console.OpenStandardOutput(), new UTF8Encoding(false)) { AutoFlush = true },
    Error = new StreamWriter(Console.OpenStandardError(), new UTF8Encoding(false)) { AutoFlush = true },
    Environment = Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
        .ToDictionary(pair => (string)pair.Key, pair => (string?)pair.Value ?? ""),
    InstalledSettings = "/etc/cheops/cheops.env",
    UnitDirectories = UnitFile.Directories,
    ChecksNetwork = true,
    Time = TimeProvider.System,
    Compose = static parts => new Agent(parts),
};

context = context with
{
    OutTerminal = Terminal.Of(1, context.Out, context.Environment),
    ErrorTerminal = Terminal.Of(2, context.Error, context.Environment),
    IsInTerminal = Posix.IsTerminal(0) == 1,
};

// At the first output, .NET switches a terminal of a known type to its keypad mode, and never back. The context has kept the type.
Environment.SetEnvironmentVariable("TERM", null);

// .NET looks for a certificate store in the home directory whenever it checks a certificate, and throws for a user who has none.
if (context.Environment.GetValueOrDefault("HOME", "").Length == 0
    && Environment.GetFolderPath(Environment.SpecialFolder.UserProfile, Environment.SpecialFolderOption.DoNotVerify) is "" or "/")
{
    Environment.SetEnvironmentVariable("HOME", "/");
}

return await CommandLine.RunAsync(args, context);

using System.Diagnostics;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Tests.Unit.Translation;

public sealed class ShellTests
{
    [Theory]
    [InlineData("web")]
    [InlineData("system:node-1.a_b@c")]
    [InlineData("Größe")]
    public void Plain_names_have_no_quotes(string name) => Assert.Equal(
        $"'cheops replicants add-site /things/{name} Site2 --replace'", Key(name).Advice("add-site", "Site2", "--replace"));

    [Theory]
    [InlineData("sh", "a  b")]
    [InlineData("sh", "a;echo more")]
    [InlineData("sh", "$(echo more)`echo more`$HOME")]
    [InlineData("sh", "it's & \"it\" (1) | 'x'")]
    [InlineData("sh", "* ? [a] {a,b} ~ # ! \\")]
    [InlineData("bash", "a\necho more\u001b[2J\u009b\u202e'")]
    public void A_shell_passes_an_advised_name_on_and_runs_nothing_else(string shell, string name)
    {
        var advice = Key(name).Advice("repair", "--recreate");

        Assert.DoesNotContain(advice, Printable.IsControl);
        Assert.Equal($"<replicants><repair></things/{name}><--recreate>", Run(shell, advice));
    }

    [Fact]
    public void A_file_is_no_option() => Assert.Equal("chmod 600 './-R x'", Shell.Command("chmod 600", Shell.File("-R x")));

    private static ReplicantKey Key(string name) => new("shop", "/things", name);

    private static string Run(string shell, string command)
    {
        var script = $"cheops() {{ printf '<%s>' \"$@\"; }}; {command}";
        using var process = Process.Start(new ProcessStartInfo(shell, ["-c", script]) { RedirectStandardOutput = true })!;
        return process.StandardOutput.ReadToEnd();
    }
}

using System.Collections.Immutable;
using Cheops.Agent.Api;
using Cheops.Agent.Cli.LongRunning;
using Cheops.Agent.Progress;
using Microsoft.Extensions.Time.Testing;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Cli;

/// <summary>From transfers to the text of the progress line.</summary>
public sealed class ProgressTests
{
    private const long MiB = 1024 * 1024;

    [Fact]
    public void The_line_has_the_transfers_of_its_command_and_their_recent_rate()
    {
        var (transfers, line) = (new Transfers(), new ProgressLine());
        var progress = new CommandProgress(new FakeTimeProvider()) { Transfers = transfers };
        progress.Enter(Phase.Waiting, ["Site2"]);
        progress.Watch("mine");
        using var other = transfers.Begin("another", "Site3");
        other.BytesDone = MiB;
        using (var read = transfers.Begin("mine"))
        {
            read.BytesDone = 1536;
            Assert.Equal("reading from the service: 1.5 KiB, 0:01", At(1));
        }

        using (var sent = transfers.Begin("mine", "Site2"))
        {
            sent.BytesTotal = 100 * MiB;
            Assert.Equal("sending to Site2: 0 B of 100.0 MiB (0%), 0:02", At(2));
            sent.BytesDone = (100 * MiB) - 1;
            Assert.Equal("sending to Site2: 100.0 MiB of 100.0 MiB (99%), 10.0 MiB/s, 0:12", At(12));
            Assert.EndsWith(" 0 B/s, 0:20", At(20), StringComparison.Ordinal);
        }

        Assert.Equal("waiting for Site2: 1:01:05", At(3665));

        string At(int seconds) => line.Next(progress.View(), TimeSpan.FromSeconds(seconds));
    }

    [Theory]
    [InlineData("0", "00:00:00")]
    [InlineData("90s", "00:01:30")]
    [InlineData("1h30m500ms", "01:30:00.5000000")]
    [InlineData("2d", "2.00:00:00")]
    [InlineData("", null)]
    [InlineData("5", null)]
    [InlineData("-5s", null)]
    [InlineData("m", null)]
    [InlineData("1h ", null)]
    [InlineData("2000000000d", null)]
    public void Durations_are_read(string text, string? expected) =>
        Assert.Equal(expected, WaitOptions.DurationOf(text)?.ToString());

    [Fact]
    public async Task Beyond_the_bound_only_commands_that_need_no_entry_are_run()
    {
        var (commands, work) = (new LongCommands("Site1", new FakeTimeProvider()), new TaskCompletionSource<ApiAnswer>());
        var plain = new ApiRequest(HttpMethod.Post, "/", ImmutableDictionary<string, string>.Empty, MayChange: true);
        var detached = plain with { Query = plain.Query.Add("async", "1") };
        for (var i = 0; i < LongCommands.LongCommandsMax; i++)
            Assert.Equal(202, (await commands.RunAsync(detached, "check", "", _ => work.Task)).Status);
        Assert.Equal(503, (await commands.RunAsync(detached, "check", "", _ => work.Task)).Status);
        var unlisted = commands.RunAsync(plain, "check", "", _ => work.Task);
        work.SetResult(ApiAnswer.Text(200, ""));
        Assert.Equal(200, (await unlisted).Status);
    }
}

using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Applications.Kubernetes;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Fleets;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Health;
using Cheops.Agent.Logging;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Microsoft.Extensions.Logging;

namespace Cheops.Tests.Unit.Logging;

/// <summary>How a foreign text is marked, and what each output makes of it.</summary>
public sealed class QuotesTests
{
    private static readonly string Message = $"refused: {Quotes.Of("\"sesame\" is é")}. Retry";

    [Fact]
    public void No_cut_and_no_mark_of_a_service_lets_a_quote_out()
    {
        var message = $"a {Quotes.Of($"XX{Quotes.Of("X")}X😀{Quotes.Vouched("X")}")} b";
        Assert.Equal(("a [withheld] b", "a XXXX😀X b"), (Quotes.Withheld(message), Quotes.Shown(message)));
        for (var length = 1; length <= message.Length; length++)
        {
            var cut = Quotes.Cut(message, length);
            Assert.DoesNotContain('X', Quotes.Withheld(message[..length]) + Quotes.Withheld(cut));
            Assert.EndsWith("advice", Quotes.Withheld($"{cut} advice"), StringComparison.Ordinal);
            Assert.True(cut.Length <= length && !cut.EnumerateRunes().Contains(Rune.ReplacementChar));
        }
    }

    [Fact]
    public void Incidents_alerts_and_any_reader_of_the_API_get_no_quote_but_a_client_and_a_command_do()
    {
        var book = new IncidentBook("", static _ => { }, TimeProvider.System);
        book.Raise("one", Message);
        var alert = new Alert(AlertRules.All.Single(static rule => rule.Name == "CheopsFleetStopped"), new(1) { Detail = Message });
        var (body, failure) = (new FleetInfo { Reason = Message }, ApiAnswer.Failure("a", 409, "not-done", "No", Message));

        Assert.All(
            [book.All[0].Summary, alert.Text.Summary, Read(ApiAnswer.Json(200, body), "reason"), Read(failure.ForAnyReader(), "detail")],
            static text => Assert.EndsWith("refused: [withheld]. Retry", text, StringComparison.Ordinal));
        Assert.All(
            [
                Read(ApiAnswer.OfCommand(200, body), "reason"), Read(failure, "detail"),
                WarningHeader.TextsIn(Encoding.UTF8.GetString(WarningHeader.Unattributed(Message)))[0],
            ],
            static text => Assert.Equal("refused: \"sesame\" is é. Retry", text));

        static string Read(ApiAnswer response, string member) => $"{JsonNode.Parse(response.Body.Span)![member]}";
    }

    [Theory]
    [InlineData(LogLevel.Warning)]
    [InlineData(LogLevel.Error)]
    public void The_log_has_no_input_that_an_exception_repeats(LogLevel level)
    {
        Exception[] errors =
        [
            Record.Exception(static () => JsonDocument.Parse("""{"a":tsesame}""")),
            Record.Exception(static () => new Dictionary<string, int>()["sesame"]),
            Record.Exception(static () => int.Parse("sesame", null)),
        ];
        foreach (var error in errors)
        {
            Assert.Contains("sesame", error.Message, StringComparison.Ordinal);
            var lines = Line(error) + Line(new IOException("the disk is full", error));
            Assert.DoesNotContain("sesame", lines, StringComparison.Ordinal);
            Assert.Contains(level == LogLevel.Error ? error.GetType().Name : "the disk is full", lines, StringComparison.Ordinal);
        }

        string Line(Exception error) => new LineFormat(forJournal: true).Format(default, level, "", "", "failed", null, error);
    }

    [Theory]
    [InlineData("/a: the service responded with 422: sesame", "/a: the service responded with 422: [withheld]")]
    [InlineData("/a: b differs. The service responded with 400: sesame", "/a: b differs. The service responded with 400: [withheld]")]
    [InlineData("/a: the run has failed (Failed=True (x: sesame))", "/a: the run has failed: [withheld]")]
    [InlineData("/a: ERROR: sesame", "/a: ERROR: [withheld]")]
    [InlineData("/a: it is not ready", "/a: it is not ready")]
    [InlineData("/a differs in b (and 2 more resources)", "/a differs in b (and 2 more resources)")]
    public void What_an_agent_of_version_11_has_reported_or_stored_loses_the_services_text(string detail, string told)
    {
        var report = new Report("till", default, 0, default, FollowState.Failed, detail).WithoutQuotes();
        var stored = default(EditionName).Write(new EntryWriter()).Byte((byte)FollowState.Failed).Text(detail).Written;

        Assert.Equal((told, report), (Quotes.Shown(report.Detail), report.WithoutQuotes()));
        Assert.Equal(told, Quotes.Withheld(FollowProgress.Read(stored).Detail));
    }

    [Fact]
    public void A_refusal_in_a_message_of_version_11_is_withheld_and_own_words_survive_a_restart()
    {
        Assert.Equal("b: the service responded with 400: [withheld]", Quotes.Withheld("b: the service responded with 400: sesame"));
        var progress = new FollowProgress(default, FollowState.Failed, $"/a: {Message}: run (this)");
        Assert.Equal(progress, FollowProgress.Read(progress.Write()));
    }

    [Theory]
    [InlineData("BackoffLimitExceeded", "Failed=True (BackoffLimitExceeded: [withheld])")]
    [InlineData("no sesame", "Failed=True ([withheld]: [withheld])")]
    public void A_condition_tells_its_reason_but_not_its_message(string reason, string told)
    {
        var status = JsonNode.Parse($$"""{"conditions":[{"type":"Failed","status":"True","reason":"{{reason}}","message":"sesame"}]}""");
        Assert.Equal(told, Quotes.Withheld(KubernetesConditions.QuotedFaultIn(status!.AsObject())!));
    }

    [Theory]
    [InlineData(
        "{'reason':'Invalid','details':{'causes':[{'reason':'FieldValueRequired','field':'spec.ports[0].name'}]}}",
        " (Invalid, FieldValueRequired, about spec.ports.name)")]
    [InlineData("{'code':'QUOTA_EXCEEDED','price':['is too high']}", " (QUOTA_EXCEEDED, about price)")]
    [InlineData("<p>Bad price.</p>", " (about price)")]
    [InlineData("{'code':'InvalidSesame','reason':'4711','field':'spec.sesame','price':1}", "")]
    [InlineData("{'code':'token'}", "")]
    [InlineData("{'error':'spec ports name price code of'}", "")]
    public void A_refusal_only_chooses_among_known_words_and_the_requests_names(string refusal, string signs) => Assert.Equal(
        signs,
        RefusalSigns.Of(
            Encoding.UTF8.GetBytes(refusal.Replace('\'', '"')),
            """{"spec":{"ports":[{"name":"a"}]},"price":1,"code":"token","of":2}"""u8));
}

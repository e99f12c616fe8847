using System.Text.Json.Nodes;
using Cheops.Agent.Health;
using Microsoft.Extensions.Time.Testing;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Health;

public sealed class IncidentTests
{
    private string _file = "";
    private bool _isFull;

    [Fact]
    public async Task An_incident_stays_over_restarts_until_a_person_dismisses_it()
    {
        var book = Start();
        book.Raise("log", "the log is damaged");
        book.Raise("log", "the log is damaged again");
        book.Raise("tea", "/v1/th\u00e9\n was interrupted");
        Assert.Equal<Incident>(book.All, Start().All);
        Assert.True(System.Text.Ascii.IsValid(_file));

        var listed = (await AskAsync(HttpMethod.Get, "")).Body["incidents"]!.AsArray();
        Assert.Equal(["the log is damaged", "/v1/th\u00e9\n was interrupted"], listed.Select(one => (string)one!["summary"]!));
        var first = $"/{listed[0]!["id"]}/dismiss";
        Assert.Equal(403, (await AskAsync(HttpMethod.Post, first, mayChange: false)).Status);
        Assert.Equal(404, (await AskAsync(HttpMethod.Get, first)).Status);
        Assert.Equal(404, (await AskAsync(HttpMethod.Post, "//dismiss")).Status);
        Assert.Equal(200, (await AskAsync(HttpMethod.Post, first)).Status);
        Assert.Equal(404, (await AskAsync(HttpMethod.Post, first)).Status);
        Assert.Single(Start().All);
        Assert.Single((await AskAsync(HttpMethod.Post, "/dismiss")).Body["ended"]!.AsArray());
        Assert.Empty(Start().All);
    }

    [Fact]
    public async Task A_full_disk_neither_hides_an_incident_nor_ends_it()
    {
        var book = Start();
        _isFull = true;
        book.Raise("log", "the log is damaged");
        Assert.Single(book.All);
        _isFull = false;
        book.KeepUnkept();
        _isFull = true;
        Assert.Equal(507, (await AskAsync(HttpMethod.Post, "/dismiss")).Status);
        Assert.Single(Start().All);
    }

    [Theory]
    [InlineData("{\"id\":\"a1\",")]
    [InlineData("{\"id\":\"a1\",\"at\":\"then\",\"summary\":\"\"}")]
    [InlineData("[]")]
    public void A_damaged_file_is_an_incident_itself(string text)
    {
        _file = text;
        Assert.Contains("'incidents' was damaged", Assert.Single(Start().All).Summary, StringComparison.Ordinal);
    }

    [Fact]
    public void One_incident_stands_for_all_beyond_the_bound()
    {
        var book = Start();
        for (var at = 0; at < 2 * IncidentBook.IncidentsMax; at++) book.Raise($"change {at}", "it was interrupted");
        Assert.Equal(IncidentBook.IncidentsMax + 1, book.All.Length);
        Assert.Contains("more than", book.All[^1].Summary, StringComparison.Ordinal);
    }

    private IncidentBook Start() => new(_file, text => _file = _isFull ? throw new IOException("no room") : text, new FakeTimeProvider());

    private async Task<(int Status, JsonNode Body)> AskAsync(HttpMethod method, string below, bool mayChange = true)
    {
        var answer = await new IncidentsApi("Site1", Start()).AnswerAsync(new(method, IncidentsApi.Path + below, [], mayChange));
        return (answer.Status, JsonNode.Parse(answer.Body.Span)!);
    }
}

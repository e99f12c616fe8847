using Cheops.Proto.Http;

namespace Cheops.Tests.Unit.Interception;

/// <summary>Answers that are refused: as long as nothing of one is on its way, the client is told so.</summary>
[InSimulatedTime]
public sealed class RefusedAnswerTests
{
    [Theory]
    [InlineData("xx\r\nok\r\n0\r\n\r\n", "InvalidChunkSize")]
    [InlineData("2\r\nok\r\n2 x\r\nok\r\n0\r\n\r\n", "InvalidChunkExtension")]
    [InlineData("2\r\nokay\r\n0\r\n\r\n", "InvalidChunkEnd")]
    [InlineData("2\r\nok\r\n0\r\nContent-Length: 5\r\n\r\n", "ForbiddenTrailer")]
    public async Task Is_told_as_an_error_of_the_service(string body, string refusal)
    {
        await using var rig = new Rig();
        foreach (var version in new[] { "1.1", "1.0" })
        {
            var client = rig.Connect();
            await client.SendAsync($"GET / HTTP/{version}\r\nHost: shop\r\n\r\n");
            var service = await rig.AcceptAsync();
            await service.ReadHeadAsync();
            await service.SendAsync("HTTP/1.1 200 OK\r\nX-Of-The-Service: 1\r\nTransfer-Encoding: chunked\r\n\r\n" + body);
            var head = await client.ReadHeadAsync();
            Assert.StartsWith("HTTP/1.1 502 ", head, StringComparison.Ordinal);
            Assert.DoesNotContain("Of-The-Service", head, StringComparison.Ordinal);
            Assert.Equal(2, head.Split("Cheops-Site:").Length);
            await service.ReadUntilLostAsync();
            await SimulatedTime.SettleAsync(() => rig.Counters.Active == 0, "the request is over");
            Assert.Contains("answer-invalid", rig.Lines.Last().Kind, StringComparison.Ordinal);
            Assert.Contains(Enum.Parse<HttpRefusal>(refusal).Describe(), rig.Lines.Last().Detail, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n")]
    [InlineData("Transfer-Encoding: chunked, chunked\r\n")]
    public async Task One_that_says_its_coding_twice_is_passed_on_with_one_and_ends_its_connection(string coding)
    {
        await using var rig = new Rig();
        var client = rig.Connect();
        await client.GetAsync();
        var service = await rig.AcceptAsync();
        await service.ReadHeadAsync();
        await service.SendAsync($"HTTP/1.1 200 OK\r\n{coding}\r\n2  \r\nok\r\n0\r\n\r\n");
        Assert.Equal(2, (await client.ReadHeadAsync()).Split("chunked").Length);
        await client.ExpectAsync("2\r\nok\r\n0\r\n\r\n");
        await service.ReadUntilLostAsync();
    }
}

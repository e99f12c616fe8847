using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Proto.Http;
using Cheops.Proto.Problems;
using CsCheck;

namespace Cheops.Tests.Unit.Http2;

public sealed class GrpcTests
{
    [Theory]
    [InlineData("application/grpc", true)]
    [InlineData("application/grpc+proto", true)]
    [InlineData("application/grpc;charset=utf-8", true)]
    [InlineData("application/grpc-web+proto", false)]
    [InlineData("application/json", false)]
    public void A_call_is_known_by_its_type(string type, bool isCall) => Assert.Equal(isCall, Grpc.IsType(Encoding.ASCII.GetBytes(type)));

    [Theory]
    [InlineData("2H", 7_200_000L)]
    [InlineData("2M", 120_000L)]
    [InlineData("1500u", 2L)]
    [InlineData("1n", 1L)]
    [InlineData("123456789m", null)]
    [InlineData("-1S", null)]
    [InlineData("5s", null)]
    [InlineData("S", null)]
    public void A_timeout_is_read_in_each_unit(string value, long? ms) =>
        Assert.Equal(ms, Grpc.ReadTimeout(Encoding.ASCII.GetBytes(value)));

    [Fact]
    public void A_timeout_that_is_written_is_valid_and_never_shorter() =>
        Gen.Long[1, 99_999_999L * 3_600_000].Select(Gen.Int[0, 48]).Sample(sample =>
        {
            var ms = Math.Max(1, sample.Item1 >> sample.Item2);
            Assert.InRange(Grpc.ReadTimeout(Encoding.ASCII.GetBytes(Grpc.WriteTimeout(ms)))!.Value, ms, ms + (ms / 10_000));
        });

    [Fact]
    public void Only_what_may_be_sent_again_is_UNAVAILABLE() => Assert.All(Enumerable.Range(400, 200), status =>
    {
        var problem = new Problem { Kind = "a", Title = "b", Status = status, Detail = "c", Stage = Stage.Forward, RetrySafe = false };
        Assert.NotEqual(GrpcCode.Unavailable, Grpc.CodeOf(problem, onlyReads: false, isOverdue: false));
    });

    [Fact]
    public void A_message_is_percent_encoded_and_cut_between_characters()
    {
        var lines = new FieldLines();
        Grpc.AddStatus(lines, GrpcCode.NotFound, $"100% {new string('é', 5_000)}");
        Assert.Equal(
            $"grpc-status: 5\r\ngrpc-message: 100%25 {string.Concat(Enumerable.Repeat("%C3%A9", 997))}\r\n",
            Encoding.ASCII.GetString(lines.Written));
    }

    [Theory]
    [InlineData("""{"reads":["Price"]}""")]
    [InlineData("""{"reads":["/shop.*"]}""")]
    [InlineData("""{"unary":["/a/b/c"]}""")]
    [InlineData("""{"read":["/a/b"]}""")]
    public void A_profile_that_names_no_method_is_refused(string grpc)
    {
        var text = $$"""{"profile":"shop","services":{"shop":{"grpc":{{grpc}} } } }""";
        Assert.False(ProfileLoader.TryRead(Encoding.UTF8.GetBytes(text), out _, out var mistakes));
        Assert.StartsWith("$.services.shop.grpc", Assert.Single(mistakes).Path);
    }
}

using System.Globalization;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Translation.Resources;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Which forms of request are tried, for a repair and for a user's values.</summary>
/// <remarks>
/// A script has the service's responses in turn. After a status, <c>!</c> says that the replica then shows the values, <c>~</c> that it
/// has changed otherwise, and <c>-</c> that the request has cleared other values.
/// </remarks>
public sealed class ReplicaWriterTests
{
    [Theory]
    [InlineData("200!", "0", 0)]
    [InlineData("405 200!", "0 2", 0)]
    [InlineData("200 415 415", "0 2 3", 0)]
    [InlineData("400 422 415 200!", "0 1 2 3", 400)]
    [InlineData("404 404 415 405", "0 1 2 3", 405)]
    [InlineData("409 200!", "0 0", 409)]
    [InlineData("409 412 409 409 200!", "0 0 0 0 1", 409)]
    [InlineData("303 200!", "0 1", 303)]
    public async Task A_repair_tries_each_form_whose_method_is_not_spent(string script, string forms, int refusal) =>
        Assert.Equal((forms, refusal), await RunAsync(WritePolicy.Repair, "PUT PUT PATCH PATCH", script));

    [Theory]
    [InlineData("200!", "0", 0)]
    [InlineData("405 415 200!", "0 1 2", 0)]
    [InlineData("415 422", "0 1", 422)]
    [InlineData("200 415", "0 1", 0)]
    [InlineData("303 200", "0 1", 0)]
    [InlineData("409", "0", 409)]
    [InlineData("409~ 412~ 200!", "0 0 0", 0)]
    [InlineData("200- 200- 200!", "0 0 1", 0)]
    public async Task Values_end_at_a_refusal_and_get_no_put_after_a_patch(string script, string forms, int refusal) =>
        Assert.Equal((forms, refusal), await RunAsync(WritePolicy.Values, "PATCH PATCH PUT", script));

    [Fact]
    public Task Values_wait_for_a_replica_that_keeps_changing() =>
        Assert.ThrowsAsync<IOException>(() => RunAsync(WritePolicy.Values, "PATCH", "409~ 409~ 409~ 409~"));

    [Fact]
    public async Task A_request_without_a_verdict_interrupts_the_write()
    {
        var replica = new ScriptedReplica(["PUT", "PATCH"], ["400", "lost"]);
        Assert.False(await new ReplicaWriter(replica, WritePolicy.Repair).WriteAsync());
    }

    private static async Task<(string Forms, int Refusal)> RunAsync(WritePolicy policy, string methods, string script)
    {
        var replica = new ScriptedReplica(methods.Split(' '), script.Split(' '));
        var writer = new ReplicaWriter(replica, policy);
        Assert.True(await writer.WriteAsync());
        return (string.Join(' ', replica.Sent), writer.Refusal?.Status ?? 0);
    }

    private sealed class ScriptedReplica(string[] methods, string[] script) : IWrittenReplica
    {
        private string _last = "";

        public List<string> Sent { get; } = [];

        public bool HasChanged => _last.EndsWith('~');

        public MadeRequest? RequestIn(int form, bool isAccepted) =>
            _last.EndsWith('!') || form == methods.Length ? null : new(methods[form], form.ToString(CultureInfo.InvariantCulture), default);

        public Task<BufferedResponse?> SendAsync(MadeRequest request)
        {
            _last = script[Sent.Count];
            Sent.Add(request.Target);
            var isAnswered = int.TryParse(_last.AsSpan(0, 3), CultureInfo.InvariantCulture, out var status);
            return Task.FromResult(isAnswered ? new BufferedResponse(status, default, default) : null);
        }

        public Task<bool> ReadAsync(BufferedResponse response) => Task.FromResult(true);

        public bool AddClearedValues() => _last.EndsWith('-');
    }
}

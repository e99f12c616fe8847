using System.Text;

namespace Cheops.Tests.System.Everyday.Profiles;

/// <summary>The profile <c>consul</c>, with the real server and its command.</summary>
[Collection(WithConsul.Name)]
[Trait("Needs", "everyday")]
public sealed class ConsulProfileTests(ConsulServers servers) : BuiltInProfileTests(servers, "consul")
{
    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task AKeyLivesAndEndsAtBothSites(string by)
    {
        await StartAsync();
        await BothShowAsync("/v1/status/leader", static read => read.Body.Length > 3 ? "a leader" : "", "a leader");
        var (scope, key, path) = ($"Site1 {by} Site2", $"{Name}/a/b", $"/v1/kv/{Name}/a/b");
        await DirectAsync(2, "PUT", $"/v1/kv/{Name}/own", 1);
        await SendAsync(1, scope, "PUT", $"{path}?cas=0", """{"id":1}""");
        await SendAsync(1, scope, "PUT", $"/v1/kv/{Name}/a", "above");
        await ShowsAsync(path, """0 {"id":1}""");

        // The client gets Consul's own refusal, and Site2 gets nothing. Its indexes differ from those of Site1.
        var lost = await SendAsync(1, null, "PUT", $"{path}?cas=1", "lost");
        Assert.Equal(("false", "Site1=refused; Site2=refused"), (lost.Body.Trim(), lost.Fields["Cheops-Replicas"]));
        var index = (await SendAsync(1, null, "GET", path)).Json[0].GetProperty("ModifyIndex");
        await ConsulAsync("put", "-cas", $"-modify-index={index}", "-flags=5", key, "won");
        await ShowsAsync(path, "5 won");
        Assert.Equal(422, (await Sites.SendAsync(1, null, "PUT", $"{path}?acquire=session", "locked")).Status);

        await AllIsWellAsync();
        await DirectAsync(2, "PUT", path, "drift");
        await IsRepairedAsync("flags", path);
        var flags = (await DirectAsync(2, "GET", path)).Json[0].GetProperty("Flags").GetInt32();
        await DirectAsync(2, "PUT", $"{path}?flags=99", (await DirectAsync(2, "GET", $"{path}?raw")).Body);
        (await ReplicantsAsync("repair", "--site", "Site2")).Succeeded();
        Assert.Equal(flags, (await DirectAsync(2, "GET", path)).Json[0].GetProperty("Flags").GetInt32());
        await DirectAsync(2, "DELETE", path);
        (await ReplicantsAsync("repair", path)).Succeeded();
        await ShowsAsync(path, "5 won");

        var list = await SendAsync(1, scope, "GET", $"/v1/kv/{Name}/?recurse");
        Assert.Equal(
            ["a", "a/b", "own"], list.Json.EnumerateArray().Select(one => one.GetProperty("Key").GetString()![(Name.Length + 1)..]));
        Assert.False(list.Fields.ContainsKey("X-Consul-Index"));

        await ConsulAsync("delete", "-recurse", $"{Name}/a/");
        await ShowsAsync(path, "nothing");
        await ShowsAsync($"/v1/kv/{Name}/a", "0 above");
        await SendAsync(2, scope, "PUT", $"/v1/kv/{Name}/own", "shared");
        await ShowsAsync($"/v1/kv/{Name}/own", "0 shared");
        await SendAsync(1, scope, "DELETE", $"/v1/kv/{Name}?recurse");
        await BothShowAsync($"/v1/kv/{Name}?keys", static read => read.Body, "nothing");
        await Harness.Wait.UntilAsync(
            "no replicant is left", async () => !(await ReplicantsAsync()).Output.Contains(Name, StringComparison.Ordinal));
    }

    [Fact]
    public async Task ATryFindsItsFormsAndItsLists()
    {
        var profile = await SecondTryIsCleanAsync("""
            for try in $(seq 50); do curl -sf --noproxy '*' -o /dev/null -X PUT $A/v1/kv/ready && break; sleep .2; done
            K=$A/v1/kv/$N; c() { curl -s -o /dev/null "$@"; }
            c -X PUT $K/a/b -d one; c -X PUT $K/c -d two; c -X PUT $K/a/b?cas=$(curl -s $K/a/b | grep -Po 'ModifyIndex": \K\d+') -d three
            c -X PUT $K/a/b?cas=1 -d lost; c $K?recurse; c -X DELETE $K/c
            """);
        Assert.Contains("\"item\": \"/v1/kv/{id+}\"", profile, StringComparison.Ordinal);
        Assert.Contains("\"listsIf\": [\"?recurse\"]", profile, StringComparison.Ordinal);
    }

    private Task ShowsAsync(string path, string expected) => BothShowAsync(
        path, static read =>
            $"{read.Json[0].GetProperty("Flags")} {Encoding.UTF8.GetString(read.Json[0].GetProperty("Value").GetBytesFromBase64())}",
        expected);

    private async Task ConsulAsync(params string[] arguments) =>
        (await Sites.RunAsync([$"CONSUL_HTTP_ADDR={Sites.Agent(1).Authority}", Program("consul"), "kv", .. arguments])).Succeeded();
}

namespace Cheops.Tests.Unit.Replication.Chains;

/// <summary>The author's service deletes what is below a resource with it.</summary>
public sealed class DeletedAlongTests : SimulatedChain
{
    [Fact]
    public async Task What_the_authors_service_deletes_along_leaves_the_fleet()
    {
        await StartAsync();
        await WriteAsync(201, "POST", "/v1/items", "{'name':'tea'}");
        await WriteAsync(201, "POST", $"{Tea}/sorts", "{'name':'green'}");
        Assert.Contains("without this request's query", await WriteAsync(200, "DELETE", $"{Tea}?all=1"), StringComparison.Ordinal);
        await WriteAsync(201, "POST", "/v1/items", "{'name':'tea'}");
        MakeShops(Shop);
        await RolledOutAsync();
        Assert.Equal([Tea], At(Shop).Things.Keys);
    }

    [Fact]
    public async Task What_the_author_had_lost_before_a_deletion_is_not_deleted_along()
    {
        await StartAsync();
        await WriteAsync(201, "POST", "/v1/items", "{'name':'tea'}");
        foreach (var sort in (string[])["green", "black"]) await WriteAsync(201, "POST", $"{Tea}/sorts", $"{{'name':'{sort}'}}");
        await RolledOutAsync();

        At(Office).Things.TryRemove($"{Tea}/sorts/green", out _);
        At(Office).BusyFor = $"GET {Tea}/sorts/green";
        Assert.Contains("green cannot be read at office", await WriteAsync(503, "DELETE", Tea), StringComparison.Ordinal);
        Assert.DoesNotContain($"DELETE {Tea}", At(Office).Writes);

        At(Office).BusyFor = null;
        await WriteAsync(200, "DELETE", Tea);
        await UntilFleetAsync(
            Office, "the author reports the loss", one => one.Here?.Detail.Contains("green is missing", StringComparison.Ordinal) == true);
        await RolledOutAsync();
        var signed = Told.Last(line => line.Contains("is signed", StringComparison.Ordinal));
        Assert.Contains("with 1 resource", signed, StringComparison.Ordinal);
    }
}

using Cheops.Tests.Unit.Replication;

namespace Cheops.Tests.Unit.Rights;

/// <summary>The two ways in which a token that may only read changes another site. The manual warns of both.</summary>
public sealed class ReadOnlyTokenTests : TokenSites
{
    private const string ReadOnly = "Authorization: Bearer Site1.alice.ro\r\n";

    [Theory]
    [InlineData("print", 1)]
    [InlineData("export", null)]
    public async Task An_accepted_action_counts_as_a_change_unless_the_profile_says_never(string action, int? copied)
    {
        Users("Site2", "Site1:alice all");
        await CreateAsync("");
        Intercept = (_, asked) => asked.FirstLine.StartsWith($"POST {Tea}/", StringComparison.Ordinal)
            ? Task.FromResult<string?>(PairOfSites.Answer(200, "{}"))
            : null;
        Has(await SendAsync(Both, $"POST {Tea}/{action}", "{}", ReadOnly), 200);
        await Sites.PassAsync(5_000);
        Assert.Equal(copied, PriceAt("Site2"));
    }

    [Theory]
    [InlineData("Site2.alice", 201)]
    [InlineData("Site2.alice.ro", 403)]
    public async Task With_all_it_has_the_rights_of_its_users_stand_in(string standIn, int status)
    {
        SetFile("Site2", $"Site1:alice all Authorization: Bearer {standIn}");
        Has(await CreateAsync("Site2", ReadOnly), status);
    }
}

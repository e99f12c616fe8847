using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Resources;

namespace Cheops.Tests.Unit.Translation;

/// <summary>Digests hide what may be secret, and compare as the values in clear do, which earlier agents have recorded.</summary>
public sealed class IdentityDigestsTests
{
    private const string Pair = """ "sameness": ["user", "key"], "copy": { "user": "user" } """, One = """ "sameness": "key" """;

    private static readonly IdentityDigests Digests = new([1]), OfOtherKey = new([2]);

    [Theory]
    [InlineData(One, "hidden", "")]
    [InlineData(One, "provisional:hidden\n!adopted", "provisional:\n!adopted")]
    [InlineData(One, "hidden\nhidden\n\n!unconfirmed", "\n!unconfirmed")]
    [InlineData(Pair, "alice\nhidden\n", "alice\n")]
    [InlineData(""" "sameness": ["key", "id", "uid"] """, "hidden\nhidden\nhidden\n7\n8", "\n\n")]
    [InlineData(""" "sameness": ["key", "id", "at"] """, "hidden\n7\n2024-05-01T10:00:00Z", "\n7\n2024-05-01T10:00:00Z")]
    [InlineData(""" "sameness": "id", "handedOn": "id" """, "hidden", "")]
    [InlineData(""" "sameness": "tag", "guard": "tag" """, "sent", "sent")]
    [InlineData(One, "-\n!adopted", "-\n!adopted")]
    [InlineData(One, "provisional:?", "provisional:?")]
    [InlineData(One, "!tenant", "!tenant")]
    public void Only_ids_times_users_guards_and_marks_stay_readable(string members, string identity, string readable)
    {
        var (kind, recorded) = (KindOf(members), Digests.Conceal(KindOf(members), identity));
        Assert.Equal(readable, System.Text.RegularExpressions.Regex.Replace(recorded, "!digest:.*", ""));
        Assert.Equal(recorded, Digests.Conceal(kind, recorded));
        Assert.Equal((identity != readable, false), (IdentityDigests.IsExposed(kind, identity), IdentityDigests.IsExposed(kind, recorded)));
    }

    [Theory]
    [InlineData(One, "a", "a", true)]
    [InlineData(One, "a", "b", false)]
    [InlineData(One, "a\nb\n!adopted", "a\nb\n", true)]
    [InlineData(One, "a\nb\n!unconfirmed", "a\nb", true)]
    [InlineData(One, "a\nb", "a\nc", false)]
    [InlineData(One, "a", "-", null)]
    [InlineData(One, "a", "", null)]
    [InlineData(One, "provisional:a", "a", false)]
    [InlineData(Pair, "alice\na", "\na", true)]
    [InlineData(Pair, "alice\na", "alice\n", true)]
    [InlineData(Pair, "alice\na", "bob\na", false)]
    [InlineData(Pair, "alice\n", "\na", null)]
    [InlineData(""" "sameness": ["key", "at"] """, "a\n2024-05-01T10:00:00.6Z", "a\n2024-05-01T10:00:01Z", true)]
    public void Each_form_compares_as_the_values_in_clear(string members, string one, string other, bool? isSame)
    {
        var kind = KindOf(members);
        Assert.Equal(isSame, ResourceIdentity.AreSame(one, other));
        foreach (var first in (string[])[one, Digests.Conceal(kind, one)])
        {
            foreach (var second in (string[])[other, Digests.Conceal(kind, other)])
                Assert.Equal((isSame, isSame), (Digests.AreSame(first, second), Digests.AreSame(second, first)));
        }
    }

    [Theory]
    [InlineData("alice\na", null)]
    [InlineData("alice\nb", null)]
    [InlineData("bob\na", false)]
    public void A_digest_of_another_key_proves_nothing(string shown, bool? isSame)
    {
        var recorded = OfOtherKey.Conceal(KindOf(Pair), "alice\na");
        Assert.True(Digests.IsLost(recorded) && !OfOtherKey.IsLost(recorded));
        Assert.Equal(isSame, Digests.AreSame(recorded, Digests.Conceal(KindOf(Pair), shown)));
    }

    [Fact]
    public void Many_values_stay_within_the_bound()
    {
        var kind = KindOf($"\"sameness\": [{string.Join(',', Enumerable.Range(0, 16).Select(static at => $"\"f{at}\""))}]");
        var identity = string.Join('\n', Enumerable.Range(0, 16));
        var recorded = Digests.Conceal(kind, identity);
        Assert.InRange(recorded.Length, 1, 64);
        Assert.Equal((true, false), (Digests.AreSame(recorded, identity), Digests.AreSame(recorded, identity + "0")));
    }

    private static ResourceProfile KindOf(string members)
    {
        var text = $$"""{ "profile": "p", "services": { "s": { "resources": { "k": { "collection": "/k", {{members}} } } } } }""";
        Assert.True(ProfileLoader.TryRead(Encoding.UTF8.GetBytes(text), out var profile, out var mistakes), string.Join("; ", mistakes));
        return profile!.Services["s"].Resources["k"];
    }
}

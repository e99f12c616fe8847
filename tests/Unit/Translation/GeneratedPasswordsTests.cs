using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Changes;

namespace Cheops.Tests.Unit.Translation;

/// <summary>Passwords that each site would make up itself.</summary>
public sealed class GeneratedPasswordsTests
{
    private static readonly ResourceProfile Servers = BuiltInProfiles.Find("openstack")!.Services["nova"].Resources["servers"];
    private static readonly string Made = GeneratedPasswords.Make(new byte[16]);

    [Theory]
    [InlineData("""{"server":{"name":"a"}}""", """{"server":{"name":"a","adminPass":"*"}}""")]
    [InlineData("""{"rebuild":{"imageRef":"a"}}""", """{"rebuild":{"imageRef":"a","adminPass":"*"}}""")]
    [InlineData("""{"server":{"adminPass":"mine"}}""", """{"server":{"adminPass":"mine"}}""")]
    [InlineData("""{"reboot":{"type":"SOFT"}}""", """{"reboot":{"type":"SOFT"}}""")]
    [InlineData("""{"server":null}""", """{"server":null}""")]
    [InlineData("""{"server":""", """{"server":""")]
    public void Are_made_where_the_service_would(string body, string expected) => Assert.Equal(
        expected.Replace("*", Made, StringComparison.Ordinal),
            Encoding.UTF8.GetString(GeneratedPasswords.Put(Servers, Encoding.UTF8.GetBytes(body), () => new byte[16]).Span));

    [Fact]
    public void Have_letters_and_digits()
    {
        Assert.Equal(16, Made.Length);
        Assert.Contains(Made, char.IsAsciiDigit);
        Assert.Contains(Made, char.IsAsciiLetterUpper);
        Assert.Contains(Made, char.IsAsciiLetterLower);
        Assert.NotEqual(Made, GeneratedPasswords.Make([.. Enumerable.Range(0, 16).Select(i => (byte)(i * 7))]));
    }
}

using System.Collections.Immutable;
using System.Text.RegularExpressions;
using Cheops.Agent.Api;
using Cheops.Agent.Membership;
using Cheops.Tests.Unit.Membership;
using Cheops.Tests.Unit.Reference;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Formats;

/// <summary>The API's responses about membership.</summary>
[InSimulatedTime]
public sealed class MembersApiTests
{
    private static readonly ImmutableDictionary<string, string> None = [];

    private readonly Transcript _golden = new();

    [Fact]
    public async Task Members_invite_renew_and_leave()
    {
        await using var sites = new FewMembers("Site1", "Site2");
        var time = sites.Of("Site1").Time;
        var api = new MembersApi("Site1", sites["Site1"], new LongCommands("Site1", time), hasOwnServer: true, time);
        await RecordAsync(api, HttpMethod.Post, MembersApi.InvitationsPath, None.Add("site", "Site3").Add("address", "127.0.0.1:7422"));
        await RecordAsync(api, HttpMethod.Get, MembersApi.InvitationsPath);
        await RecordAsync(api, HttpMethod.Post, MembersApi.WithdrawnPath, None.Add("site", "Site3"));
        await RecordAsync(api, HttpMethod.Get, MembersApi.InvitationsPath);
        await RecordAsync(api, HttpMethod.Post, MembersApi.RenewedPath);

        var line = await sites["Site1"].InviteAsync("Site4", TimeSpan.FromHours(1), ["127.0.0.1:7422"]);
        await sites.JoinAsync(line);
        var joined = new MembersApi("Site4", sites["Site4"], new LongCommands("Site4", time), hasOwnServer: false, time);
        var again = new ApiRequest(HttpMethod.Post, MembersApi.JoinedPath, None, MayChange: true) { Body = Wire.Raw(line.Text()) };
        _golden.Add("joined already", RecordedSites.Shown(await joined.AnswerAsync(again)));
        await RecordAsync(api, HttpMethod.Post, MembersApi.LeftPath);
        _golden.Check("api-members");
    }

    private async Task RecordAsync(MembersApi api, HttpMethod method, string path, ImmutableDictionary<string, string>? query = null)
    {
        var response = ApiConformance.Checked(method, path, await api.AnswerAsync(new(method, path, query ?? None, MayChange: true)));
        _golden.Add($"{method} {path}", Regex.Replace(RecordedSites.Shown(response), @"cheops1-[\w-]+", "<line>"));
    }
}

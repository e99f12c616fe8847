using System.Globalization;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Membership;
using Cheops.Proto;

namespace Cheops.Agent.Cli;

/// <summary><c>cheops invite</c>, <c>invites</c> and <c>leave</c>: how sites come to know each other.</summary>
internal static class MembershipCommands
{
    private static readonly Option For = new("--for", "TIME", "how long the invitation is good: 30m, 1h, 7d (default: 24h)");
    internal static readonly Option Address =
        new("--address", "HOST:PORT", "where others reach this site, if not at an address of this machine; several by commas");
    private static readonly Option Again = new("--again", "", "for a site that is known, and was away until its certificates ended: the machine that it is comes back in");
    private static readonly Option Count = new("--count", "N", "let up to N sites join whose names fit the pattern SITE, such as 'shop-*'");

    private static readonly Option Label = new("--label", "KEY=VALUE,…", "the new site's labels (default: those that its name has)");

    private static readonly Option Force = new("--force", "", "leave although no other site can be told, or a group of replicas still needs this one");

    public static readonly Command Invite = new()
    {
        Name = "invite",
        Summary = "let another site join: prints the line for it",
        Details = """
            Prints one line. At the machine that is to be the new site: cheops join 'THAT LINE'. It is good once, for that name,
            and a secret until it was used. Any site of a mesh can invite; nothing is edited at the others. The new machine must reach
            this one at TCP port 7422 (or that of CHEOPS_MESH_LISTEN). If others do not reach this site (NAT, a firewall), it has
            up to three others take the new one in, of which one must be up then. They are named, and 'cheops invites' there lists it.
            A site of CHEOPS_PEERS may be invited, too: it keeps all that it has, and proves its name from then on.
            Sites whose CHEOPS_ADMINS leaves this one out will not link the new one; they are named.
            With --count, one disk image can carry the line in CHEOPS_JOIN. Each box then takes its host name, and
            gets the labels of --label. This site must be reachable, and must have CHEOPS_ADMINS and CHEOPS_ALLOW.
            """,
        Positionals = [new("SITE", "the new site's name (its CHEOPS_SITE)")],
        Options = [For, Count, Label, Address, Again, CommonOptions.Output, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops invite Site2", "cheops invite Site2 --for 1h --address site1.example:7422",
            "cheops invite Site2 | ssh site2 cheops join",
            "cheops invite 'shop-*' --count 500 --for 30d --label kind=shop"],
        Run = InviteAsync,
    };

    public static readonly Command Invites = new()
    {
        Name = "invites",
        Summary = "list the invitations that this site gave",
        Options = [CommonOptions.Output, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops invites"],
        Run = ListAsync,
    };

    public static readonly Command Withdraw = new()
    {
        Name = "invites withdraw",
        Summary = "let nobody in any more with an invitation that is open",
        Positionals = [new("SITE", "the site that was invited, or the pattern of an invitation for many")],
        Options = [CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops invites withdraw Site2"],
        Run = WithdrawAsync,
    };

    public static readonly Command Leave = new()
    {
        Name = "leave",
        Summary = "let this site leave the mesh of invited sites",
        Details = """
            Its groups of replicas let it go, and nobody links it any more; it keeps its application's data. Sites that are away hear of it
            when they are back. To come back it needs a new invitation. For a site that is gone: cheops sites remove SITE, at one of the others.
            """,
        Options = [Force, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops leave"],
        Run = LeaveAsync,
    };

    private static async Task<int> InviteAsync(Invocation invocation)
    {
        if (SecondsOf(invocation.Value(For) ?? "24h") is not { } seconds) return invocation.Fail(ExitCode.Mistake, "--for: expected a number and s, m, h or d, such as 1h, at most 31d");
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        var site = invocation.Positionals[0];
        var more = Parameter(invocation, Count, "count") + Parameter(invocation, Label, "labels") + AddressOf(invocation);
        var query = string.Create(CultureInfo.InvariantCulture, $"site={Uri.EscapeDataString(site)}&seconds={seconds}");
        var reply = await client.PostAsync(
            $"{MembersApi.InvitationsPath}?{query}{(invocation.Has(Again) ? "&again=1" : "")}{more}", Bounds.JoinTimeMaxMs);

        // Settings that are to be copied get lines of their own.
        if (reply.Status == 422 && reply.Reason().Split(": CHEOPS_ADMINS=") is [var advice, var settings])
            return invocation.Fail(ExitCode.Mistake, $"{advice}:\nCHEOPS_ADMINS={settings.Replace(' ', '\n')}");
        if (reply.Status != 200) return Failed(invocation, reply);
        var invited = reply.Read<InviteResponse>();
        if (invocation.WantsJson)
        {
            await invocation.Out.WriteAsync(reply.Body);
            return ExitCode.Ok;
        }

        await invocation.Out.WriteLineAsync(invited.Line);
        if (invited.Takers.Length > 0)
        {
            await invocation.Error.WriteLineAsync(
                $"others do not reach this site: {site} enters by {invited.Takers}, where 'cheops invites' lists it");
        }

        if (invited.Note is { } note) await invocation.Error.WriteLineAsync(note);
        if (invited.NotHonouredBy is { } dissenting)
        {
            var names = string.Join(", ", dissenting);
            await invocation.Error.WriteLineAsync(
                $"{site} will not be linked with {names}, where this site's invitations do not count (CHEOPS_ADMINS there)");
        }

        await invocation.Error.WriteLineAsync(
            invocation.Value(Count) is { } count
                ? $"good for {count} sites like {site}, until {invited.Until:yyyy-MM-dd HH:mm} UTC; in their image: "
                    + "CHEOPS_JOIN=THE LINE ABOVE"
                : $"good once, for {site}, until {invited.Until:yyyy-MM-dd HH:mm} UTC; at that machine: cheops join 'THE LINE ABOVE'");
        return ExitCode.Ok;
    }

    internal static string AddressOf(Invocation invocation) => Parameter(invocation, Address, "address");

    private static string Parameter(Invocation invocation, Option option, string name) =>
        invocation.Value(option) is { } value ? $"&{name}={Uri.EscapeDataString(value)}" : "";

    private static string StateOf(InvitationInfo one) => one.Count is null ? one.State
        : $"{one.State}, {one.Joined} of {one.Count} joined{(one.Labels is null ? "" : $", {one.Labels}")}";

    internal static int? SecondsOf(string text)
    {
        if (text.Length < 2 || !int.TryParse(text.AsSpan(0, text.Length - 1), NumberStyles.None, CultureInfo.InvariantCulture, out var number)) return null;
        var seconds = text[^1] switch { 's' => 1L, 'm' => 60, 'h' => 3600, 'd' => 86_400, _ => 0 } * number;
        return seconds is > 0 and <= 31 * 86_400 ? (int)seconds : null;
    }

    internal static int Failed(Invocation invocation, ApiReply reply) =>
        invocation.Fail(reply.Status == 422 ? ExitCode.Mistake : ExitCode.Failed, reply.Reason());

    private static async Task<int> ListAsync(Invocation invocation)
    {
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        var reply = await client.GetAsync(MembersApi.InvitationsPath);
        if (reply.Status != 200) return Failed(invocation, reply);
        Screen.Print<InvitationsResponse>(invocation, reply, InvitationsTable, DrawInvitations);
        return ExitCode.Ok;
    }

    private static string InvitationsTable(InvitationsResponse list) => TextTable.Format(
        ["SITE", "STATE", "GOOD UNTIL"],
        [.. list.Invitations.Select(static one => new[] { one.Site, StateOf(one), $"{one.Until:yyyy-MM-dd HH:mm} UTC" })]);

    private static void DrawInvitations(Screen screen, InvitationsResponse list)
    {
        var table = new TerminalTable("SITE", "STATE", "EXPIRES");
        foreach (var one in list.Invitations)
        {
            var (state, since) = (one.State, screen.Since(one.Until));
            var expires = state is "used" or "withdrawn" ? "-" : since < TimeSpan.Zero ? $"in {Age.Of(-since)}" : $"{Age.Of(since)} ago";
            table.Add(one.Site, new(StateOf(one), state == "expired" ? Style.Warning : Style.Plain), expires);
        }

        screen.Add(table, "No invitations.");
    }

    private static async Task<int> WithdrawAsync(Invocation invocation)
    {
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        var reply = await client.PostAsync($"{MembersApi.WithdrawnPath}?site={Uri.EscapeDataString(invocation.Positionals[0])}");
        if (reply.Status != 200) return Failed(invocation, reply);
        await invocation.Out.WriteLineAsync($"nobody joins as {invocation.Positionals[0]} with that line any more");
        return ExitCode.Ok;
    }

    private static async Task<int> LeaveAsync(Invocation invocation)
    {
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        var reply = await client.PostAsync($"{MembersApi.LeftPath}{(invocation.Has(Force) ? "?force=1" : "")}", Bounds.SiteRemovalAnswerTimeMaxMs + Bounds.JoinTimeMaxMs);
        if (reply.Status != 200) return Failed(invocation, reply);
        var away = string.Join(", ", reply.Read<LeaveResponse>().Away);
        await invocation.Out.WriteLineAsync($"this site has left the mesh, and serves alone; to come back it needs a new invitation{(away.Length > 0 ? $". Away now, and told when they are back: {away}" : "")}");
        return ExitCode.Ok;
    }
}

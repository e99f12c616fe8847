using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Progress;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Text;
using Cheops.Agent.Transport;
using Cheops.Proto;
using Cheops.Proto.Scopes;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Membership;

/// <summary>Inviting, joining and leaving through the agent's API.</summary>
/// <param name="site">This site.</param>
/// <param name="members">Its membership.</param>
/// <param name="commands">Runs a join, which may take long.</param>
/// <param name="hasOwnServer">Whether the operator runs the nats-server of the sites that settings name.</param>
/// <param name="time">The clock.</param>
internal sealed class MembersApi(string site, Members members, LongCommands commands, bool hasOwnServer, TimeProvider time) : IApiSection
{
    /// <summary>How long an invitation is good when nothing else is said.</summary>
    private const int InvitationTimeMs = 24 * 3_600_000;

    /// <summary>
    /// The invitations: GET lists them, POST with <c>?site=…&amp;seconds=…&amp;address=…&amp;labels=…&amp;count=…</c> gives one.
    /// </summary>
    public const string InvitationsPath = "/_cheops/v1/invitations";

    /// <summary>POST with <c>?site=…</c> withdraws one.</summary>
    public const string WithdrawnPath = "/_cheops/v1/withdrawn-invitations";

    /// <summary>POST with <c>?site=…&amp;id=…</c> reopens a closed one.</summary>
    public const string ReopenedPath = "/_cheops/v1/reopened-invitations";

    /// <summary>POST with a line as body, and <c>?address=…</c>, joins.</summary>
    public const string JoinedPath = "/_cheops/v1/joined";

    /// <summary>POST leaves the mesh; <c>?force=1</c> also when no other site can be told.</summary>
    public const string LeftPath = "/_cheops/v1/left";

    /// <summary>POST renews the certificates of the links; <c>?key=1</c> the keys, too.</summary>
    public const string RenewedPath = "/_cheops/v1/renewed";

    /// <inheritdoc/>
    public ImmutableArray<string> Paths { get; } = [InvitationsPath, WithdrawnPath, ReopenedPath, JoinedPath, LeftPath, RenewedPath];

    /// <summary>Throws unless other sites accept this one's labels.</summary>
    public Action RequireAdmin { get; init; } = static () => { };

    /// <summary>Begins a renewal of the sealing key; null at a site that has nobody to replicate with.</summary>
    public Func<ISealingRenewal?> Sealing { get; init; } = static () => null;

    /// <inheritdoc/>
    public async ValueTask<ApiAnswer> AnswerAsync(ApiRequest request)
    {
        if (request.Path == InvitationsPath && request.Method is HttpMethod.Get or HttpMethod.Head)
            return List(request.Query.GetValueOrDefault("site", ""));
        if (request.Method != HttpMethod.Post)
            return Failure(405, "method-not-allowed", "Method not allowed", $"{request.Path} takes POST");
        if (!request.MayChange)
            return Failure(
                403, "not-local", "Only from this machine", "membership can be changed only from the agent's machine. Log in there");
        return await (request.Path == JoinedPath
            ? commands.RunAsync(request, "join", site, progress => ChangeAsync(request, progress))
            : ChangeAsync(request, null));
    }

    private async Task<ApiAnswer> ChangeAsync(ApiRequest request, CommandProgress? progress)
    {
        try
        {
            // Off the thread that reads from sockets: there are keys to make and files to write.
            await Scheduling.Yield();
            return request.Path switch
            {
                InvitationsPath => await InviteAsync(request.Query),
                WithdrawnPath => Withdraw(request.Query.GetValueOrDefault("site", "")),
                ReopenedPath => Reopen(request.Query),
                JoinedPath => await JoinAsync(request, progress),
                LeftPath => await LeaveAsync(request.Query.GetValueOrDefault("force", "") is "1" or "true"),
                RenewedPath => await RenewAsync(request.Query.GetValueOrDefault("key", "") is "1" or "true"),
                _ => Failure(404, "not-found", "Not found", string.Join(", ", Paths)),
            };
        }
        catch (JoinException e)
        {
            return Failure(e.IsFinal ? 422 : 409, "not-done", "The command failed", e.Message);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return Failure(500, "not-done", "The command failed", e.Message);
        }
    }

    private async Task<ApiAnswer> InviteAsync(ImmutableDictionary<string, string> query)
    {
        var name = query.GetValueOrDefault("site", "");
        if (!int.TryParse(query.GetValueOrDefault("seconds", $"{InvitationTimeMs / 1000}"), NumberStyles.None, CultureInfo.InvariantCulture,
            out var seconds)
            || seconds is 0 or > 31 * 86_400)
            return Failure(422, "bad-query", "Invalid duration", "seconds must be a number from 1 to 2678400 (31 days)");
        if (Addresses(query, out var addresses) is { } wrong) return wrong;
        var line = await InviteAsync(name, TimeSpan.FromSeconds(seconds), addresses, query);
        var isInviter = line.Inviter == site;
        return ApiAnswer.Json(200, new InviteResponse
        {
            Site = name,
            Line = line.Text(),
            Takers = isInviter ? "" : string.Join(", ", line.All.Select(one => one.Inviter)),
            Until = time.GetUtcNow().AddSeconds(seconds),
            Note = hasOwnServer && isInviter
                ? "the server of CHEOPS_NATS_URL needs no change: the agent runs another one for invited sites. "
                    + $"Allow TCP to it at {string.Join(", ", line.Addresses)}"
                : null,
            Addresses = [.. line.Addresses],
            NotHonouredBy = Omitted.IfEmpty([.. members.NotHonouredBy]),
        });
    }

    private async Task<JoinLine> InviteAsync(
        string name, TimeSpan life, ImmutableArray<string> addresses, ImmutableDictionary<string, string> query)
    {
        var (again, said) = (query.GetValueOrDefault("again", "") is "1" or "true", query.GetValueOrDefault("labels"));
        if (Labels.None.TryChange(said ?? "", out var labels) is { } mistake) throw new JoinException(mistake, isFinal: true);
        if (members.HasOthers && (said is not null || query.ContainsKey("count"))) RequireAdmin();
        if (!query.TryGetValue("count", out var number))
        {
            if (SiteNames.IsPattern(name))
                throw new JoinException($"{name} is a pattern. Add --count N for the number of sites that may join", isFinal: true);
            var line = await members.InviteAsync(name, life, addresses, again);
            if (said is not null) members.Label(name, labels);
            return line;
        }

        return !again && int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var count)
            && count is > 0 and < Bounds.MembersMax
            ? await members.InviteManyAsync(name, count, labels, life, addresses)
            : throw new JoinException(
                $"--count takes a number from 1 to {Bounds.MembersMax - 1}, and cannot be combined with --again", isFinal: true);
    }

    private ApiAnswer? Addresses(ImmutableDictionary<string, string> query, out ImmutableArray<string> addresses)
    {
        addresses =
            [.. query.GetValueOrDefault("address", "").Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)];
        return addresses.Select(address => HostPort.TryParse(address, out _)).FirstOrDefault(wrong => wrong is not null) is { } mistake
            ? Failure(422, "bad-query", "Invalid address", mistake)
            : null;
    }

    private ApiAnswer List(string about)
    {
        var now = time.GetUtcNow().ToUnixTimeMilliseconds();
        var invitations = (members.State?.Invitations ?? []).Select(one => InfoOf(one, now));
        return ApiAnswer.Json(200, new InvitationsResponse { Invitations = invitations, Warning = members.WarningAbout(about) });
    }

    private ApiAnswer Reopen(ImmutableDictionary<string, string> query)
    {
        var reopened = members.Reopen(query.GetValueOrDefault("site", ""), query.GetValueOrDefault("id", ""));
        return ApiAnswer.Json(200, new InvitationsResponse { Invitations = [InfoOf(reopened, time.GetUtcNow().ToUnixTimeMilliseconds())] });
    }

    private static InvitationInfo InfoOf(Invitation invitation, long nowUnixMs) => new()
    {
        Site = invitation.Site,
        State = StateOf(invitation, nowUnixMs),
        Until = DateTimeOffset.FromUnixTimeMilliseconds(invitation.Until),
        Count = invitation.IsForMany ? invitation.Count : null,
        Joined = invitation.IsForMany ? invitation.Users.Length : null,
        Labels = Omitted.IfEmpty(invitation.Labels.ToString()),
        Id = invitation.IsClosed && invitation.IsPending(nowUnixMs) ? invitation.Id : null,
    };

    private static string StateOf(Invitation invitation, long nowUnixMs) =>
        invitation.IsClosed && invitation.IsPending(nowUnixMs) ? "closed"
        : invitation.IsForKnown ? "for the known site"
        : invitation.UsedBy.Length > 0 || (invitation.IsForMany && invitation.Users.Length == invitation.Count) ? "used"
        : invitation.IsWithdrawn ? "withdrawn"
        : invitation.IsOpen(nowUnixMs) ? "open"
        : "expired";

    private ApiAnswer Withdraw(string name) => members.Withdraw(name)
        ? ApiAnswer.Json(200, new WithdrawResponse { Site = name })
        : Failure(422, "not-done", "The command failed",
            $"{site} has no open invitation for '{Shown.Of(name)}'. Run 'cheops invites' to list them. "
            + "If another site issued the invitation, withdraw it there");

    private async Task<ApiAnswer> JoinAsync(ApiRequest request, CommandProgress? progress)
    {
        if (JoinLine.TryRead(Encoding.UTF8.GetString(request.Body.Span), out var line) is { } mistake)
            return Failure(422, "not-done", "The command failed", mistake);
        if (Addresses(request.Query, out var addresses) is { } wrong) return wrong;
        var isNew = await members.JoinAsync(line!, addresses, CancellationToken.None, progress);
        string[] others = [.. (members.State?.Others ?? []).Select(other => other.Site).Order(StringComparer.Ordinal)];
        return ApiAnswer.Json(200, new JoinResponse
        {
            Site = site,
            New = isNew,
            Inviter = line!.Inviter,
            Sites = others,
            Barred = Omitted.IfEmpty(Array.FindAll(others, other => members.BarOf(other) is not null)),
        });
    }

    private async Task<ApiAnswer> LeaveAsync(bool force)
    {
        var away = await members.LeaveAsync(force);
        return ApiAnswer.Json(200, new LeaveResponse { Site = site, Away = [.. away] });
    }

    private async Task<ApiAnswer> RenewAsync(bool key)
    {
        var sealing = key ? Sealing() : null;
        var response = new RenewResponse { Site = site, KeepsLinkKeys = sealing is not null && !members.HasOthers };
        if (response.KeepsLinkKeys) sealing!.Begin();
        else if (key) response.Missing = await members.RenewKeyAsync(sealing);
        else (response.Renewed, response.Missing) = await members.RenewAsync();
        if (sealing is not null) await sealing.FinishAsync(response);
        return ApiAnswer.Json(200, response);
    }

    private ApiAnswer Failure(int status, string kind, string title, string detail) => ApiAnswer.Failure(site, status, kind, title, detail);
}

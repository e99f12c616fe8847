using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Mesh;
using Cheops.Agent.Mesh.Nats;
using Cheops.Agent.Progress;
using Cheops.Agent.Transport;
using Cheops.Proto;

namespace Cheops.Agent.Membership;

/// <summary>A site cannot join, or not now.</summary>
/// <param name="detail">Why, and what to do.</param>
/// <param name="isFinal">Whether trying again with the same line is in vain.</param>
internal sealed class JoinException(string detail, bool isFinal) : IOException(detail)
{
    /// <summary>Whether trying again with the same line is in vain.</summary>
    public bool IsFinal { get; } = isFinal;

    /// <summary>Whether it is final only until a reload changes this site's settings.</summary>
    public bool IsOfSettings { get; init; }
}

/// <summary>How a site becomes a member: by itself, or by the line of another one's invitation.</summary>
internal static class Joining
{
    /// <summary>How often a newcomer tries the addresses of a line while the site there is not ready.</summary>
    private const int JoinRoundsMax = 16;

    /// <summary>The port of links where settings name none.</summary>
    public const int DefaultPort = 7422;

    /// <summary>The membership of a site that knows nobody yet.</summary>
    /// <param name="site">The site.</param>
    /// <param name="listen">Where links of invited sites arrive.</param>
    public static MemberState Found(string site, IPEndPoint listen)
    {
        using var authority = SiteAuthority.Make();
        var linkKey = SiteAuthority.NewKey();
        var facts = new SiteFacts
        {
            Site = site,
            Number = 1,
            Joined = 1,
            AdmittedBy = "",
            Addresses = OwnAddresses.Of(listen, []),
            Authority = authority.Certificate,
            LinkKey = SiteAuthority.PublicKeyOf(linkKey),
        };
        var own = SiteEntry.Make(facts, authority.Sign);
        return new MemberState { AuthorityKey = authority.PrivateKey, LinkKey = linkKey, Own = own, Listen = listen.ToString() }
            .WithOwn(own);
    }

    /// <summary>What speaks against joining with a line at a site as it is now; null for nothing.</summary>
    /// <param name="state">Its membership; null for none.</param>
    /// <param name="listed">The invited sites that its settings list; null for all.</param>
    /// <param name="line">The line.</param>
    public static JoinException? Obstacle(MemberState? state, IReadOnlyCollection<string>? listed, JoinLine line)
    {
        if (listed is not null && !listed.Contains(line.Inviter))
            return new($"{line.Inviter} would not be linked: {Unlisted(line.Inviter)}", isFinal: true) { IsOfSettings = true };
        if (state is null || !state.Others.Any() || state.Others.Any(one => one.Key == line.InviterKey)) return null;
        var others = string.Join(", ", state.Others.Select(one => one.Site).Order(StringComparer.Ordinal));
        return new(
            $"this site is in a mesh already, with {others}; to go to that of {line.Inviter}, leave first: cheops leave", isFinal: true);
    }

    /// <summary>Tells that a site is not listed here, and what to do.</summary>
    public static string Unlisted(string site) => $"CHEOPS_ADMIT does not list it here; add {site} there (listed:{site},...), then reload the agent";

    /// <summary>Whether a site came by a line.</summary>
    public static bool HasEntered(MemberState? state, JoinLine line) => line.All.Any(one => state?.EnteredBy == one.Id);

    /// <summary>Enters with a line. What it needs of this site was kept before: who asks again is known by its key.</summary>
    /// <param name="state">This site's membership.</param>
    /// <param name="forGroups">Told in the first entry already, since the machine may be switched off before it tells another.</param>
    /// <param name="line">The line.</param>
    /// <param name="time">The clock.</param>
    /// <param name="warn">Told what a person should know of, though it works.</param>
    /// <param name="cancellation">Ends the waiting.</param>
    /// <param name="progress">Told the phases; null when nobody looks.</param>
    /// <returns>Gives a membership all that is known there, by a policy. The result is to be kept.</returns>
    /// <exception cref="JoinException">It was not let in.</exception>
    public static async Task<Func<MemberState, SitePolicy, MemberState>> EnterAsync(
        MemberState state, GroupFacts forGroups, JoinLine line, TimeProvider time, Action<string> warn, CancellationToken cancellation,
        CommandProgress? progress = null)
    {
        try
        {
            return await EnterAtAsync(state, forGroups, line, time, warn, progress, cancellation);
        }
        catch (JoinException e) when (!e.IsFinal && line.Else is not null && !cancellation.IsCancellationRequested)
        {
            warn($"{e.Message}. {line.Else.Inviter} is asked");
            return await EnterAsync(state, forGroups, line.Else, time, warn, cancellation, progress);
        }
    }

    private static async Task<Func<MemberState, SitePolicy, MemberState>> EnterAtAsync(
        MemberState state, GroupFacts forGroups, JoinLine line, TimeProvider time, Action<string> warn, CommandProgress? progress,
        CancellationToken cancellation)
    {
        using var certificate = Certificate(line);

        // The server there may be started again just now, since another site comes or goes; asking twice does no harm.
        for (var left = 2; ; left--)
        {
            using var bound = new CancellationTokenSource(TimeSpan.FromMilliseconds(Bounds.JoinTalkTimeMaxMs), time);
            using var both = CancellationTokenSource.CreateLinkedTokenSource(bound.Token, cancellation);
            try
            {
                return await TalkAsync(state, forGroups, line, certificate, time, warn, progress, both.Token);
            }
            catch (LeafException e) when (left == 0 || cancellation.IsCancellationRequested)
            {
                throw new JoinException($"{line.Inviter} gave no answer ({e.Message}); say it again: the line stays good for this site", isFinal: false);
            }
            catch (LeafException)
            {
                // Once more.
            }
        }
    }

    private static async Task<Func<MemberState, SitePolicy, MemberState>> TalkAsync(
        MemberState state, GroupFacts forGroups, JoinLine line, X509Certificate2 certificate, TimeProvider time, Action<string> warn,
        CommandProgress? progress, CancellationToken cancellation)
    {
        progress?.Enter(Phase.Connecting, [line.Inviter]);
        await using var call = await ConnectAsync(line, certificate, time, cancellation);
        progress?.Enter(Phase.Joining, [line.Inviter]);
        var greeting = JoinTalk.ReadGreeting(await call.AskAsync(JoinTalk.Greet, default, cancellation), out var refusal) ?? throw Refused(refusal, line);
        CheckClock(greeting.Time, line, time, warn);
        using var authority = SiteAuthority.Open(state);
        var own = SiteEntry.Make(
            state.Own.Facts with
            {
                Number = state.Own.Facts.Number + 1,
                Joined = greeting.Joined,
                Since = state.EnteredBy.Length > 0 ? state.Own.Facts.Since : greeting.Time,
                AdmittedBy = line.Inviter,
                InvitedBy = line.AskedBy,
                Addresses = OwnAddresses.Of(IPEndPoint.Parse(state.Listen), state.GivenAddresses),
                ForGroups = forGroups,
            },
            authority.Sign);
        var answer = SiteEntry.Read(greeting.Entry) is { } inviter && inviter.Key == line.InviterKey
            ? await call.AskAsync(JoinTalk.Exchange, JoinTalk.AskExchange(own, authority.IssueFor(inviter, time.GetUtcNow())), cancellation)
            : await call.AskAsync(JoinTalk.Enter, own.Written, cancellation);
        var welcome = JoinTalk.ReadWelcome(answer, out refusal) ?? throw Refused(refusal, line);
        return (now, policy) => now.WithOwn(own).Enter(welcome, policy) with
        {
            EnteredBy = line.Id,
            Certificates = welcome.Certificates.ToImmutableDictionary(one => one.By),
        };
    }

    private static JoinException Refused(string why, JoinLine line) => why.Length > 0
        ? new(why, isFinal: !JoinTalk.IsPostponed(line.Inviter, why))
        : new($"{line.Inviter} answered what this Cheops does not understand: install the same version at both sites", isFinal: false);

    private static X509Certificate2 Certificate(JoinLine line)
    {
        try
        {
            return SiteAuthority.PairWithNumber(line.Certificate, line.Key);
        }
        catch (CryptographicException)
        {
            throw new JoinException("the line is damaged; copy it anew", isFinal: true);
        }
    }

    private static async Task<LeafCall> ConnectAsync(JoinLine line, X509Certificate2 certificate, TimeProvider time, CancellationToken cancellation)
    {
        // The server there may not listen yet, or be started again just now since another site comes or goes.
        var failures = new ConcurrentDictionary<string, LeafException>();
        string[] left = [.. line.Addresses];
        for (var round = 1; round <= JoinRoundsMax && left.Length > 0; round++)
        {
            if (round > 1) await Task.Delay(TimeSpan.FromMilliseconds(Bounds.JoinRoundPauseMs), time, CancellationToken.None);

            // Side by side, each a moment after the one before: addresses that lead nowhere must not use up the time.
            using var found = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            var calls = (await Task.WhenAll(left.Select((address, turn) => TryAsync(address, turn, found)))).OfType<LeafCall>().ToArray();
            foreach (var spare in calls.Skip(1)) await spare.DisposeAsync();
            if (calls.Length > 0) return calls[0];
            left = [.. left.Where(address => failures[address].IsTransient && !cancellation.IsCancellationRequested)];
        }

        // The one that came furthest says most. A later address may be a private one, at which another site is found from here.
        var failed = line.Addresses.Select(address => failures[address]).ToArray();
        var worst = failed.Where(one => one == failed[0] || one.Failure != LeafFailure.WrongSite).MaxBy(one => one.Failure)!;
        var all = string.Join("; ", failed.Select(one => one.Message));
        throw worst.Failure switch
        {
            LeafFailure.NotReached or LeafFailure.BrokenOff => new JoinException(
                $"{line.Inviter} is not reached ({all}): is its agent running, and does the network let TCP through to that port? Another address of it: cheops invite {line.Site} --address HOST:PORT, there", isFinal: false),
            LeafFailure.WrongPort => new JoinException($"{line.Inviter} is not found ({all}); at {line.Inviter}, cheops invite {line.Site} --address HOST:PORT names the right one", isFinal: false),

            // Neither is the inviting agent's word. Its address may be another machine's for a while, and its server may lag behind it.
            LeafFailure.WrongSite => new JoinException(
                $"{line.Inviter} is not found ({all}): it was set up anew since, or the address belongs to another site now. "
                + $"If that lasts, ask for a new invitation: cheops invite {line.Site}",
                isFinal: false),
            LeafFailure.Refused => new JoinException(
                $"the server of {line.Inviter} does not know the invitation ({all}): it is starting or busy, or the invitation has ended "
                + $"long ago. If that lasts, ask for a new one: cheops invite {line.Site}",
                isFinal: false),
            _ => new JoinException($"the agent of {line.Inviter} does not answer ({all}): is it running?", isFinal: false),
        };

        async Task<LeafCall?> TryAsync(string address, int turn, CancellationTokenSource found)
        {
            HostPort.TryParse(address, out var at);
            await Task.Delay(TimeSpan.FromMilliseconds(turn * Bounds.JoinRoundPauseMs), time, found.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            try
            {
                var call = await LeafCall.ConnectAsync(at.Host, at.Port, certificate, IsInviter, found.Token);
                await found.CancelAsync();
                return call;
            }
            catch (LeafException e)
            {
                failures[address] = e;
                return null;
            }
        }

        bool IsInviter(X509Certificate2 authority) => SiteEntry.KeyOf(authority) == line.InviterKey;
    }

    private static void CheckClock(long there, JoinLine line, TimeProvider time, Action<string> warn)
    {
        var now = time.GetUtcNow();
        var ahead = now - DateTimeOffset.FromUnixTimeMilliseconds(there);
        var told = $"the clock here is {Math.Abs(ahead.TotalMinutes):0} minutes {(ahead > TimeSpan.Zero ? "ahead of" : "behind")} that of {line.Inviter} (here it is {Invitation.Time(now.ToUnixTimeMilliseconds())})";
        if (Math.Abs(ahead.TotalMilliseconds) > Bounds.ClockWrongMaxMs)
            throw new JoinException($"{told}: certificates between the sites would not hold. Set the clock that is wrong, then say it again", isFinal: false);
        if (Math.Abs(ahead.TotalMinutes) > 1) warn($"{told}: set the one that is wrong");
    }
}

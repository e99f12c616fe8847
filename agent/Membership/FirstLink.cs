using System.Security.Cryptography;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Membership;

/// <summary>
/// Gets a newcomer its first lasting link. News and certificates travel over links only, and a welcome may lead to none: it has no
/// certificates of neighbours that are down or join at the same time, and the next newcomer may give the inviting site other neighbours.
/// The invitation still opens its door then, so the newcomer joins again with it. The membership keeps it until then, across restarts.
/// </summary>
/// <param name="parts">What membership is made from.</param>
/// <param name="kept">The membership.</param>
/// <param name="enterAgain">Joins again with a line.</param>
/// <param name="closing">Ends everything.</param>
internal sealed class FirstLink(MembersParts parts, KeptMembership kept, Func<JoinLine, Task> enterAgain, CancellationToken closing)
{
    /// <summary>For how long a link must hold until the newcomer surely has the news and the certificates of its neighbours.</summary>
    private const int HeldMs = 60_000;

    private static readonly TimeSpan Eager = TimeSpan.FromHours(1);
    private static readonly Backoff EagerPauses = new(3_000, 30_000), LatePauses = new(30_000, 600_000);

    /// <summary>Watches until a link has held, and then forgets the line.</summary>
    /// <param name="line">The line with which this site has joined.</param>
    public async Task WatchAsync(JoinLine line)
    {
        var begun = parts.Time.GetTimestamp();
        var (upMs, downMs, pauseMs) = (0, 0, EagerPauses.MinMs);
        while (upMs < HeldMs)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(Bounds.MemberTickMs), parts.Time, closing).IgnoringErrors();
            if (closing.IsCancellationRequested || kept.State is not { } state || state.FirstLine?.Id != line.Id) return;

            // The door has ended with the key that gave it.
            if (state.Catalog.RemovalOf(line.InviterKey) is not null) break;
            (upMs, downMs) = IsLinked(state, line) ? (upMs + Bounds.MemberTickMs, 0) : (0, downMs + Bounds.MemberTickMs);
            if (downMs < pauseMs) continue;
            (downMs, pauseMs) = (0, (parts.Time.GetElapsedTime(begun) < Eager ? EagerPauses : LatePauses).After(pauseMs));
            if (!await TryAsync(state, line)) break;
        }

        Forget(line);
    }

    private void Forget(JoinLine line)
    {
        try
        {
            kept.Note(now => now.FirstLine?.Id == line.Id ? now with { FirstLine = null } : now);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The site has left, or its disk fails. If the line stays, it is watched again.
        }
    }

    // False when a further try is in vain.
    private async Task<bool> TryAsync(MemberState state, JoinLine line)
    {
        // A suspended site has no links, and joining again would not end that.
        if (state.Distrust.Has(line.InviterKey) || state.Distrust.Has(state.Own.Key)) return false;
        try
        {
            var welcome = await parts.AskAgain(state, line, closing);
            if (kept.State is not { } now || IsLinked(now, line) || now.Distrust != state.Distrust) return true;
            if (!IsStranded(now, kept.NeighbourhoodOf(now), welcome, line.InviterKey)) return true;
            await enterAgain(line);
            parts.Tell($"no link came up, so this site joined the mesh of {line.Inviter} again");
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException or OperationCanceledException)
        {
            // The inviting site may be down too, which is reported elsewhere.
            return e is not JoinException { IsFinal: true };
        }
    }

    private bool IsLinked(MemberState state, JoinLine line) => kept.UpNow(state).Any(other => Leads(state, other, line.InviterKey));

    // A link from a later newcomer proves nothing: the two may have only each other.
    private static bool Leads(MemberState state, SiteEntry other, string inviter) => other.Key == inviter || state.Own.Dials(other);

    /// <summary>Whether a newcomer has neighbours that are up, and will get a link with none of them by waiting.</summary>
    /// <param name="state">Its membership.</param>
    /// <param name="here">The neighbourhood as it knows it.</param>
    /// <param name="welcome">What the inviting site tells now. It has certificates of that site, and of the neighbours that are up.</param>
    /// <param name="inviter">The key of the inviting site.</param>
    internal static bool IsStranded(MemberState state, Neighbourhood here, Welcome welcome, string inviter)
    {
        var there = here.Of(welcome.Catalog);
        var up = welcome.Certificates.Select(one => one.By)
            .Where(key => key != inviter || (welcome.Catalog.Of(key) is { } entry && there.AreLinked(state.Own, entry))).ToArray();
        return up.Length > 0 && !up.Any(key => state.Certificates.ContainsKey(key)
            && state.Catalog.Of(key) is { } other && here.AreLinked(state.Own, other) && Leads(state, other, inviter));
    }
}

using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Identity;
using Cheops.Agent.Profiles;
using Cheops.Agent.Requests;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Support;
using Cheops.Proto;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Spread.Mirrors;

/// <summary>
/// Keeps the mirrors of this site's resources up to date from its service's responses. A resource that was changed is read again as the
/// user who changed it, and one that is gone is forgotten.
/// </summary>
/// <param name="readers">Who may read it.</param>
/// <param name="shown">Is told what other sites respond.</param>
internal sealed class MirrorRefresher(string site, MirrorStore mirrors, MirrorReaders readers, MirrorsShown shown, TimeProvider time)
    : ISeesAnswers
{
    /// <summary>The least time between two refreshes of a mirror that reads cause.</summary>
    private const int MirrorRefreshMs = 5_000;

    /// <summary>Most mirrors that are refreshed after the deletion of a container or a collection.</summary>
    private const int MirrorRefreshesMax = 64;

    private static readonly CallLimits Limits = new(Bounds.MirrorTextSizeMax, Timeouts.ListHeadsMs);

    /// <inheritdoc/>
    public bool Concerns(in PlannedRequest request, int status)
    {
        if (!mirrors.HasOwn) return false;
        if (request.Exchange.Request.Method == HttpMethod.Delete && status is >= 200 and < 300) return true;
        if (mirrors.OwnAt(request.Service, request.Exchange.Path) is not { } mirror) return false;
        if (status is < 200 or >= 300) return status is 404 or 410;
        return !RequestPlanner.IsRead(request.Exchange.Request) || NowMs - mirror.HeardUnixMs > MirrorRefreshMs;
    }

    private long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <inheritdoc/>
    public void SeeOf(string there, in PlannedRequest request, int status) => shown.NoteResponse(there, request, status);

    /// <inheritdoc/>
    public bool Knows(string service, ReadOnlySpan<byte> path) => !mirrors.At(service, path).IsEmpty;

    /// <inheritdoc/>
    public async ValueTask SeeAsync(SiteClient siteClient, PlannedRequest request, int status)
    {
        var isChange = status < 300 && !RequestPlanner.IsRead(request.Exchange.Request);
        var isDeletion = isChange && request.Exchange.Request.Method == HttpMethod.Delete
            && request.Profile.Paths.Match(request.Exchange.Path).Kind != PathKind.Action;
        if (mirrors.OwnAt(request.Service, request.Exchange.Path) is { } mirror)
            await LookAsync(siteClient, request, mirror with { IsEnding = mirror.IsEnding || isDeletion }, isChange);
        if (!isDeletion) return;

        // With a namespace goes what is in it, in a while; of a collection, perhaps not all was meant.
        var path = Encoding.ASCII.GetString(request.Exchange.Path.TrimEnd((byte)'/')) + "/";
        var isOfOne = request.Profile.Paths.Match(request.Exchange.Path).Kind == PathKind.Item;
        var inside = mirrors.Own.Where(one => one.Service == request.Service && one.Path.StartsWith(path, StringComparison.Ordinal));
        foreach (var below in inside.Take(MirrorRefreshesMax).ToArray())
            await LookAsync(siteClient, request, below with { IsEnding = below.IsEnding || isOfOne });
    }

    /// <summary>Looks at something of this site, as whoever has sent a request, and notes what it is.</summary>
    /// <param name="mirror">What is known of it.</param>
    /// <param name="isChange">Whether the service has executed a change, so that the state that is kept is out of date.</param>
    /// <returns>Whether it is there, and noted.</returns>
    public async Task<bool> LookAsync(SiteClient siteClient, PlannedRequest request, Mirror mirror, bool isChange = true)
    {
        var isDeleted = mirror.IsEnding || (isChange && request.Exchange.Request.Method == HttpMethod.Delete);
        var view = new View(await readers.OfAsync(request), mirror.Readers, isDeleted);
        var question = new Question(Encoding.ASCII.GetBytes(mirror.Path));
        (view, var publicRead) = MayBePublic(request, view)
            ? await ReadAnonymouslyAsync(siteClient, request, question, view) : (view, null);
        using var anonymous = publicRead;
        var replaces = isChange || MirrorReaders.Replaces(view.Client, view.Before);
        if (!replaces && !view.WouldFind) return false;
        using var asked = anonymous?.Take() ?? new AskedSite(site, await siteClient.AskAsync(request, site, question));
        if (!asked.Has || !replaces) return await NoteWithoutStateAsync(mirror, view, asked, isChange);
        var text = await ReadStateAsync(asked);
        if (!MayKeep(text.Span, mirror, view)) text = default;
        return await mirrors.PutOwnAsync(mirror with { HeardUnixMs = NowMs, Text = text, Readers = view.After });
    }

    private static bool MayBePublic(in PlannedRequest request, View view) =>
        request.Profile.Identity == IdentityRule.PassCredential && request.Exchange.SignedIn is null
        && (view.Client == MirrorReaders.Anybody || view.Before == MirrorReaders.Anybody);

    // Any header may be a credential, so only a request without them shows what anybody may read. The site is null unless it shows it.
    private async ValueTask<(View, AskedSite?)> ReadAnonymouslyAsync(
        SiteClient siteClient, PlannedRequest request, Question question, View view)
    {
        using var asked = new AskedSite(site, await siteClient.AskAsync(request, site, question with { IsAnonymous = true }));
        var seen = new View(
            Client: asked.Has ? MirrorReaders.Anybody : MirrorReaders.Nobody,
            Before: asked.Status is >= 300 and < 500 and not 429 ? MirrorReaders.Nobody : view.Before,
            IsDeleted: view.IsDeleted || (asked.HasNone && view.Before == MirrorReaders.Anybody));
        return (seen, asked.Has ? asked.Take() : null);
    }

    private async Task<bool> NoteWithoutStateAsync(Mirror mirror, View view, SiteObservation seen, bool isChange)
    {
        if (seen.HasNone && view.WouldFind)
        {
            await mirrors.RemoveAsync(mirror);
            return false;
        }

        // A role may allow a create or a deletion without the read.
        if (isChange && seen.Status == 403 && (mirror.IsEnding || !mirror.Creator.IsEmpty))
            return await mirrors.PutOwnAsync(mirror with { HeardUnixMs = NowMs, Readers = view.After });

        // The resource is no longer for anybody, whichever client has noticed that.
        if (view.Before != mirror.Readers) await mirrors.PutOwnAsync(mirror with { Readers = view.Before });
        return false;
    }

    private static async ValueTask<ReadOnlyMemory<byte>> ReadStateAsync(AskedSite asked)
    {
        try
        {
            return (await asked.KeepAsync(Limits)).Body;
        }
        catch (IOException)
        {
            // A resource that is too large is mirrored without its state.
            return default;
        }
    }

    // A state that others may not read in clear is not kept at their sites either.
    private static bool MayKeep(ReadOnlySpan<byte> text, Mirror mirror, View view) =>
        text is [(byte)'{', ..] && !mirror.Path.Split('/').Any(CredentialNames.Has) && MirrorReaders.May(view.Client, view.After);

    /// <param name="Client">The readers that have the client's view.</param>
    /// <param name="Before">The readers of the state that is kept.</param>
    /// <param name="IsDeleted">Whether other signs show that a 404 means a deletion.</param>
    private readonly record struct View(string Client, string Before, bool IsDeleted)
    {
        /// <summary>Whether a 404 says that the resource is gone, and not only hidden from the client.</summary>
        public bool WouldFind => IsDeleted || MirrorReaders.WouldFind(Client, Before);

        public string After => MirrorReaders.After(Client, Before);
    }
}

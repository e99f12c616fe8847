using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Identity;
using Cheops.Agent.Profiles;
using Cheops.Agent.Requests;
using Cheops.Agent.Spread.Fetching;
using Cheops.Agent.Support;
using Cheops.Proto;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Spread.Known;

/// <summary>
/// Notices at this site's answers what becomes of its things that others know: what was changed is looked at, as whoever changed it, and what is not there any
/// more is forgotten.
/// </summary>
/// <param name="site">This site.</param>
/// <param name="things">What is known.</param>
/// <param name="readers">Who may read it.</param>
/// <param name="shown">Is told what other sites respond.</param>
/// <param name="time">The clock.</param>
internal sealed class KnownLooks(string site, KnownThings things, KnownReaders readers, KnownShown shown, TimeProvider time) : ISeesAnswers
{
    private static readonly CallLimits Limits = new(Bounds.KnownTextSizeMax, Timeouts.ListHeadsMs);

    /// <inheritdoc/>
    public bool Concerns(in PlannedRequest request, int status)
    {
        if (!things.HasOwn) return false;
        if (request.Exchange.Request.Method == HttpMethod.Delete && status is >= 200 and < 300) return true;
        if (things.OwnAt(request.Service, request.Exchange.Path) is not { } thing) return false;
        return status is 404 or 410 || (status is >= 200 and < 300 && (!RequestPlanner.IsRead(request.Exchange.Request) || NowMs - thing.HeardUnixMs > Bounds.KnownLookAgainMs));
    }

    private long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <inheritdoc/>
    public void SeeOf(string there, in PlannedRequest request, int status) => shown.NoteResponse(there, request, status);

    /// <inheritdoc/>
    public bool Knows(string service, ReadOnlySpan<byte> path) => !things.At(service, path).IsEmpty;

    /// <inheritdoc/>
    public async ValueTask SeeAsync(SiteClient siteClient, PlannedRequest request, int status)
    {
        // What is known is on the disk: not on a thread that serves sockets.
        await Scheduling.Yield();
        var isChange = status < 300 && !RequestPlanner.IsRead(request.Exchange.Request);
        var isDeletion = isChange && request.Exchange.Request.Method == HttpMethod.Delete
            && request.Profile.Paths.Match(request.Exchange.Path).Kind != PathKind.Action;
        if (things.OwnAt(request.Service, request.Exchange.Path) is { } thing)
            await LookAsync(siteClient, request, thing with { IsEnding = thing.IsEnding || isDeletion }, isChange);
        if (!isDeletion) return;

        // With a namespace goes what is in it, in a while; of a collection, perhaps not all was meant.
        var path = Encoding.ASCII.GetString(request.Exchange.Path.TrimEnd((byte)'/')) + "/";
        var isOfOne = request.Profile.Paths.Match(request.Exchange.Path).Kind == PathKind.Item;
        foreach (var below in things.Own.Where(one => one.Service == request.Service && one.Path.StartsWith(path, StringComparison.Ordinal)).Take(Bounds.KnownLooksMax).ToArray())
            await LookAsync(siteClient, request, below with { IsEnding = below.IsEnding || isOfOne });
    }

    /// <summary>Looks at something of this site, as whoever has sent a request, and notes what it is.</summary>
    /// <param name="request">The request.</param>
    /// <param name="thing">What is known of it.</param>
    /// <param name="isChange">Whether the service has executed a change, so that the state that is kept is out of date.</param>
    /// <returns>Whether it is there, and noted.</returns>
    public async Task<bool> LookAsync(SiteClient siteClient, PlannedRequest request, KnownThing thing, bool isChange = true)
    {
        var (client, before) = (await readers.OfAsync(request), thing.Readers);
        var question = new Question(Encoding.ASCII.GetBytes(thing.Path));
        var wouldFind = thing.IsEnding || (isChange && request.Exchange.Request.Method == HttpMethod.Delete);
        AskedSite? asked = null;

        // Any header may be a credential, so only a request without them shows what anybody may read.
        if (request.Profile.Identity == IdentityRule.PassCredential && request.Exchange.SignedIn is null
            && (client == KnownReaders.Anybody || before == KnownReaders.Anybody))
        {
            asked = new AskedSite(site, await siteClient.AskAsync(request, site, question with { IsAnonymous = true }));
            client = asked.Has ? KnownReaders.Anybody : KnownReaders.Nobody;
            wouldFind |= asked.HasNone && before == KnownReaders.Anybody;
            if (asked.Status is >= 300 and < 500 and not 429) before = KnownReaders.Nobody;
            if (!asked.Has)
            {
                asked.Call.Release();
                asked = null;
            }
        }

        wouldFind |= KnownReaders.WouldFind(client, before);
        var isNoted = isChange || KnownReaders.Replaces(client, before);
        if (!isNoted && !wouldFind) return false;
        asked ??= new AskedSite(site, await siteClient.AskAsync(request, site, question));
        if (!asked.Has || !isNoted)
        {
            var isGone = asked.HasNone && wouldFind;
            asked.Call.Release();
            if (isGone) things.Remove(thing);

            // A role may allow a create or a deletion without the read.
            if (isChange && asked.Status == 403 && (thing.IsEnding || !thing.Maker.IsEmpty))
                return things.PutOwn(thing with { HeardUnixMs = NowMs, Readers = KnownReaders.After(client, before) });

            // It is no longer for anybody, whoever has noticed that.
            if (before != thing.Readers && !isGone) things.PutOwn(thing with { Readers = before });
            return false;
        }

        ReadOnlyMemory<byte> text = default;
        try
        {
            text = (await asked.Call.KeepAnswerAsync(Limits)).Body;
        }
        catch (IOException)
        {
            // It is too large: then it is known without what it was.
        }

        // What others may not read in clear is not kept there either.
        var after = KnownReaders.After(client, before);
        if (text.IsEmpty || text.Span[0] != (byte)'{' || thing.Path.Split('/').Any(CredentialNames.Has) || !KnownReaders.May(client, after))
            text = default;
        return things.PutOwn(thing with { HeardUnixMs = NowMs, Text = text, Readers = after });
    }
}

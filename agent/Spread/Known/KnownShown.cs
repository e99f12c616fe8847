using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Requests;
using Cheops.Agent.Spread.Fetching;
using Cheops.Agent.Spread.Merging;
using Cheops.Proto.Http;

namespace Cheops.Agent.Spread.Known;

/// <summary>
/// Shows people what lives at another site and was made for this one, too. While that site is away, what was heard of it last is read, and said to be that;
/// nothing is changed.
/// </summary>
/// <param name="site">This site.</param>
/// <param name="things">What is known.</param>
/// <param name="readers">Who may read it.</param>
/// <param name="verdicts">Whom its site has admitted or refused.</param>
/// <param name="mesh">What the sites allow this one.</param>
/// <remarks>
/// The service here has judged the same read before: it has responded 404 for one resource, and given its own list for a list.
/// </remarks>
internal sealed class KnownShown(string site, KnownThings things, KnownReaders readers, KnownVerdicts verdicts, IMesh mesh)
    : IShownHere, IShownAway
{
    /// <inheritdoc/>
    public bool IsAny(string service) => things.HasOthersOf(service);

    /// <inheritdoc/>
    public ValueTask<ShownHere?> FindAsync(PlannedRequest request)
    {
        var service = request.Service;
        var path = request.Exchange.Path;
        var kind = request.Profile.KindOf(path);
        var found = kind == ReadKind.List ? [] : things.At(service, path);
        var isList = found.IsEmpty && kind != ReadKind.One;
        if (isList) found = things.In(service, path);
        ImmutableArray<string> sites = [.. found.Select(static thing => thing.Site).Where(one => one != site).Distinct()];
        return new(sites.IsEmpty ? null : new ShownHere(sites, (at, element) => new(things.At(service, element).Any(thing => thing.Site == at))) { IsList = isList, Away = this });
    }

    /// <summary>Notes whether another site has let the user of a request read something that is known.</summary>
    public void NoteResponse(string there, in PlannedRequest request, int status)
    {
        if (status is not (200 or 401 or 403) || request.Profile.Identity != IdentityRule.FrontProxy || !IsAny(request.Service)) return;
        if (request.Question is null && request.Exchange.Request.Method != Proto.Http.HttpMethod.Get) return;
        var target = request.Question is { } question ? question.Target.Span : request.Exchange.Target;
        var path = TargetParts.PathOf(target);
        var concerned = HasEncodedSlash(path) ? [] : request.Profile.Paths.Match(path).Kind switch
        {
            PathKind.Item => things.At(request.Service, path),
            PathKind.Collection when IsOfAll(Encoding.ASCII.GetString(target), request.Profile.Lists) => things.In(request.Service, path),
            _ => [],
        };
        if (concerned.FirstOrDefault(thing => thing.Site == there) is { } known)
            verdicts.Note(AsKnownAt(known, KnownVerdicts.UserOf(request)), there, things.NameOf(request.Service, path), status == 200);
    }

    // ---- while a site is away ---------------------------------------------------------------------------------------------------

    /// <inheritdoc/>
    public async ValueTask<bool> TryAnswerAsync(PlannedRequest request, AskedSites asked)
    {
        var exchange = request.Exchange;
        var known = things.At(request.Service, exchange.Path).Where(thing => thing.Site != site).ToArray();
        var client = known.Length == 0 ? KnownReaders.Nobody : await readers.OfAsync(request);

        // Its site itself says that it is gone.
        foreach (var gone in known.Where(thing => asked.All.Any(one => one.Site == thing.Site && one.HasNone)))
        {
            if (KnownReaders.WouldFind(client, gone.Readers) && !HasEncodedSlash(exchange.Path)) things.Remove(gone);
        }

        var user = KnownVerdicts.UserOf(request);
        if (known.FirstOrDefault(thing => IsAway(asked, thing) && VerdictOn(request, user, thing) != false) is not { } away) return false;
        var why = asked.WhoIsMissing();
        var isWhole = RequestPlanner.IsRead(exchange.Request) && request.Profile.Paths.Match(exchange.Path).Kind != PathKind.Action;
        var text = isWhole && !PartialLists.AreRefused(exchange.Request) && May(request, client, user, away) ? things.TextOf(away) : default;
        asked.Release();
        if (text.IsEmpty)
        {
            await exchange.RespondAsync(SpreadProblems.Away(away.Site, why));
            return true;
        }

        exchange.ResponseEdits.Added.Add("Warning"u8, WarningHeader.Of(site, $"this is {away.Site}'s, as it was heard at {TimeOf(away)}. {why}"));
        await exchange.RespondAsync(200, AcceptedTypes.Json, text);
        return true;
    }

    /// <inheritdoc/>
    public async ValueTask<ImmutableArray<SiteList>> ListsOfAsync(PlannedRequest request, AskedSites asked, SiteList like, OpenList open)
    {
        if (!IsOfAll(Encoding.ASCII.GetString(request.Exchange.Target), request.Profile.Lists)) return [];

        // The path of an item beside its collection does not tell in which of several it is.
        if (ResourcePaths.AboveItem(request.Profile.Paths.Match(request.Exchange.Path), []) is not null) return [];
        var known = things.In(request.Service, request.Exchange.Path).Where(thing => IsAway(asked, thing)).ToArray();
        if (known.Length == 0) return [];
        var lists = ImmutableArray.CreateBuilder<SiteList>();
        var (client, user) = (await readers.OfAsync(request), KnownVerdicts.UserOf(request));
        foreach (var away in known.GroupBy(static thing => thing.Site))
        {
            var readable = away.Where(thing => May(request, client, user, thing)).OrderBy(static thing => thing.Path, StringComparer.Ordinal)
                .ToArray();
            var texts = readable.Select(things.TextOf).Where(static text => !text.IsEmpty).ToArray();
            if (texts.Length == 0) continue;
            lists.Add(open(away.Key, new KnownList(
                texts, like, request.Profile.Paths.Match(request.Exchange.Path).Resource, request.Profile)));
            request.Exchange.ResponseEdits.Added.Add("Warning"u8, WarningHeader.Of(site, $"what this list has of {away.Key} is as it was heard last, at {TimeOf(readable.MinBy(static thing => thing.HeardUnixMs)!)} or later"));
        }

        return lists.ToImmutable();
    }

    private bool May(in PlannedRequest request, string client, string user, KnownThing thing)
    {
        var path = request.Exchange.Path;
        if (HasEncodedSlash(path) && Encoding.ASCII.GetString(path) != thing.Path) return false;
        var verdict = VerdictOn(request, user, thing);
        return thing.Readers == KnownReaders.Admitted ? verdict == true : verdict != false && KnownReaders.May(client, thing.Readers);
    }

    // A service that decodes it judges another path than the one by which the resource was found.
    private static bool HasEncodedSlash(ReadOnlySpan<byte> path) => path.IndexOf("%2F"u8) >= 0 || path.IndexOf("%2f"u8) >= 0;

    // With a prefix it is another user there, so the verdicts from before a site began to prefix say nothing.
    private static string AsKnownAt(KnownThing thing, string user) => thing.Readers == KnownReaders.Admitted ? $"prefixed {user}" : user;

    // That on the same read counts. Without one, a refusal of the resource or of its collection does.
    private bool? VerdictOn(in PlannedRequest request, string user, KnownThing thing)
    {
        user = AsKnownAt(thing, user);
        if (verdicts.Of(user, thing.Site, things.NameOf(thing.Service, request.Exchange.Path)) is { } same) return same;
        var path = Encoding.ASCII.GetBytes(thing.Path);
        return verdicts.Of(user, thing.Site, things.NameOf(thing.Service, path)) == false
            || verdicts.Of(user, thing.Site, things.NameOf(thing.Service, path.AsSpan(..^thing.Id.Length))) == false ? false : null;
    }

    // Whom its site refuses, nobody else tells. A site whose agent is too old to be asked for this user is not away either.
    private bool IsAway(AskedSites asked, KnownThing thing) =>
        !thing.IsEnding
        && asked.Missing.Any(one => one.Site == thing.Site && (one.IsLate || (one.Call.HasAnswer
            ? one.Call.Answer.Status >= 500
            : one.Call.Problem is not ({ Status: < 500 } or { Kind: CallProblems.TooOld }))))
        && mesh.Sites.Any(one => one.Name == thing.Site && one.Grant.Of(thing.Service) >= Access.Read);

    private static string TimeOf(KnownThing thing) => DateTimeOffset.FromUnixTimeMilliseconds(thing.HeardUnixMs).UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture);

    // What else a query says chooses some, which only the service can. Who names a version goes on with it, and would take what is gone by then for there.
    private static bool IsOfAll(string target, ListProfile lists) => TargetParts.QueryOf(Encoding.ASCII.GetBytes(target)).IsEmpty || target[(target.IndexOf('?', StringComparison.Ordinal) + 1)..].Split('&').All(parameter =>
    {
        var name = parameter.Split('=')[0];
        return lists.Limit.Contains(name) || name == lists.Next?.Parameter || (lists.Sort is { } sort && (name == sort.Key || name == sort.Direction || name == sort.Both))
            || parameter.Equals($"{name}=false", StringComparison.OrdinalIgnoreCase);
    });
}

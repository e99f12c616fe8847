using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Planning;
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
internal sealed class KnownShown(string site, KnownThings things, KnownReaders readers) : IShownHere, IShownAway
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
        if (isList) found = In(request);
        ImmutableArray<string> sites = [.. found.Select(static thing => thing.Site).Where(one => one != site).Distinct()];
        return new(sites.IsEmpty ? null : new ShownHere(sites, (at, element) => new(things.At(service, element).Any(thing => thing.Site == at))) { IsList = isList, Away = this });
    }

    // What a list may have. Where it is one of several places, such as namespaces, the place is the same.
    private ImmutableArray<KnownThing> In(in PlannedRequest request)
    {
        var profile = request.Profile;
        var path = request.Exchange.Path.TrimEnd((byte)'/');
        foreach (var below in profile.Lists.Below)
        {
            if (path.EndsWith(Encoding.ASCII.GetBytes(below))) path = path[..^below.Length];
        }

        var (service, kind) = (request.Service, Encoding.ASCII.GetString(path[(path.LastIndexOf((byte)'/') + 1)..]));
        var match = profile.Paths.Match(path);
        var place = "";
        foreach (var holding in profile.Resources.Values)
        {
            if (holding.Contains.Length > 0 && match.Variable(holding.Contains) is { IsEmpty: false } name) place = $"/{Encoding.ASCII.GetString(name)}/";
        }

        return [.. things.All.Where(thing => thing.Service == service && thing.Kind == kind && thing.Path.Contains(place, StringComparison.Ordinal))];
    }

    // ---- while a site is away ---------------------------------------------------------------------------------------------------

    /// <inheritdoc/>
    public async ValueTask<bool> TryAnswerAsync(PlannedRequest request, AskedSites asked)
    {
        var exchange = request.Exchange;
        var known = things.At(request.Service, exchange.Path).Where(thing => thing.Site != site).ToArray();

        // Its site itself says that it is gone.
        foreach (var gone in known.Where(thing => asked.All.Any(one => one.Site == thing.Site && one.HasNone))) things.Remove(gone);
        if (known.FirstOrDefault(thing => !thing.IsEnding && IsAway(asked, thing.Site)) is not { } away) return false;
        var why = asked.WhoIsMissing();
        var isWhole = RequestPlanner.IsRead(exchange.Request) && request.Profile.Paths.Match(exchange.Path).Kind != PathKind.Action;
        var text = isWhole && !PartialLists.AreRefused(exchange.Request) && KnownReaders.May(await readers.OfAsync(request), away.Readers) ? things.TextOf(away) : default;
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
        var lists = ImmutableArray.CreateBuilder<SiteList>();
        var client = "";
        foreach (var away in In(request).Where(thing => !thing.IsEnding && IsAway(asked, thing.Site)).GroupBy(static thing => thing.Site))
        {
            if (client.Length == 0 && lists.Count == 0) client = await readers.OfAsync(request);
            var readable = away.Where(thing => KnownReaders.May(client, thing.Readers)).OrderBy(static thing => thing.Path, StringComparer.Ordinal).ToArray();
            var texts = readable.Select(things.TextOf).Where(static text => !text.IsEmpty).ToArray();
            if (texts.Length == 0) continue;
            lists.Add(open(away.Key, new KnownList(
                texts, like, request.Profile.Paths.Match(request.Exchange.Path).Resource, request.Profile)));
            request.Exchange.ResponseEdits.Added.Add("Warning"u8, WarningHeader.Of(site, $"what this list has of {away.Key} is as it was heard last, at {TimeOf(readable.MinBy(static thing => thing.HeardUnixMs)!)} or later"));
        }

        return lists.ToImmutable();
    }

    // Whom its service refuses, nobody else tells.
    private static bool IsAway(AskedSites asked, string of) =>
        asked.Missing.Any(one => one.Site == of && (one.IsLate || one.Call.Outcome.Kind != AttemptKind.Answered || one.Call.Outcome.Status >= 500));

    private static string TimeOf(KnownThing thing) => DateTimeOffset.FromUnixTimeMilliseconds(thing.HeardUnixMs).UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture);

    // What else a query says chooses some, which only the service can. Who names a version goes on with it, and would take what is gone by then for there.
    private static bool IsOfAll(string target, ListProfile lists) => TargetParts.QueryOf(Encoding.ASCII.GetBytes(target)).IsEmpty || target[(target.IndexOf('?', StringComparison.Ordinal) + 1)..].Split('&').All(parameter =>
    {
        var name = parameter.Split('=')[0];
        return lists.Limit.Contains(name) || name == lists.Next?.Parameter || (lists.Sort is { } sort && (name == sort.Key || name == sort.Direction || name == sort.Both))
            || parameter.EndsWith("=false", StringComparison.OrdinalIgnoreCase);
    });
}

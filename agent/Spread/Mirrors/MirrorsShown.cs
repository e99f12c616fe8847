using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Requests;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Spread.Responding;
using Cheops.Agent.Spread.Targets;
using Cheops.Proto.Http;

namespace Cheops.Agent.Spread.Mirrors;

/// <summary>
/// Shows people the resources that live at another site and were made for this one too. While that site is away, a read gets the mirror
/// with a warning, and a change is refused.
/// </summary>
/// <param name="readers">Who may read it.</param>
/// <param name="verdicts">Whom its site has admitted or refused.</param>
/// <param name="mesh">What the sites allow this one.</param>
/// <remarks>
/// The service here has judged the same read before: it has responded 404 for one resource, and given its own list for a list.
/// A watch shows only the mirrors that were known when it began. While the home site is down, a table's row has only the name.
/// </remarks>
internal sealed class MirrorsShown(string site, MirrorStore mirrors, MirrorReaders readers, AccessVerdicts verdicts, IMesh mesh)
    : IShownHere, IShownAway
{
    /// <inheritdoc/>
    public bool IsAny(string service) => mirrors.HasOthersOf(service);

    /// <inheritdoc/>
    public ValueTask<ShownHere?> FindAsync(PlannedRequest request)
    {
        var service = request.Service;
        var path = request.Exchange.Path;
        var kind = request.Profile.KindOf(path);
        var found = kind == ReadKind.List ? [] : mirrors.At(service, path);
        var isList = found.IsEmpty && kind != ReadKind.One;
        if (isList) found = mirrors.In(service, path);
        ImmutableArray<string> sites = [.. found.Select(static mirror => mirror.Site).Where(one => one != site).Distinct()];
        return new(sites.IsEmpty ? null : new ShownHere(sites, Shows) { IsList = isList, Away = this });

        ValueTask<bool> Shows(string at, byte[] element) => new(mirrors.At(service, element).Any(mirror => mirror.Site == at));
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
            PathKind.Item => mirrors.At(request.Service, path),
            PathKind.Collection when IsOfAll(Encoding.ASCII.GetString(target), request.Profile.Lists) => mirrors.In(request.Service, path),
            _ => [],
        };
        if (concerned.FirstOrDefault(mirror => mirror.Site == there) is { } known)
            verdicts.Note(AsKnownAt(known, AccessVerdicts.UserOf(request)), there, mirrors.NameOf(request.Service, path), status == 200);
    }

    // ---- while a site is away ---------------------------------------------------------------------------------------------------

    /// <inheritdoc/>
    public async ValueTask<Reply?> ReplyAsync(PlannedRequest request, SiteObservations asked)
    {
        var exchange = request.Exchange;
        var known = mirrors.At(request.Service, exchange.Path).Where(mirror => mirror.Site != site).ToArray();
        var client = known.Length == 0 ? MirrorReaders.Nobody : await readers.OfAsync(request);

        // Its site itself says that it is gone.
        foreach (var gone in known.Where(mirror => asked.All.Any(one => one.Site == mirror.Site && one.HasNone)))
        {
            if (MirrorReaders.WouldFind(client, gone.Readers) && !HasEncodedSlash(exchange.Path)) await mirrors.RemoveAsync(gone);
        }

        var user = AccessVerdicts.UserOf(request);
        var away = known.FirstOrDefault(mirror => IsAway(asked, mirror) && VerdictOn(request, user, mirror) != false);
        if (away is null) return null;
        var why = asked.WhoIsMissing();
        var text = TakesMirror(request) && May(request, client, user, away) ? await mirrors.TextOfAsync(away) : default;
        return text.IsEmpty
            ? Reply.Refuse(SpreadProblems.Away(away.Site, why))
            : Reply.Document(text, ResponseNote.Warning(site, $"this is a cached copy from {away.Site}, as of {TimeOf(away)}. {why}"));
    }

    /// <inheritdoc/>
    public async ValueTask<ImmutableArray<SiteList>> ListsOfAsync(
        PlannedRequest request, SiteObservations asked, SiteList like, OpenList open)
    {
        if (!IsOfAll(Encoding.ASCII.GetString(request.Exchange.Target), request.Profile.Lists)) return [];

        // The path of an item beside its collection does not tell in which of several it is.
        if (ResourcePaths.AboveItem(request.Profile.Paths.Match(request.Exchange.Path), []) is not null) return [];
        var known = mirrors.In(request.Service, request.Exchange.Path).Where(mirror => IsAway(asked, mirror)).ToArray();
        if (known.Length == 0) return [];
        var lists = ImmutableArray.CreateBuilder<SiteList>();
        var (client, user) = (await readers.OfAsync(request), AccessVerdicts.UserOf(request));
        foreach (var away in known.GroupBy(static mirror => mirror.Site))
        {
            var readable = away.Where(mirror => May(request, client, user, mirror))
                .OrderBy(static mirror => mirror.Path, StringComparer.Ordinal).ToArray();
            var texts = await TextsOfAsync(readable);
            if (texts.Length == 0) continue;
            lists.Add(open(away.Key, new MirroredList(
                texts, like, request.Profile.Paths.Match(request.Exchange.Path).Resource, request.Profile)));
            var oldest = readable.MinBy(static mirror => mirror.HeardUnixMs)!;
            var warning = $"this list shows cached copies of {away.Key}'s resources, as of {TimeOf(oldest)} or later";
            ReadResponder.Add(request.Exchange, ResponseNote.Warning(site, warning));
        }

        return lists.ToImmutable();
    }

    private async Task<ReadOnlyMemory<byte>[]> TextsOfAsync(Mirror[] known)
    {
        var texts = new List<ReadOnlyMemory<byte>>(known.Length);
        foreach (var mirror in known)
        {
            if (await mirrors.TextOfAsync(mirror) is { IsEmpty: false } text) texts.Add(text);
        }

        return [.. texts];
    }

    // A mirror serves only a read of the resource itself, by a client that accepts an old state.
    private static bool TakesMirror(in PlannedRequest request) => RequestPlanner.IsRead(request.Exchange.Request)
        && request.Profile.Paths.Match(request.Exchange.Path).Kind != PathKind.Action && !PartialLists.AreRefused(request.Exchange.Request);

    private bool May(in PlannedRequest request, string client, string user, Mirror mirror)
    {
        var path = request.Exchange.Path;
        if (HasEncodedSlash(path) && Encoding.ASCII.GetString(path) != mirror.Path) return false;
        var verdict = VerdictOn(request, user, mirror);
        return mirror.Readers == MirrorReaders.Admitted ? verdict == true : verdict != false && MirrorReaders.May(client, mirror.Readers);
    }

    // A service that decodes it judges another path than the one by which the resource was found.
    private static bool HasEncodedSlash(ReadOnlySpan<byte> path) => path.IndexOf("%2F"u8) >= 0 || path.IndexOf("%2f"u8) >= 0;

    // With a prefix it is another user there, so the verdicts from before a site began to prefix say nothing.
    private static string AsKnownAt(Mirror mirror, string user) => mirror.Readers == MirrorReaders.Admitted ? $"prefixed {user}" : user;

    // The verdict on the same read counts. Without one, a refusal of the resource or of its collection does.
    private bool? VerdictOn(in PlannedRequest request, string user, Mirror mirror)
    {
        user = AsKnownAt(mirror, user);
        if (verdicts.Of(user, mirror.Site, mirrors.NameOf(mirror.Service, request.Exchange.Path)) is { } same) return same;
        var path = Encoding.ASCII.GetBytes(mirror.Path);
        return verdicts.Of(user, mirror.Site, mirrors.NameOf(mirror.Service, path)) == false
            || verdicts.Of(user, mirror.Site, mirrors.NameOf(mirror.Service, path.AsSpan(..^mirror.Id.Length))) == false ? false : null;
    }

    // A user whom the resource's site refuses gets no mirror. A site whose agent is too old to be asked for this user is not away either.
    private bool IsAway(SiteObservations asked, Mirror mirror) =>
        !mirror.IsEnding
        && asked.Missing.Any(one => one.Site == mirror.Site && (one.IsLate || (one.HasResponse
            ? one.ResponseStatus >= 500
            : one.Problem is not ({ Status: < 500 } or { Kind: CallProblems.TooOld }))))
        && mesh.Sites.Any(one => one.Name == mirror.Site && one.Grant.Of(mirror.Service) >= Access.Read);

    private static string TimeOf(Mirror mirror) => DateTimeOffset.FromUnixTimeMilliseconds(mirror.HeardUnixMs)
        .UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture);

    // Any other parameter selects elements, which only the service can do. A client that names a version goes on from it, and would take
    // the resources that are gone by then for present.
    private static bool IsOfAll(string target, ListProfile lists) => target.Split('?', 2) is not [_, { Length: > 0 } query]
        || query.Split('&').All(parameter => SelectsNothing(parameter, lists));

    private static bool SelectsNothing(string parameter, ListProfile lists)
    {
        var name = parameter.Split('=')[0];
        return lists.Limit.Contains(name) || name == lists.Next?.Parameter
            || (lists.Sort is { } sort && (name == sort.Key || name == sort.Direction || name == sort.Both))
            || parameter.Equals($"{name}=false", StringComparison.OrdinalIgnoreCase);
    }
}

using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Changes;
using Cheops.Proto;
using Cheops.Proto.Http;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Requests;

/// <summary>
/// Finds the item that a request is about where its path is not that item's (<see cref="AboutProfile"/>). The request is then planned,
/// found and replicated as an action on that item.
/// </summary>
internal static class AboutFinder
{
    /// <summary>Whether any request to a service may have another path than its resource.</summary>
    public static bool MayApply(ServiceProfile profile) => profile.HasAbout || profile.Paths.Has(PathFeatures.Aliases);

    /// <summary>Sets <see cref="Exchange.About"/> or <see cref="Exchange.StandsFor"/>, if the request's head is enough for that.</summary>
    /// <returns>False when <see cref="ReadAsync"/> has to look at the body.</returns>
    public static bool TryFind(Exchange exchange, ServiceProfile profile)
    {
        if (OperationRules.IsPost(exchange.MatchIn(profile), exchange.Request.MethodBytes)) exchange.Request.CountAsPost();
        if (exchange.MatchIn(profile) is { Kind: PathKind.Collection, Resource.About: { } about } match)
        {
            if (about.NeedsBody(match)) return exchange.Request.Method != HttpMethod.Post || exchange.Request.Framing == BodyFraming.None;
            exchange.About = about.ItemOf(match, default);
        }

        if (profile.Paths.Has(PathFeatures.Aliases)) ResolveAlias(exchange, profile);
        return true;
    }

    /// <summary>Finds the request's resource, by its body if need be.</summary>
    /// <returns>False when the request has ended.</returns>
    public static ValueTask<bool> FindAsync(Exchange exchange, ServiceProfile profile) =>
        !MayApply(profile) || TryFind(exchange, profile) ? new(true) : ReadAsync(exchange, profile);

    /// <summary>Sets <see cref="Exchange.About"/> by the request's body.</summary>
    /// <returns>False when the request has ended.</returns>
    public static async ValueTask<bool> ReadAsync(Exchange exchange, ServiceProfile profile)
    {
        ReadOnlyMemory<byte> body;
        try
        {
            body = await exchange.PeekBodyAsync(Bounds.BodyMemorySizeMax);
        }
        catch (HttpRefusalException e)
        {
            await exchange.RespondAsync(Problems.Refused(e.Refusal));
            return false;
        }
        catch (IOException)
        {
            exchange.NoteClientGone();
            return false;
        }

        var match = exchange.MatchIn(profile);
        exchange.About = match.Resource!.About!.ItemOf(match, body.Span);
        if (exchange.About is not null || body.Length <= Bounds.BodyMemorySizeMax) return true;
        await exchange.RespondAsync(RequestProblems.ItemNotFoundInBody());
        return false;
    }

    // A query may make a list of an item's path. A service whose ids have slashes reads an encoded one as any other.
    private static void ResolveAlias(Exchange exchange, ServiceProfile profile)
    {
        if (exchange.ResourceMatchIn(profile) is not { Kind: PathKind.Item, Resource: { } kind } item) return;
        var marks = exchange.MatchIn(profile).Resource!.ListsIf;
        if (RequestMarks.AnyIn(marks, Encoding.ASCII.GetString(TargetParts.QueryOf(exchange.Target)))
            || (!marks.IsEmpty && RequestPlanner.IsList(exchange.Request)))
        {
            if (ResourcePaths.CollectionOf(item) is { } collection)
                (exchange.About, exchange.StandsFor) = (null, Encoding.UTF8.GetBytes(collection));
        }
        else if (kind.HasSlashes && item.Id.Contains((byte)'%'))
        {
            var (path, id) = (Encoding.ASCII.GetString(exchange.ResourcePath).TrimEnd('/'), Encoding.ASCII.GetString(item.Id));

            // A slash at the end stays encoded, since a path's last slash does not count.
            var spelled = id[..^1].Replace("%2F", "/", StringComparison.OrdinalIgnoreCase) + id[^1];
            if (spelled == id || exchange.ResourcePath[^1] == '/') return;
            var usual = Encoding.ASCII.GetBytes(path[..^id.Length] + spelled);
            if (exchange.About is null) exchange.StandsFor = usual;
            else exchange.About = usual;
        }
    }

    /// <summary>Whether a request changes nothing of the item that it is about, whatever its method.</summary>
    public static bool OnlyReads(Exchange exchange, ServiceProfile profile) =>
        exchange.About is not null && exchange.MatchIn(profile).Resource!.Visibility == Visibility.None;
}

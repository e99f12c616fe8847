using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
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
    /// <summary>Sets <see cref="Exchange.About"/>, if the request's head is enough for that.</summary>
    /// <returns>False when <see cref="ReadAsync"/> has to look at the body.</returns>
    public static bool TryFind(Exchange exchange, ServiceProfile profile)
    {
        if (exchange.MatchIn(profile) is not { Kind: PathKind.Collection, Resource.About: { } about } match) return true;
        if (about.NeedsBody(match)) return exchange.Request.Method != HttpMethod.Post || exchange.Request.Framing == BodyFraming.None;
        exchange.About = about.ItemOf(match, default);
        return true;
    }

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

    /// <summary>Whether a request changes nothing of the item that it is about, whatever its method.</summary>
    public static bool OnlyReads(Exchange exchange, ServiceProfile profile) =>
        exchange.About is not null && exchange.MatchIn(profile).Resource!.Visibility == Visibility.None;
}

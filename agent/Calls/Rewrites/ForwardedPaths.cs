using System.Text;
using Cheops.Agent.Translation.Ids;

namespace Cheops.Agent.Calls.Rewrites;

/// <summary>The path of a request that a site with a replica hands to another one.</summary>
internal static class ForwardedPaths
{
    /// <summary>Puts meta-ids into the path of a request that goes to another site, where this site's ids mean other resources.</summary>
    public static void PrepareForOthers(this IdTranslation translation, in PlannedRequest request)
    {
        var exchange = request.Exchange;
        var path = translation.Translate(Encoding.ASCII.GetString(exchange.Path), request.Profile, request.Service, Direction.ToMeta);
        exchange.ReplacePath(Encoding.ASCII.GetBytes(path), exchange.AsksForJson);
    }
}

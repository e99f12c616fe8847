using System.Security.Cryptography;
using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;

namespace Cheops.Agent.Replication.Instance.Reading;

/// <summary>Gives the reply to a read of an item the form in which the item is written (<see cref="ResourceView"/>).</summary>
/// <remarks>
/// <c>BufferedResponse.AsSent</c> keeps the service's own response for the client, and for a revision outside the resource.
/// </remarks>
internal static class ViewedReads
{
    /// <summary>The view of the item that a target reads; null for none.</summary>
    public static ResourceView? ViewOf(DecodedOperation reader, string target) =>
        reader.Profile.Paths.Has(PathFeatures.Views) && !target.Contains('?', StringComparison.Ordinal)
        && reader.MatchedPath.MatchOf(Encoding.UTF8.GetBytes(target)) is { Kind: PathKind.Item } match
            ? match.Resource!.View
            : null;

    /// <param name="view">The view.</param>
    /// <param name="reply">The service's reply.</param>
    /// <param name="isReplica">Whether the item is a replica. Any other one without a value leaves its name free.</param>
    public static ServiceReply Apply(ResourceView view, ServiceReply reply, Func<bool> isReplica)
    {
        if (reply.Response is not { } response) return reply;
        if (response.Status != 200 && !(response.Status == 404 && view.ShowsExistence(response.Body.Span) && isReplica())) return reply;

        // An outline lacks long strings, and is never compared or copied.
        if ((view.Of(response.Body.Span) ?? (response.IsOutline ? "{}"u8.ToArray() : null)) is not { } body)
        {
            // The wrapper must not pass for the resource, and waiting would not change the response.
            var reason = $"the response has no resource in '{view.Field}', where the profile's 'read' says it is";
            return reply with { Response = new(406, default, Encoding.UTF8.GetBytes(reason)) { AsSent = response }, Detail = reason };
        }

        var headers = response.Headers;
        if (view.IsBase64)
        {
            headers = HeaderLines.With(headers.Span, "Content-Type", "application/octet-stream");
            if (!response.IsOutline)
                headers = HeaderLines.With(headers.Span, "Content-Digest", $"sha-256=:{Convert.ToBase64String(SHA256.HashData(body))}:");
        }

        return reply with { Response = response with { Status = 200, Headers = headers, Body = body, AsSent = response } };
    }
}

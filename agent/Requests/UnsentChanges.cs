using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Requests;

/// <summary>
/// Warns clients that read a resource to find out what to change. Such a client sends nothing when this site has what it wants, so the
/// other sites of its scope get nothing. The clients that a profile's <c>apply</c> names are shown less instead, and send everything.
/// </summary>
internal static class UnsentChanges
{
    /// <summary>The warning for a read of this site's resource; null when the other sites have what the client sees.</summary>
    /// <param name="request">The read.</param>
    /// <param name="site">This site.</param>
    /// <param name="sites">The sites of its scope.</param>
    /// <param name="kind">The resource's kind.</param>
    /// <param name="ownFields">The replica's own fields; null for a resource that is no replicant.</param>
    public static string? WarningFor(
        in PlannedRequest request, string site, ImmutableArray<string> sites, ResourceProfile kind, string[]? ownFields)
    {
        var (head, apply) = (request.Exchange.Request, request.Profile.Apply);
        if (apply is null || ownFields is [] || sites.Length < 2 || apply.IsBy(head) || apply.OnlyShows(head)) return null;
        var path = Encoding.ASCII.GetString(request.Exchange.ResourcePath);
        var name = path[(path.LastIndexOf('/') + 1)..];
        if (ownFields is not null)
        {
            return $"{name} at {site} has its own {string.Join(", ", ownFields.Take(5))}. A client that finds the wanted value here "
                + "sends no change, so the other sites keep their values. Send such a change to another site";
        }

        return kind is { IsFoundAnywhere: false, Visibility: not Visibility.Local, WhyNeverCopied: "" } && apply.MayCompare(head)
            ? $"{kind.Name}/{name} is not replicated, and stays only at {site} unless it is changed. "
                + $"To replicate it, run {Shell.Advice("cheops replicants add-site", [path, .. sites.Remove(site)])} at {site}"
            : null;
    }
}

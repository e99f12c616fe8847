using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Index;

/// <summary>
/// Containers are the resources whose deletion takes others along (the profile's <c>contains</c> and <c>defines</c>). One that a site had
/// before it was tied to a replicant is <em>unconfirmed</em> there: it may hold what is the site's own, so no operation reaches it.
/// </summary>
/// <remarks>The mark is a last line of the replica's identity. So it goes wherever the record goes, and comparisons pass over it.</remarks>
internal static class Containers
{
    private const string Mark = ResourceIdentity.Unconfirmed;

    public static bool IsContainer(this ResourceProfile? kind) => kind is { Contains.Length: > 0 } or { Defines.Length: > 0 };

    /// <summary>The name of the container of some kind that a replicant is in; empty for none.</summary>
    public static string NameOfContainer(this ServiceProfile profile, ResourceProfile kind, ReplicantKey key)
    {
        var match = profile.Paths.Match(Encoding.ASCII.GetBytes(key.Collection));
        var values = (kind.Contains.Length > 0 ? kind.Contains : kind.Defines).Split('.');
        for (var at = 0; at < values.Length; at++) values[at] = Encoding.ASCII.GetString(match.Variable(values[at]));
        return values.Contains("") ? "" : string.Join('.', values);
    }

    public static bool IsMarked(string identity) => identity.EndsWith(Mark, StringComparison.Ordinal);

    public static string Marked(string identity) => IsMarked(identity) ? identity
        : identity.Length > 0 && Encoding.UTF8.GetByteCount(identity) + Mark.Length <= Bounds.IdentitySizeMax ? identity + Mark
        : ResourceIdentity.ByName + Mark;

    public static string Unmarked(string identity) => ResourceIdentity.WithoutMarks(identity);

    public static bool IsUnconfirmedAt(this ReplicantRecord record, string site) =>
        record.Identities.TryGetValue(site, out var identity) && IsMarked(identity) && record.LocalIds.ContainsKey(site);

    public static ReplicantRecord UnconfirmedAt(this ReplicantRecord record, string site) =>
        record with { Identities = record.Identities.SetItem(site, Marked(record.Identities.GetValueOrDefault(site, ""))) };

    /// <summary>What users and operators are told of a container that is unconfirmed at a site.</summary>
    public static string Describe(ReplicantKey key, string site) =>
        $"{site} had {key.MetaId} before, so changes and deletions leave it alone there. Its contents are replicated. "
        + $"Run {key.Advice("confirm")} at {site} to make it a replica";

    /// <summary>The warning for a site whose agent knows no unconfirmed containers.</summary>
    public static string DescribeTakenOver(ReplicantKey key, string site) =>
        $"{site} had {key.MetaId} before, and its old agent treats that as the replica: a deletion destroys all its contents there. "
        + $"Run {key.Advice("remove-site", site)} to make it that site's own again";
}

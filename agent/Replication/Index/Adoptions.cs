using System.Text;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Index;

/// <summary>
/// A resource that a site had before a client's create adopted it. It is a replica for changes. It may hold what is the site's own, so
/// a deletion leaves it until a person confirms it.
/// </summary>
/// <remarks>The mark is a last line of the replica's identity, as that of <see cref="Containers"/>.</remarks>
internal static class Adoptions
{
    public static bool IsMarked(string identity) => identity.EndsWith(ResourceIdentity.Adopted, StringComparison.Ordinal);

    public static string Marked(string identity) => IsMarked(identity) ? identity
        : identity.Length > 0 && Encoding.UTF8.GetByteCount(identity) + ResourceIdentity.Adopted.Length <= Bounds.IdentitySizeMax
            ? identity + ResourceIdentity.Adopted
            : ResourceIdentity.ByName + ResourceIdentity.Adopted;

    public static bool IsAdoptedAt(this ReplicantRecord record, string site) =>
        record.Identities.TryGetValue(site, out var identity) && IsMarked(identity) && record.LocalIds.ContainsKey(site);

    /// <summary>Whether a deletion leaves what a site has, as an adopted resource or as an unconfirmed container.</summary>
    public static bool OutlivesDeletionAt(this ReplicantRecord record, string site) =>
        record.IsAdoptedAt(site) || record.IsUnconfirmedAt(site);

    /// <summary>The record as a change sees it.</summary>
    public static ReplicantRecord WithoutAdoptionAt(this ReplicantRecord record, string site) => record.IsAdoptedAt(site)
        ? record with { Identities = record.Identities.SetItem(site, ResourceIdentity.WithoutAdoption(record.Identities[site])) }
        : record;

    /// <summary>What the client of a create is told.</summary>
    public static string Describe(ReplicantKey key, string site, bool outlivesDeletion) => $"{site} had {key.MetaId} before, "
        + (outlivesDeletion
            ? "so changes reach that resource, but a deletion leaves it there. To let a deletion destroy it too, "
                + $"run {key.Advice("confirm")} at {site}"
            : "and that resource is the replica now: changes and a deletion reach it");
}

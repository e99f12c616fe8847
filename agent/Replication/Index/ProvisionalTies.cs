using System.Text;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Index;

/// <summary>
/// Marks a site's own resource that an adoption takes before its user has shown the right to change it. Only that user's write may reach
/// it, and that write's success ends the mark. The write is a later entry than the adoption, and may never come.
/// </summary>
/// <remarks>The mark stands before the replica's identity, so it goes wherever the record goes.</remarks>
internal static class ProvisionalTies
{
    private const string Mark = ResourceIdentity.Provisional;

    public static bool IsProvisionalAt(this ReplicantRecord record, string site) =>
        record.Identities.GetValueOrDefault(site, "").StartsWith(Mark, StringComparison.Ordinal);

    public static ReplicantRecord ProvisionalAt(this ReplicantRecord record, string site)
    {
        var marked = Mark + record.Identities.GetValueOrDefault(site, "");
        if (Encoding.UTF8.GetByteCount(marked) > Bounds.IdentitySizeMax) marked = Mark + ServiceResult.Given;
        return record with { Identities = record.Identities.SetItem(site, marked) };
    }

    /// <summary>The record without the mark at a site.</summary>
    public static ReplicantRecord TiedAt(this ReplicantRecord record, string site) => record.IsProvisionalAt(site)
        ? record with { Identities = record.Identities.SetItem(site, record.Identities[site][Mark.Length..]) }
        : record;
}

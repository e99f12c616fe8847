using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Index;

/// <summary>The paths of replicants as text.</summary>
internal static class ReplicantPaths
{
    /// <summary>The request path of the item with an id, in a replicant's collection.</summary>
    public static string ItemPath(this ReplicantKey key, string id) => Encoding.ASCII.GetString(IndexKeys.ItemPath(key, id));

    /// <summary>The request path of a replicant by its meta-id.</summary>
    public static string ItemPath(this ReplicantKey key) => key.ItemPath(key.MetaId);

    /// <summary>The local id of a replica with an id, which has the path where the collection has a suffix.</summary>
    public static string LocalIdFor(this ReplicantKey key, string id) => IdNames.SuffixOf(key.Collection).Length == 0
        ? id
        : new ReplicaAddress(id, AddressKind.Elsewhere, IdNames.ItemPathOf(key.Collection, id)).ToString();

    /// <summary>Whether a key's collection lies below a replicant's path.</summary>
    public static bool IsBelow(this ReplicantKey key, ReplicantKey item) =>
        item.MetaId.Length > 0 && key.Service == item.Service && key.Collection.Length > item.Collection.Length
        && $"{key.Collection}/".StartsWith($"{item.ItemPath()}/", StringComparison.Ordinal);

    /// <summary>How a site identifies its replica; null when it has none.</summary>
    public static ReplicaAddress? AddressAt(this ReplicantRecord record, string site) =>
        record.LocalIds.TryGetValue(site, out var localId) ? ReplicaAddress.Parse(localId) : null;

    /// <summary>Whether a resource of some identity is certainly not this site's replica.</summary>
    public static bool IsOtherHere(this ReplicantRecord record, ReplicationContext context, string identity) =>
        record.Identities.GetValueOrDefault(context.Site, "") is var known and not ServiceResult.Given
        && context.Digests.AreSame(known, identity) == false;

    /// <summary>Whether this site has lost the key of its replica's identity, and so cannot tell it from another resource.</summary>
    public static bool HasLostIdentity(this ReplicantRecord record, ReplicationContext context) =>
        record.Identities.TryGetValue(context.Site, out var known) && context.Digests.IsLost(known)
        && record.LocalIds.ContainsKey(context.Site);

    /// <summary>What a person is told where <see cref="HasLostIdentity"/> stops something.</summary>
    public static string DescribeLostIdentity(this ReplicantRecord record, string site) =>
        $"{site} has lost its sealing key, so its {record.Key.MetaId} may not be the replica. "
        + $"If it is, run {record.Key.Advice("confirm")} at {site}";

    /// <summary>Whether a resource grants permissions, or defines a kind of resource.</summary>
    public static bool IsGoverning(this ServiceProfile profile, ReplicantKey key) =>
        profile.Governs.Any(path => path.Has(Encoding.ASCII.GetBytes(key.Collection)));

    /// <summary>The command <c>cheops replicants VERB PATH ARGUMENTS</c> as a message advises it, quoted for the shell.</summary>
    public static string Advice(this ReplicantKey key, string verb, params ReadOnlySpan<string> arguments) =>
        Shell.Advice($"cheops replicants {verb}", [key.DisplayPath(), .. arguments]);

    /// <summary>The warning for a client whose request a holder takes, and which leaves a site without its replica.</summary>
    public static string StaysMissing(this ReplicantKey key, string site, string holder) =>
        $"{site} has no replica of {key.MetaId}, and this request does not give it one: run {key.Advice("repair")} at {holder}";
}

using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Resources;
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

    /// <summary>Whether a key's collection lies below a replicant's path.</summary>
    public static bool IsBelow(this ReplicantKey key, ReplicantKey item) =>
        item.MetaId.Length > 0 && key.Service == item.Service && key.Collection.Length > item.Collection.Length
        && $"{key.Collection}/".StartsWith($"{item.ItemPath()}/", StringComparison.Ordinal);

    /// <summary>How a site identifies its replica; null when it has none.</summary>
    public static ReplicaAddress? AddressAt(this ReplicantRecord record, string site) =>
        record.LocalIds.TryGetValue(site, out var localId) ? ReplicaAddress.Parse(localId) : null;

    /// <summary>Whether a resource of some identity is certainly not a site's replica.</summary>
    public static bool IsOtherAt(this ReplicantRecord record, string site, string identity) =>
        record.Identities.GetValueOrDefault(site, "") is var known and not ServiceResult.Given
        && ResourceIdentity.AreSame(known, identity) == false;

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

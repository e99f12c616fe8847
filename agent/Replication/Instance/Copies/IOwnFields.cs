using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance.Copies;

/// <summary>
/// The fields of this site's replicas that are its own. Whatever leaves the site has the common values in their place, and whatever is
/// written leaves them as they are.
/// </summary>
internal interface IOwnFields
{
    /// <summary>Whether the replica here may differ on purpose; false is certain.</summary>
    bool HasAny(ReplicantKey key);

    /// <summary>Puts the common values into what was read of the replica.</summary>
    void ToCommon(ReplicantKey key, ResourceContent content);

    /// <summary>A representation of the replica, with meta-ids, with the common values.</summary>
    ReadOnlyMemory<byte> ToCommon(ReplicantKey key, ReadOnlyMemory<byte> representation);

    /// <summary>The paths of the own fields that a read does not show as users have set them.</summary>
    List<string> OverwrittenIn(ReplicantRecord record, ResourceContent content);

    /// <summary>Gives the replica the own values again that it has lost. What fails is tried again in the background.</summary>
    /// <exception cref="IOException">The replica cannot be read now.</exception>
    Task RestoreAsync(ReplicantRecord record);

    /// <summary>Takes what the replica has in its own fields for the values that users have set.</summary>
    /// <exception cref="IOException">The replica cannot be read now, or the table does not take them.</exception>
    Task AcceptAsync(ReplicantRecord record);

    /// <summary>Another site's content with this site's values in each field that is the own of either.</summary>
    ResourceContent Align(ResourceProfile resource, ResourceContent own, ResourceContent wanted);

    /// <summary>A change as this site's service gets it; null if it gives one of the site's own fields another common value.</summary>
    DecodedOperation? FitUnchanging(DecodedOperation change, ReplicantRecord record, ReadOnlyMemory<byte> replica);

    /// <summary>Sends a common change outside the executor, so that it leaves the site's own fields.</summary>
    Task<ServiceReply> SendAsync(
        DecodedOperation change, ReplicantRecord record, Func<DecodedOperation, ReplicantRecord, Task<ServiceReply>> send);
}

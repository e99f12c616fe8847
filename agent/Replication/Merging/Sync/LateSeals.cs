using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Merging.Records;

namespace Cheops.Agent.Replication.Merging.Sync;

/// <summary>
/// Gives the requests in a transfer the credentials that their receiver lacks. A site accepts changes also before it has heard another
/// site's key, as just after its start, and any site that passes them on knows that key by then.
/// </summary>
internal static class LateSeals
{
    /// <exception cref="IOException">The receiver's key is needed, and is still unknown.</exception>
    public static ReadOnlyMemory<byte> Add(ReadOnlyMemory<byte> encoded, string receiver, SealedCredentials credentials)
    {
        if (Transfer.Decode(encoded) is not { } transfer) return encoded;

        var isChanged = false;
        transfer = transfer with { Items = [.. transfer.Items.Select(item => item with { Added = [.. item.Added.Select(Complete)] })] };
        return isChanged ? transfer.Encode() : encoded;

        Fact Complete(Fact fact)
        {
            if (fact.Request is null || credentials.SealLate(fact.Request, receiver) is not { } request) return fact;

            isChanged = true;
            return fact with { Request = request };
        }
    }
}

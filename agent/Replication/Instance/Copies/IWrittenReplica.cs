using Cheops.Agent.Interception;
using Cheops.Agent.Translation.Resources;

namespace Cheops.Agent.Replication.Instance.Copies;

/// <summary>A replica while a <see cref="ReplicaWriter"/> writes some values into its item. It remembers its last read.</summary>
internal interface IWrittenReplica
{
    /// <summary>Whether the last read differs from the one before it. Only <see cref="WritePolicy.ExaminesConflicts"/> asks.</summary>
    bool HasChanged => true;

    /// <summary>The request in one form, made from the last read; null when nothing is left to write, or no form to try.</summary>
    /// <param name="form">The form's index. The most promising one is first.</param>
    /// <param name="isAccepted">Whether the service has accepted a request already, and so has the values that no read shows.</param>
    MadeRequest? RequestIn(int form, bool isAccepted);

    /// <returns>Null when the service gives no verdict now.</returns>
    Task<BufferedResponse?> SendAsync(MadeRequest request);

    /// <summary>Reads the replica after a request, unless the response shows it. False when it cannot be read.</summary>
    Task<bool> ReadAsync(BufferedResponse response);

    /// <summary>Adds the values that the last request has cleared to those that are to be written. False for none.</summary>
    bool AddClearedValues() => false;
}

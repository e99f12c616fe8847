using Cheops.Agent.Api.Contracts;

namespace Cheops.Agent.Membership;

/// <summary>One renewal of the site's sealing key.</summary>
internal interface ISealingRenewal
{
    /// <summary>Replaces the key. Where that is a credential, it makes the key that root is to put in its place.</summary>
    /// <exception cref="IOException">The key stays.</exception>
    void Begin();

    /// <summary>Waits a while for the stored data to be encrypted anew, and tells how far all is.</summary>
    Task FinishAsync(RenewResponse response);
}

namespace Cheops.Agent.Replication.Model;

/// <summary>A replicant has moved to other sites than those that a request names.</summary>
/// <param name="detail">Its sites now and what to do, for a person.</param>
internal sealed class ReplicantMovedException(string detail) : IOException(detail);

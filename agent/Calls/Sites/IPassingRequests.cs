namespace Cheops.Agent.Calls.Sites;

/// <summary>Watches the requests that an instance here gets without becoming operations, for signs that a replica has changed.</summary>
internal interface IPassingRequests
{
    /// <summary>Whether a request may change a replica unrecognized. Asked for every one: never blocks, and allocates nothing.</summary>
    bool MayTouch(in PlannedRequest request);

    /// <summary>Prepares to learn which replicas such a request names.</summary>
    /// <returns>
    /// The request to send, whose body is searched as it passes, and what looks at those replicas once the service has accepted it.
    /// </returns>
    (PlannedRequest Request, Func<ValueTask> Look) Examine(in PlannedRequest request);

    /// <summary>Sees that the service has no resource at a request's path. Never blocks.</summary>
    void SeeNotFound(in PlannedRequest request);
}

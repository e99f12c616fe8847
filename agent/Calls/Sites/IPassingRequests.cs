namespace Cheops.Agent.Calls.Sites;

/// <summary>Watches the requests that an instance here gets without becoming operations, for signs that a replica has changed.</summary>
internal interface IPassingRequests
{
    /// <summary>Whether a request may change replicas that it does not name. It never blocks, and allocates nothing for a read.</summary>
    bool MayBeBroad(in PlannedRequest request);

    /// <summary>Sends such a request, and keeps automatic repairs from undoing it.</summary>
    ValueTask<Call> SendBroadAsync(PlannedRequest request, Func<PlannedRequest, ValueTask<Call>> send);

    /// <summary>Whether a request may name a replica by a second path or in its body. It never blocks, and allocates nothing.</summary>
    bool MayTouch(in PlannedRequest request);

    /// <summary>Prepares to learn which replicas such a request names, so that its client can be warned.</summary>
    /// <returns>
    /// The request to send, whose body is searched as it passes, and what looks at those replicas once the service has accepted it
    /// with a status.
    /// </returns>
    (PlannedRequest Request, Func<int, ValueTask> Look) Examine(in PlannedRequest request);

    /// <summary>A number that grows with each replica that is made here.</summary>
    long Created { get; }

    /// <summary>Whether a replica may have been made while the service had a write. Never blocks, and allocates nothing.</summary>
    /// <param name="request">The request, which the service has accepted.</param>
    /// <param name="created"><see cref="Created"/> from before it was sent.</param>
    bool MayHaveMetCreate(in PlannedRequest request, long created);

    /// <summary>Warns the client if such a write has reached the new replica, and so this site alone.</summary>
    Task SeeMetCreateAsync(PlannedRequest request, long created);

    /// <summary>Sees that the service has no resource at a request's path. Never blocks.</summary>
    void SeeNotFound(in PlannedRequest request);
}

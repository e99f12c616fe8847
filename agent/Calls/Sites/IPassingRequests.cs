namespace Cheops.Agent.Calls.Sites;

/// <summary>Watches the requests that an instance here gets without becoming operations, for signs that a replica has changed.</summary>
internal interface IPassingRequests
{
    /// <summary>Whether a request may change a replica unrecognized. Asked for every one: never blocks, and allocates nothing.</summary>
    bool MayTouch(in PlannedRequest request);

    /// <summary>Notes which replicas such a request names, before it is sent.</summary>
    /// <returns>What looks at them once the service has accepted it, while the client waits; null when it names none.</returns>
    /// <exception cref="IOException">The body cannot be read.</exception>
    ValueTask<Func<Task>?> ExamineAsync(PlannedRequest request);

    /// <summary>Sees that the service has no resource at a request's path. Never blocks.</summary>
    void SeeNotFound(in PlannedRequest request);
}

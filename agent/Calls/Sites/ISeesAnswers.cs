namespace Cheops.Agent.Calls.Sites;

/// <summary>Sees what an instance here answers to a request, before its client does.</summary>
internal interface ISeesAnswers
{
    /// <summary>Whether an answer concerns it. Asked for every one: never blocks, and allocates nothing where nothing can.</summary>
    bool Concerns(in PlannedRequest request, int status);

    /// <summary>Sees one. The client waits.</summary>
    /// <param name="status">The status of the answer.</param>
    ValueTask SeeAsync(SiteClient siteClient, PlannedRequest request, int status);

    /// <summary>Sees the status with which another site's service has responded to a request or question. Never blocks.</summary>
    void SeeOf(string there, in PlannedRequest request, int status);

    /// <summary>Whether a resource of this path is known to live at one site.</summary>
    bool Knows(string service, ReadOnlySpan<byte> path);
}

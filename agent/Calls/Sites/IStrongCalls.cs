namespace Cheops.Agent.Calls.Sites;

/// <summary>Makes the calls to this site's service for requests that are <see cref="PlannedRequest.IsStrong"/>.</summary>
internal interface IStrongCalls
{
    /// <summary>Makes one call, perhaps to another site. The request has lost its mark, so that <c>siteClient</c> sends it.</summary>
    Task<Call> TryAsync(SiteClient siteClient, PlannedRequest request);
}

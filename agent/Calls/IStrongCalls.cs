using Cheops.Proto.Http;

namespace Cheops.Agent.Calls;

/// <summary>Makes the calls to this site's service for requests that are <see cref="PlannedRequest.IsStrong"/>.</summary>
internal interface IStrongCalls
{
    /// <summary>Makes one call, perhaps to another site. The request has lost its mark, so that the places send it.</summary>
    Task<Call> TryAsync(Places places, PlannedRequest request);
}

/// <summary>The version of a replicant of <c>&amp;&amp;</c> that a response shows, and the entity tag that stands for it.</summary>
internal sealed record ShownVersion(string Version, string Tag)
{
    /// <summary>The response header with the version.</summary>
    public static ReadOnlySpan<byte> Field => "Cheops-Version"u8;

    public void AddTo(HeadEdits edits)
    {
        edits.RemovedNames.Add([.. "ETag"u8]);
        edits.Added.Add("ETag"u8, Tag).Add(Field, Version);
    }
}

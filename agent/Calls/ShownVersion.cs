using Cheops.Proto.Http;

namespace Cheops.Agent.Calls;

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

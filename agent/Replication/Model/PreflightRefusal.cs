namespace Cheops.Agent.Replication.Model;

/// <summary>A site would refuse a create.</summary>
/// <param name="Site">The site.</param>
/// <param name="Status">The status of its service's response.</param>
/// <param name="Message">The message in that response.</param>
/// <param name="AlreadyExists">Whether the reason is that the name is in use.</param>
internal sealed record PreflightRefusal(string Site, int Status, string Message, bool AlreadyExists)
{
    /// <summary>Whether the resource that has the name has another id, so that it can never become the replica.</summary>
    public bool HasAnotherId { get; init; }

    /// <summary>Whether a 401 stands for a 403 that may also be a denial to a known user.</summary>
    public bool MayBeDenial { get; init; }
}

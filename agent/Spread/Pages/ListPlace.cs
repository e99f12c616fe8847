namespace Cheops.Agent.Spread.Pages;

/// <summary>How far a list of several sites has come at one of them. A site without a place has not begun.</summary>
/// <remarks>
/// A site that pages by tokens is asked once more for the page in which ours ended, and what was shown is passed over by the service's own
/// order. So nothing is lost or doubled while elements come and go. A site that ignores markers is asked for its whole list, and the part
/// up to the marker is passed over.
/// </remarks>
public sealed record ListPlace(string Site)
{
    /// <summary>What the site is asked to go on after: a marker, a word of its own, or a query; empty for the beginning.</summary>
    public string From { get; init; } = "";

    /// <summary>How many elements after that were shown already.</summary>
    public int Skipped { get; init; }

    /// <summary>
    /// What orders the last element that was shown, by which the ones before it are known though others come and go; empty when it is not
    /// known. With markers, the id of an element that was shown: a service whose next page begins with it ignores markers.
    /// </summary>
    public string After { get; init; } = "";

    /// <summary>
    /// The version that the site's list had when the first page was made, which holds for all pages; empty where lists have none.
    /// </summary>
    public string Version { get; init; } = "";

    /// <summary>Whether all of the site was shown.</summary>
    public bool IsDone { get; init; }

    /// <summary>Whether anything of the site was shown.</summary>
    public bool HasBegun => IsDone || Skipped > 0 || From.Length > 0;
}

namespace Cheops.Agent.Replication.Model;

/// <summary>The lines that errors and warnings advise for a profile.</summary>
internal static class ProfileAdvice
{
    /// <summary>For an item whose path takes no GET.</summary>
    public const string ReadLine = "If another path shows the resource, give its kind \"readAt\": \"PATH/{id}\" in a profile. "
        + "If none does, send the request to each site";

    /// <summary>The members of a resource that say where its items are.</summary>
    /// <param name="collection">The path of the create.</param>
    /// <param name="aboveItem">The path above an item; null when it is not known.</param>
    /// <param name="idField">The field that has the last segment of an item's path; null when it is not known.</param>
    /// <param name="suffix">What follows the id in that segment.</param>
    public static string ItemLine(string collection, string? aboveItem, string? idField, string suffix = "")
    {
        var item = aboveItem == collection && suffix.Length == 0 ? "" : $", \"item\": \"{aboveItem ?? "PATH"}/{{id}}{suffix}\"";
        return $"\"collection\": \"{collection}\"{item}, \"id\": \"{idField ?? "FIELD"}\"";
    }
}

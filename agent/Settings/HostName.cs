using Cheops.Agent.Membership.State;

namespace Cheops.Agent.Settings;

/// <summary>
/// The name of a site without <c>CHEOPS_SITE</c>: a box that joins with an invitation for many takes its host name, and keeps it.
/// </summary>
internal static class HostName
{
    /// <summary>The file in the data directory that keeps it.</summary>
    public const string FileName = "host-name";

    /// <summary>Null where the variables name the site, or must.</summary>
    public static string? For(IReadOnlyDictionary<string, string> variables)
    {
        if (Said(Variables.Site).Length > 0) return null;
        try
        {
            var file = Path.Combine(Said(Variables.Data) is { Length: > 0 } data ? data : Variables.DefaultDataDirectory, FileName);
            if (File.Exists(file) && File.ReadAllText(file).Trim() is { Length: > 0 } kept) return kept;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Only a command that another user runs cannot read it. The agent refuses a name that is not its membership's.
        }

        return JoinLine.TryRead(Said(Variables.Join), out var line) is null && SiteNames.IsPattern(line!.Site)
            ? Environment.MachineName
            : null;

        string Said(string name) => variables.GetValueOrDefault(name, "").Trim();
    }
}

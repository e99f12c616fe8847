namespace Cheops.Agent.Applications.Alertmanager;

/// <summary>The parts of Cheops that know Alertmanager. Everything else is data in the profile <c>alertmanager</c>.</summary>
public static class AlertmanagerApplication
{
    /// <summary>The format that a profile chooses by <c>errors: alertmanager</c>.</summary>
    public static Application Formats { get; } = new("alertmanager") { Errors = new AlertmanagerErrors() };
}

namespace Cheops.Agent.Applications.Gitea;

/// <summary>The parts of Cheops that know Gitea. Everything else is data in the profile <c>gitea</c>.</summary>
public static class GiteaApplication
{
    /// <summary>The format that a profile chooses by <c>errors: gitea</c>.</summary>
    public static Application Formats { get; } = new("gitea") { Errors = new GiteaErrors() };
}

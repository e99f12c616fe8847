namespace Cheops.Agent.Applications;

/// <summary>
/// What one application offers to profiles. A profile chooses each part by the application's name; a null part is not offered.
/// </summary>
public sealed record Application(string Name)
{
    /// <summary>The rules for all services of a profile that has this name.</summary>
    public ApplicationRules? Rules { get; init; }

    /// <summary>The format for a service whose <c>errors</c> has this name.</summary>
    public IErrorFormat? Errors { get; init; }

    /// <summary>The format for a service whose <c>lists.events</c> has this name.</summary>
    public IWatchFormat? Watch { get; init; }

    /// <summary>The application's own format for the file of a service credential. The file's content chooses it.</summary>
    public ICredentialFormat? Credentials { get; init; }
}

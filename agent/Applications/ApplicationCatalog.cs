using System.Collections.Immutable;
using Cheops.Proto.Http;

namespace Cheops.Agent.Applications;

/// <summary>The applications that an agent knows. Reading a profile chooses from them once, and the profile keeps the choice.</summary>
public sealed class ApplicationCatalog(ApplicationRules defaultRules, ImmutableArray<Application> applications)
{
    /// <summary>The rules of every profile whose name no application with rules has, and of services without a profile.</summary>
    public ApplicationRules DefaultRules => defaultRules;

    /// <summary>The applications, in the order in which messages list them.</summary>
    public ImmutableArray<Application> Applications => applications;

    /// <summary>The values that a profile's <c>errors</c> may have.</summary>
    public ImmutableArray<(string Name, IErrorFormat Format)> ErrorFormats { get; } =
        [("problem", ProblemErrors.Instance), .. from one in applications where one.Errors is not null select (one.Name, one.Errors!)];

    /// <summary>The values that a profile's <c>lists.events</c> may have.</summary>
    public ImmutableArray<(string Name, IWatchFormat? Format)> WatchFormats { get; } =
        [.. from one in applications where one.Watch is not null select (one.Name, one.Watch)];

    /// <summary>The formats of credential files, in the order in which they are tried.</summary>
    public ImmutableArray<ICredentialFormat> CredentialFormats { get; } =
        [.. applications.Select(one => one.Credentials).OfType<ICredentialFormat>()];

    /// <summary>The form of errors that a request shows its client to read; null when it shows none.</summary>
    public IErrorFormat? ErrorsExpectedBy(RequestHead request) =>
        applications.FirstOrDefault(one => one.Errors?.IsExpectedBy(request) == true)?.Errors;

    /// <summary>The rules for the profile of a name.</summary>
    public ApplicationRules RulesFor(string profile) => applications.FirstOrDefault(one => one.Name == profile)?.Rules ?? defaultRules;
}

using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Requests;

/// <summary>Watches the requests of <c>cheops profile try</c>.</summary>
internal interface IRequestObserver
{
    /// <summary>Whether any command watches. It costs one read.</summary>
    bool IsActive { get; }

    /// <summary>Runs a request, with an <see cref="Exchange.Observation"/> if a command watches its scope.</summary>
    ValueTask RunAsync(Exchange exchange, ServiceProfile profile, Scope scope, Func<ValueTask> run);
}

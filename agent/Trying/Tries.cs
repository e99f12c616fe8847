using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Requests;
using Cheops.Proto.Http;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Trying;

/// <summary>
/// The runs of <c>cheops profile try</c> at this agent. A run watches the requests that have its scope, however they have got it.
/// </summary>
internal sealed class Tries(TimeProvider time) : IRequestObserver
{
    /// <summary>How long a run lasts after its command has last asked. A command may be killed.</summary>
    internal const int SilenceMaxMs = 30_000;

    private const int RunsMax = 4;

    private readonly Lock _gate = new();
    private volatile TryRun[] _runs = [];

    /// <inheritdoc/>
    public bool IsActive => _runs.Length > 0;

    /// <summary>Begins a run; null if another has that scope, or there are too many.</summary>
    public TryRun? Begin(Scope scope)
    {
        lock (_gate)
        {
            var text = scope.ToString();
            if (Current().Length >= RunsMax || Array.Exists(_runs, other => other.Scope == text)) return null;
            var run = new TryRun(Guid.NewGuid().ToString("N"), text, time);
            _runs = [.. _runs, run];
            return run;
        }
    }

    public TryRun? Find(string id) => Array.Find(Current(), run => run.Id == id);

    public void End(TryRun run)
    {
        lock (_gate) _runs = Array.FindAll(_runs, other => other != run);
    }

    /// <inheritdoc/>
    public async ValueTask RunAsync(Exchange exchange, ServiceProfile profile, Scope scope, Func<ValueTask> run)
    {
        var text = scope.ToString();
        if (Array.Find(Current(), one => one.Scope == text) is not { } watching)
        {
            await run();
            return;
        }

        var service = exchange.Origin.Service;
        var seen = exchange.Observation = new()
        {
            Profile = profile.Named(service),
            Method = Encoding.ASCII.GetString(exchange.Request.MethodBytes),
            Path = Encoding.ASCII.GetString(exchange.Path),
            Query = ParametersOf(Encoding.ASCII.GetString(TargetParts.QueryOf(exchange.Target))),
            Earlier = watching.WritesTo(service),
            Lists = watching.ListsOf(service),
            Collections = watching.CollectionsOf(service),
            Kind = KindOf(exchange.MatchIn(profile)),
        };
        watching.NoteBegun();
        try
        {
            await run();
        }
        finally
        {
            (seen.Status, seen.Kind) = (exchange.Status, KindOf(exchange.ResourceMatchIn(profile)));
            seen.IsRefused = exchange.Failure is not null;
            watching.Add(seen, exchange.Failure);
        }
    }

    private static ResourceProfile? KindOf(in PathMatch match) => match.Kind == PathKind.Convention ? null : match.Resource;

    private static ImmutableArray<(string, string)> ParametersOf(string query) =>
    [
        .. query.Split('&', StringSplitOptions.RemoveEmptyEntries).Select(static parameter => parameter.Split('=', 2))
            .Select(static pair => (Uri.UnescapeDataString(pair[0]), pair is [_, var value] ? Uri.UnescapeDataString(value) : "")),
    ];

    private TryRun[] Current()
    {
        foreach (var run in _runs)
        {
            if (run.SilentMs > SilenceMaxMs) End(run);
        }

        return _runs;
    }
}

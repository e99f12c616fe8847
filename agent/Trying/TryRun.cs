using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Profiles.Observed;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Trying;

/// <summary>What one run of <c>cheops profile try</c> has seen. Safe from any thread.</summary>
internal sealed class TryRun(string id, string scope, TimeProvider time)
{
    /// <summary>Most requests of a run from which profile lines are derived. Later ones still get their line.</summary>
    private const int KeptMax = 1_000;

    /// <summary>Most bytes of the bodies that a run keeps.</summary>
    private const int KeptSizeMax = 16 * 1024 * 1024;

    /// <summary>Most lines that wait for the command to ask.</summary>
    private const int UntoldMax = 10_000;

    /// <summary>Most of the client's lists that are read again before a write.</summary>
    private const int ListsMax = 4;

    private readonly Lock _gate = new();
    private readonly List<Observation> _kept = [];
    private readonly List<TriedRequestInfo> _untold = [];
    private readonly Dictionary<string, ObservedCollections> _collections = [];
    private long _askedAt = time.GetTimestamp();
    private long _keptSize;
    private int _left;
    private int _running;

    public string Id => id;

    /// <summary>The scope, in its usual spelling.</summary>
    public string Scope => scope;

    public double SilentMs => time.GetElapsedTime(Volatile.Read(ref _askedAt)).TotalMilliseconds;

    /// <summary>Whether a request has not ended yet. Its client may have its response already.</summary>
    public bool IsBusy => Volatile.Read(ref _running) > 0;

    public ImmutableArray<Observation> WritesTo(string service)
    {
        lock (_gate) return [.. _kept.Where(seen => seen.Item.Length > 0 && seen.Profile.Name == service)];
    }

    public ImmutableArray<string> ListsOf(string service)
    {
        lock (_gate)
        {
            var lists = _kept.Where(seen => seen is { IsJoined: true, Method: "GET" } && seen.Profile.Name == service);
            return [.. lists.Select(static seen => seen.Path.TrimEnd('/')).Distinct().TakeLast(ListsMax)];
        }
    }

    public ObservedCollections CollectionsOf(string service)
    {
        lock (_gate) return _collections.TryGetValue(service, out var known) ? known : _collections[service] = new();
    }

    public void NoteBegun() => Interlocked.Increment(ref _running);

    /// <param name="seen">A request that has ended.</param>
    /// <param name="failure">The agent's own error; null where a service has responded.</param>
    public void Add(Observation seen, Problem? failure)
    {
        var size = seen.Sent.Length + seen.Response.Length + seen.Others.Add(seen.Here).Sum(static read => read.Body.Length);
        var line = LineOf(seen, failure);
        seen.HasNamesakes = seen is { Method: "GET", Status: 200, IsJoined: false }
            && line.Warnings.Length > 0 && line.Sites.AsSpan().Count("=200") > 1;
        lock (_gate)
        {
            var fits = _kept.Count < KeptMax && _keptSize + size <= KeptSizeMax;
            if (fits) _kept.Add(seen);
            (_keptSize, _left) = fits ? (_keptSize + size, _left) : (_keptSize, _left + 1);
            if (_untold.Count < UntoldMax) _untold.Add(line);
        }

        Interlocked.Decrement(ref _running);
    }

    /// <summary>The requests since the last call.</summary>
    public TryResponse Take()
    {
        lock (_gate)
        {
            var response = new TryResponse { Id = id, Requests = [.. _untold] };
            _untold.Clear();
            Volatile.Write(ref _askedAt, time.GetTimestamp());
            return response;
        }
    }

    /// <summary>The same, with the profile lines of the whole run.</summary>
    public TryResponse Conclude()
    {
        lock (_gate)
        {
            var (response, services, notes) = (Take(), new JsonObject(), new List<string>());
            foreach (var requests in _kept.GroupBy(static seen => seen.Profile.Name))
            {
                try
                {
                    var observed = new ObservedService([.. requests]);
                    if (observed.Members.Count > 0) services[requests.Key] = observed.Members;
                    notes.AddRange(observed.Notes);
                }
                catch (InvalidOperationException)
                {
                    notes.Add(
                        $"{requests.Key}: a body has a string that is not valid Unicode, so no lines are derived. Leave that request out");
                }
            }

            if (_left > 0)
                notes.Add($"memory ran out, so no lines are derived from the last {_left} of the requests. Try those in another run");
            response.Notes = [.. notes.Distinct()];
            if (services.Count > 0)
                response.Profile = new JsonObject { ["profile"] = services.First().Key, ["services"] = services }.ToJsonString();
            return response;
        }
    }

    // The observer of a write has waited longer for the sites than the response's headers have.
    private static string SitesOf(Observation seen, Func<string, string?> header) =>
        seen.Sites.Contains('=', StringComparison.Ordinal) ? seen.Sites
        : header("Cheops-Replicas") ?? header("Cheops-Plan")?.Replace(";outcome=answered;status=", "=", StringComparison.Ordinal)
            ?? (seen.IsRefused ? "" : seen.Sites);

    // That a site was slow is no finding, but what it has said since then is.
    private static string[] RemainingWarnings(Observation seen, IEnumerable<string> sent) =>
    [
        .. sent.Where(text => !seen.LateSites.Any(site => text.Contains($" at {site}: ", StringComparison.Ordinal)))
            .Union(seen.LateWarnings),
    ];

    // A parameter's value may be a credential.
    private static TriedRequestInfo LineOf(Observation seen, Problem? failure)
    {
        var headers = Encoding.UTF8.GetString(seen.Headers.Span).Split("\r\n").Select(static line => line.Split(": ", 2)).ToList();
        var warnings = RemainingWarnings(
            seen, headers.Where(static header => header is ["Warning", _]).SelectMany(static header => WarningHeader.TextsIn(header[1])));
        var sites = SitesOf(seen, name => headers.Find(header => header.Length == 2 && header[0] == name)?[1]);
        var kind = seen.Kind?.Name ?? "";
        return new()
        {
            Service = seen.Profile.Name,
            Method = seen.Method,
            Target = seen.Path + (seen.Query.IsEmpty ? "" : $"?{string.Join('&', seen.Query.Select(static one => one.Name))}"),
            Status = seen.Status,
            Kind = kind,
            Sites = sites,
            Replicas = seen.Ending == Ending.None ? "" : seen.Ending.ToString().ToLowerInvariant(),
            Detail = failure?.Detail ?? seen.Difference,
            Warnings = warnings,
            Clean = failure is null && warnings.Length == 0 && seen.Ending is Ending.None or Ending.Equal,
        };
    }
}

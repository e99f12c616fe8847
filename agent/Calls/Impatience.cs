using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Transport;
using Cheops.Proto;

namespace Cheops.Agent.Calls;

/// <summary>When one try of <em>otherwise</em> leaves a site alone, or stops waiting for it. It never does so without a way on.</summary>
/// <param name="Mesh">Tells which services do not respond.</param>
/// <param name="Service">The service.</param>
/// <param name="Later">The alternatives that follow.</param>
internal sealed record Impatience(IMesh Mesh, string Service, IEnumerable<Plan> Later)
{
    /// <summary>Whether an earlier alternative's application has responded, so that the client gets a response in any case.</summary>
    public bool HasResponse { get; init; }

    /// <summary>Whether a request that was sent stops waiting once its service is known not to respond.</summary>
    public bool IsRead { get; init; }

    /// <summary>How long the site has until its response head; null for the usual time.</summary>
    public TimeSpan? TimeMax { get; init; }

    /// <summary>How long the instance here has to take a connection.</summary>
    public int ConnectTimeMaxMs =>
        TimeMax is { } most && HasLater ? Math.Min((int)most.TotalMilliseconds, Bounds.ConnectTimeMaxMs) : Bounds.ConnectTimeMaxMs;

    private bool HasLater => Mesh.Sites.AnyMayRespond(Later, Service);

    /// <summary>Why a site gets no request; null when it does.</summary>
    public string? WhyPassedOver(string site) => Mesh.Sites.TroubleOf(site, Service) is { } trouble && (HasResponse || HasLater)
        ? $"{Service} at {site} does not respond ({trouble})"
        : null;

    /// <summary>Why a request that was sent waits no longer; null while it does.</summary>
    /// <param name="site">Where it waits.</param>
    /// <param name="waited">For how long the site has had all of the client's request; zero for a question.</param>
    /// <param name="line">The way there, whose time does not count; null for none.</param>
    public string? WhyLeft(string site, TimeSpan waited, ILine? line) => (IsRead ? WhyPassedOver(site) : null)
        ?? (TimeMax is { } most && waited >= most && HasLater
            && line?.NeedsTime((long)most.TotalMilliseconds, (long)waited.TotalMilliseconds) != true
                ? $"{Service} at {site} did not respond within {WrittenTime.Of(most)} (CHEOPS_FAIL_OVER_AFTER)"
                : null);
}

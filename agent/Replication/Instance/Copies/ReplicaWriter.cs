using Cheops.Agent.Interception;
using Cheops.Agent.Translation.Resources;

namespace Cheops.Agent.Replication.Instance.Copies;

/// <summary>
/// Tries forms of request until a read of a replica shows some values, since nothing says which form a service takes. For one write.
/// </summary>
internal sealed class ReplicaWriter(IWrittenReplica replica, WritePolicy policy)
{
    /// <summary>How often a repair sends a change again that has met a newer version of the replica.</summary>
    private const int RepairConflictsMax = 3;

    private readonly HashSet<string> _spentMethods = new(StringComparer.Ordinal);
    private BufferedResponse? _refusal;
    private int _form;
    private int _conflicts;
    private bool _hasRestored;

    /// <summary>Whether the service has taken any request.</summary>
    public bool IsAccepted { get; private set; }

    /// <summary>The most informative refusal; null for none. Beside an accepted request, an unknown form means nothing.</summary>
    public BufferedResponse? Refusal => IsAccepted && !IsVerdict(_refusal) ? null : _refusal;

    /// <summary>Whether a refusal is about the values, and does not only say that a path, a method or a media type is unknown.</summary>
    public static bool IsVerdict(BufferedResponse? refusal) => refusal is { Status: not (404 or 405 or 415 or 501) };

    /// <summary>Of two refusals, the first that is a verdict; else the later one.</summary>
    public static BufferedResponse MoreInformative(BufferedResponse? earlier, BufferedResponse later) =>
        IsVerdict(earlier) ? earlier! : later;

    /// <returns>False when the service has given no verdict, or the replica cannot be read. Else the last read says what is left.</returns>
    /// <exception cref="IOException">The replica keeps changing.</exception>
    public async Task<bool> WriteAsync()
    {
        while (NextRequest() is { } request)
        {
            if (await replica.SendAsync(request) is not { } response || !await replica.ReadAsync(response)) return false;

            var isAccepted = policy.IsAcceptance(response.Status);
            IsAccepted |= isAccepted;
            if (policy.SkipsSpentMethods && IsMethodSpent(request, response, isAccepted)) _spentMethods.Add(request.Method);
            if (!RestoresClearedValues()) _form++;
            if (isAccepted) continue;

            var isStale = IsStale(response);
            if (!(isStale && policy.ExaminesConflicts)) _refusal = MoreInformative(_refusal, response);
            if (isStale && MayRepeat()) _form--;
        }

        return true;
    }

    private MadeRequest? NextRequest()
    {
        if (policy.EndsAtRefusal && IsVerdict(_refusal)) return null;
        for (; replica.RequestIn(_form, IsAccepted) is { } request; _form++)
        {
            if (policy.EndsBeforePut && IsAccepted && _form > 0 && request.Method == "PUT") return null;
            if (!_spentMethods.Contains(request.Method)) return request;
        }

        return null;
    }

    private static bool IsMethodSpent(MadeRequest request, BufferedResponse response, bool isAccepted) =>
        response.Status is 405 or 501 || (isAccepted && request.Method == "PUT");

    // A service may clear what a request leaves out. The same form then brings those values back, once.
    private bool RestoresClearedValues()
    {
        if (!IsAccepted || _hasRestored) return false;
        return _hasRestored = replica.AddClearedValues();
    }

    // A controller may change the replica between the read and the request, so a conflict is tried again with what is read then.
    private bool IsStale(BufferedResponse refusal) => refusal.Status is 409 or 412 && (!policy.ExaminesConflicts || replica.HasChanged);

    private bool MayRepeat()
    {
        if (_conflicts++ < RepairConflictsMax) return true;
        return policy.ExaminesConflicts ? throw new IOException("the replica keeps changing") : false;
    }
}

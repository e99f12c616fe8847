namespace Cheops.Agent.Mesh.Nats;

/// <summary>
/// Logs when the connection to the server of CHEOPS_NATS_URL fails or works again. The agent does not read that server's log, so without
/// this the other site would only seem to be away.
/// </summary>
/// <param name="url">The server.</param>
/// <param name="peer">The site that the connection is for.</param>
/// <param name="warn">Takes the lines.</param>
internal sealed class OperatorsServerNews(Uri url, string peer, Action<string> warn)
{
    private string? _failure;

    /// <summary>Takes the result of a try: why it failed, or null. The same result is logged once.</summary>
    public void Note(string? failure)
    {
        if (Interlocked.Exchange(ref _failure, failure) == failure) return;
        var server = $"the nats-server of CHEOPS_NATS_URL ({url.Authority})";
        warn(failure is null
            ? $"connected to {server}, for the link to {peer}"
            : $"no connection to {server}, so {peer} is not linked: {failure}. Check that it runs with the configuration that 'cheops mesh "
                + $"config' prints");
    }
}

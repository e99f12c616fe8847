using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Profiles.Observed;

namespace Cheops.Agent.Cli.Running;

/// <summary>Prints what <c>cheops profile try</c> has seen: a line for each request, and the conclusion.</summary>
internal sealed class TryReport(TextWriter output, bool replicates)
{
    /// <summary>Most findings that the conclusion repeats.</summary>
    private const int RepeatedMax = 20;

    private readonly List<string> _findings = [];
    private int _unclean;
    private bool _hasCompared;

    /// <summary>The number of requests so far.</summary>
    public int Count { get; private set; }

    public void Print(TriedRequestInfo[] requests)
    {
        foreach (var request in requests)
        {
            var kind = request.Kind.Length > 0 ? request.Kind : "no kind";
            var ending = request.Replicas switch
            {
                "equal" => request.Detail.Length > 0 ? $"equal: {request.Detail}" : "equal",
                "different" => $"DIFFERENT: {request.Detail}",
                "unknown" => $"NOT COMPARED: {request.Detail}",
                _ => request.Detail.Length > 0 ? $"REFUSED: {request.Detail}" : "",
            };
            string[] columns =
                [$"{request.Method} {request.Target}", $"{request.Status}", $"{request.Service}: {kind}", request.Sites, ending];
            output.WriteLine(string.Join(" | ", columns.Where(static column => column.Length > 0).Concat(request.Warnings)));
            if (!request.Clean) Remember(request);
            _hasCompared |= request.Replicas.Length > 0;
            (Count, _unclean) = (Count + 1, _unclean + (request.Clean ? 0 : 1));
        }

        output.Flush();
    }

    /// <summary>Prints the profile lines and the notes, and returns whether the run is clean.</summary>
    public bool Conclude(TryResponse end, int exitCode)
    {
        var notes = end.Notes ?? [];
        if (end.Profile is { } lines) output.Write($"\nThese requests support the following profile lines:\n{ProfileLines.Format(lines)}");
        if (notes.Length > 0) output.Write($"\nYou must decide:\n{string.Concat(notes.Select(static note => $"- {note}\n"))}");

        // With new lines, the next run shows what is left.
        if (end.Profile is null && _findings.Count > 0)
            output.Write($"\nThese cannot be replicated reliably:\n{string.Concat(_findings.Select(static one => $"- {one}\n"))}");
        var hasNoFinding = _unclean == 0 && end.Profile is null && notes.Length == 0;
        var isClean = hasNoFinding && (_hasCompared || !replicates);
        var requests = Count == 1 ? "1 request" : $"{Count} requests";
        output.WriteLine("\n" + (isClean ? $"clean: {requests}, and the profile needs no more lines for them"
            : hasNoFinding ? $"not clean: {requests}, and no change among them was accepted and replicated, so nothing was compared"
            : end.Profile is not null ? $"not clean: {requests}, {_unclean} with a finding. Add the lines at each site, and run this again"
            : $"not clean: {requests}, {_unclean} with a finding. Another run would derive no more lines"));
        if (exitCode != 0) output.WriteLine($"the command exited with {exitCode}, so it may have left requests out");
        return isClean;
    }

    // Warnings name operations, so they differ between requests that have the same finding.
    private void Remember(TriedRequestInfo request)
    {
        var detail = request.Replicas == "equal" ? "" : request.Detail;
        var finding = $"{request.Method} {request.Target.Split('?')[0]}: {detail}";
        if (_findings.Count < RepeatedMax && !_findings.Exists(known => known.StartsWith(finding, StringComparison.Ordinal)))
            _findings.Add(finding + (detail.Length > 0 && request.Warnings.Length > 0 ? "; " : "") + string.Join("; ", request.Warnings));
    }
}

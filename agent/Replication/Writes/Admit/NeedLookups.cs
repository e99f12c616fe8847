using System.Collections.Immutable;
using Cheops.Agent.Replication.Needs;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Changes;
using Cheops.Proto;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>The running look-ups of one write's needs.</summary>
internal sealed class NeedLookups(string site, WriteContext write, ImmutableArray<string> sites, WriteNeeds ofWrite, NeedFinder finder)
    : NeedChecks
{
    private Task<Problem?> _unmet = Task.FromResult<Problem?>(null);
    private Task<List<string>> _lacks = Task.FromResult<List<string>>([]);

    // All required needs, if some of them were left to dry runs; else null.
    private List<Need>? _forRefusal;

    /// <param name="required">The needs without which the service refuses the write.</param>
    /// <param name="asked">Those of them that no dry run shows, and that are looked up now.</param>
    /// <param name="others">The needs whose lack is only a warning.</param>
    public void Begin(List<Need> required, List<Need> asked, List<Need> others)
    {
        var findings = LookAsync(asked);
        _unmet = FirstUnmetAsync(findings);
        if (required.Count > asked.Count) _forRefusal = required;
        if (others.Count + asked.Count > 0) _lacks = DescribeAsync(others, findings);
    }

    public override ValueTask<Problem?> FindUnmetAsync() => new(_unmet);

    public override ValueTask<Problem?> ExplainRefusalAsync() =>
        new(_forRefusal is null ? _unmet : FirstUnmetAsync(LookAsync(_forRefusal)));

    public override async ValueTask<IReadOnlyList<string>> FindLacksAsync() => await _lacks;

    public override async Task EndAsync(bool isRefused)
    {
        await _unmet.IgnoringErrors();
        await _lacks.IgnoringErrors();
    }

    private Task<NeedFinding[]> LookAsync(List<Need> needs)
    {
        var user = ofWrite.UserOf(write);
        var bounded = needs.GetRange(0, Math.Min(needs.Count, Bounds.NeedsMax));
        return Task.WhenAll(bounded.ConvertAll(TryAsync));

        // A need that cannot be read here is left to each site's service, which reports its own refusal.
        async Task<NeedFinding> TryAsync(Need need)
        {
            try
            {
                return await finder.LookAsync(need, user, sites, isPatient: need.IsRequired);
            }
            catch (IOException)
            {
                return new NeedFinding(need, null);
            }
        }
    }

    // What this site lacks too, its service refuses in its own words.
    private async Task<Problem?> FirstUnmetAsync(Task<NeedFinding[]> findings) =>
        Array.Find(await findings, static found => found is { Shown: not null, Lacking.Count: > 0 }) is { } unmet
            ? NeedProblems.Missing(unmet, unmet.Describe(WriteNeeds.SubjectOf(write), site))
            : null;

    private async Task<List<string>> DescribeAsync(List<Need> needs, Task<NeedFinding[]> required)
    {
        var (subject, lacks) = (WriteNeeds.SubjectOf(write), new List<string>());
        foreach (var found in await LookAsync(needs))
        {
            if (found.Lacking.Count > 0) lacks.Add(found.Describe(subject, site));
        }

        foreach (var found in await required) lacks.AddRange(found.Differences.ConvertAll(difference =>
            $"{subject} depends on {difference}"));
        if (needs.Count > Bounds.NeedsMax)
            lacks.Add($"only {Bounds.NeedsMax} of the {needs.Count} dependencies of {subject} were checked");
        return lacks;
    }
}

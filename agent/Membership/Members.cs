using System.Collections.Immutable;
using System.Security.Cryptography;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Mesh;

namespace Cheops.Agent.Membership;

/// <summary>
/// This site as a member of a mesh of invited sites: who they are, how they are linked, who may enter. Without an invitation, given or
/// taken, there is nothing of it: no key, no file, no port. The type is long because inviting, leaving and new keys, each in a file of its own,
/// all drive the one loop that brings the links to what is kept.
/// </summary>
internal sealed partial class Members : IAsyncDisposable
{
    private readonly MembersParts _parts;
    private readonly KeptMembership _kept;
    private readonly MemberLinks _links;
    private readonly MemberTalk _talk;
    private readonly CancellationTokenSource _closing = new();
    private Task? _running;

    /// <summary>Reads what was kept.</summary>
    /// <exception cref="IOException">It is damaged, or another site's.</exception>
    public Members(MembersParts parts)
    {
        _parts = parts;
        _kept = new KeptMembership(parts);
        _links = new MemberLinks(parts, _kept);
        _talk = new MemberTalk(parts, _kept, _closing.Token);
        Answers = new MemberAnswers(parts, _kept, _talk, this);
        Identities = new LinkIdentities(parts, _kept, _links, _talk);
    }

    /// <summary>What links through other sites are secured with.</summary>
    public LinkIdentities Identities { get; }

    /// <summary>Answers other members.</summary>
    public MemberAnswers Answers { get; }

    /// <summary>The membership; null for none.</summary>
    public MemberState? State => _kept.State;

    /// <summary>Whether other sites are known by invitation.</summary>
    public bool HasOthers => _kept.State?.Others.Any() ?? false;

    /// <summary>Why an invited site is not linked, and what to do, for a person; null for nothing.</summary>
    public string? BarOf(string site) =>
        _kept.State is { } state && state.Other(site) is { } other ? _kept.Bar(state, other) : null;

    /// <summary>What is known of sites, with what only the membership knows: who proves its name, why an invited site is not linked, and of a copy of this one.</summary>
    public ImmutableArray<SiteStatus> Explained(ImmutableArray<SiteStatus> sites)
    {
        var state = _kept.State;
        var invited = state?.Others.OrderBy(state.Catalog.IsContested).DistinctBy(other => other.Site).ToDictionary(other => other.Site) ?? [];
        return [.. sites.Select(site => site.IsSelf ? site with { InvitedBy = InviterOf(state?.Own), Reason = _links.Twin ?? state?.Catalog.ContestFor(site.Name) ?? site.Reason }
            : invited.TryGetValue(site.Name, out var other) && !_parts.IsUnproven(site.Name) ? site with { IsProven = true, InvitedBy = InviterOf(other), Reason = BarOf(site.Name) ?? _kept.Clocks.Of(site.Name) ?? site.Reason }
            : site with { IsProven = false })];
    }

    private static string InviterOf(SiteEntry? site) => site?.Facts is not { } facts ? "" : facts.InvitedBy.Length > 0 ? facts.InvitedBy : facts.AdmittedBy;

    /// <summary>Links the invited sites, if there are any.</summary>
    /// <exception cref="IOException">nats-server cannot be started.</exception>
    public async Task StartAsync()
    {
        if (_kept.State is null) return;
        try
        {
            await _links.StepAsync();
        }
        catch (IOException e)
        {
            // What needs no other site is served; it is tried again.
            _parts.Warn($"the invited sites are not linked: {e.Message}");
        }

        Run();
    }

    private void Run() => _running ??= RunAsync();

    private async Task RunAsync()
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding | ConfigureAwaitOptions.ContinueOnCapturedContext);
        var hasFailed = false;
        while (!_closing.IsCancellationRequested)
        {
            try
            {
                await _links.StepAsync();
                await _talk.TellAsync();
                _kept.Keep();
                hasFailed = false;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
            {
                if (!hasFailed) _parts.Warn($"the links to invited sites are as they were: {e.Message}");
                hasFailed = true;
            }

            try
            {
                await _kept.WokenAsync(_talk.News.Pause, _closing.Token);
            }
            catch (OperationCanceledException)
            {
                return;
            }
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        _closing.Cancel();
        if (_running is not null) await _running;
        await _talk.Asking;
        _closing.Dispose();
        _links.Dispose();
        _kept.Dispose();
    }
}

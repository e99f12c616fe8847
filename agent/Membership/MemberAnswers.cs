using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Membership.State;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Membership;

/// <summary>Serves the calls of other members (<see cref="MemberCalls"/>).</summary>
internal sealed class MemberAnswers(
    MembersParts parts, KeptMembership kept, MemberTalk talk, Inviter inviter, Departures departures, KeyRenewal renewal)
    : AgentService(MemberCalls.LinkService, Bounds.CatalogSizeMax)
{
    /// <inheritdoc/>
    protected override async Task<AgentResponse> HandleAsync(AgentRequest request)
    {
        // A site that is not known yet is to retry after 401; 403 is for a request that is not understood here.
        var isLinked = kept.State is { } state && state.Others.Any(other => other.Site == request.Site && kept.MayLink(state, other));
        if (!isLinked) return new AgentResponse(401);
        return request.Body is { } body && await AnswerAsync(request.Site, request.Target, body) is { } response
            ? AgentResponse.Binary(response)
            : new AgentResponse(403);
    }

    private async Task<ReadOnlyMemory<byte>?> AnswerAsync(string from, string path, ReadOnlyMemory<byte> request)
    {
        try
        {
            return path switch
            {
                MemberCalls.NewsPath => talk.News.Answer(from, request),
                MemberCalls.CatalogPath => talk.News.AnswerWhole(from, request),
                MemberCalls.CertificatesPath => await AnswerCertificatesAsync(request),
                MemberCalls.SuccessionPath => renewal.HandleSuccession(from, request),
                MemberCalls.SucceededPath => renewal.HandleSucceeded(from, request),
                MemberCalls.CertifiedPath => renewal.HandleCertified(from, request),
                MemberCalls.InvitePath => await inviter.HandleInviteAsync(from, request),
                MemberCalls.LeavePath => departures.HandleLeave(from, request),
                MemberCalls.ReachPath => await talk.Reach.AnswerReachAsync(from, request),
                _ => null,
            };
        }
        catch (IOException e)
        {
            parts.Warn($"the list of sites from {from} could not be saved: {e.Message}");
            return null;
        }
    }

    private async Task<ReadOnlyMemory<byte>?> AnswerCertificatesAsync(ReadOnlyMemory<byte> request)
    {
        var reader = new EntryReader(request);
        var by = reader.Text(64);
        if (SiteEntry.Read(reader.Bytes(2 * Bounds.SiteEntrySizeMax).ToArray()) is not { } entry) return null;

        // The caller may have heard of a newcomer first.
        talk.News.Learn(Catalog.Unjudged.With(entry).ReadDeeds(ref reader));
        if (kept.State is not { } state || state.Catalog.Of(entry.Key)?.Site != entry.Site) return null;
        if (by == state.Own.Key && !kept.MayLink(state, entry)) return null;
        if (by == state.Own.Key) return kept.Authority.IssueFor(entry, parts.Time.GetUtcNow()).Write(new EntryWriter()).Written;

        // Who has joined just now may have no other way to the sites with which it is to be linked.
        var giver = state.Others.FirstOrDefault(other => other.Key == by && kept.MayLink(state, other));
        return giver is not null && await talk.CertificatesAsync(giver, entry) is { } given
            ? given.Write(new EntryWriter()).Written
            : Absent.Bytes;
    }
}

using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Membership.State;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Membership;

/// <summary>Serves the calls of other members (<see cref="MemberCalls"/>).</summary>
internal sealed class MemberAnswers(
    MembersParts parts, KeptMembership kept, MemberTalk talk, Inviter inviter, Departures departures, KeyRenewal renewal)
    : AgentServer(MemberCalls.Endpoint, parts.Mesh)
{
    /// <inheritdoc/>
    protected override CallRoute[] Routes() =>
    [
        Route(MemberCalls.NewsPath, (from, request) => talk.News.Answer(from, request)),
        Route(MemberCalls.CatalogPath, (from, request) => talk.News.AnswerWhole(from, request)),
        Route(MemberCalls.CertificatesPath, (_, request) => AnswerCertificatesAsync(request)),
        Route(MemberCalls.SuccessionPath, (from, request) => renewal.HandleSuccession(from, request)),
        Route(MemberCalls.SucceededPath, (from, request) => renewal.HandleSucceeded(from, request)),
        Route(MemberCalls.CertifiedPath, (from, request) => renewal.HandleCertified(from, request)),
        Route(MemberCalls.InvitePath, (from, request) => inviter.HandleInviteAsync(from, request)),
        Route(MemberCalls.LeavePath, (from, request) => departures.HandleLeave(from, request)),
        Route(MemberCalls.ReachPath, (from, request) => talk.Reach.AnswerReachAsync(from, request)),
    ];

    // A site that is not known yet is to retry after 401; 403 is for a request that is not understood here.
    protected override AgentResponse? Admit(CallingSite caller) =>
        kept.State is { } state && state.Others.Any(other => other.Site == caller.Site && kept.MayLink(state, other)) ? null : new(401);

    /// <inheritdoc/>
    protected override AgentResponse? ResponseTo(Exception error, CallingSite caller)
    {
        if (error is not IOException) return null;
        parts.Warn($"the list of sites from {caller.Site} could not be saved: {error.Message}");
        return AgentResponse.Forbidden;
    }

    private static CallRoute Route(string path, Func<string, ReadOnlyMemory<byte>, ReadOnlyMemory<byte>?> handle) =>
        MemberCalls.DeclarationOf(path).HandledBy((from, request) => ReplyOf(handle(from, request.Bytes)));

    private static CallRoute Route(string path, Func<string, ReadOnlyMemory<byte>, Task<ReadOnlyMemory<byte>?>> handle) =>
        MemberCalls.DeclarationOf(path).HandledBy(async (from, request) => ReplyOf(await handle(from, request.Bytes)));

    private static CallReply<Payload> ReplyOf(ReadOnlyMemory<byte>? response) =>
        response is { } body ? new Payload(body) : AgentResponse.Forbidden;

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

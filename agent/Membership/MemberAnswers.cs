using System.Buffers;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Interception;
using Cheops.Agent.Membership.State;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Membership;

/// <summary>Answers what other members ask over their links (<see cref="MemberCalls"/>).</summary>
/// <param name="parts">What membership is made from.</param>
/// <param name="kept">The membership.</param>
/// <param name="talk">Learns what they tell.</param>
/// <param name="members">Lets them leave.</param>
internal sealed class MemberAnswers(MembersParts parts, KeptMembership kept, MemberTalk talk, Members members) : IAgentService
{
    /// <inheritdoc/>
    public string Name => MemberCalls.LinkService;

    /// <summary>Answers another member.</summary>
    public async ValueTask ServeAsync(Exchange exchange)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding | ConfigureAwaitOptions.ContinueOnCapturedContext);
        var question = await QuestionAsync(exchange);
        var from = exchange.Origin.Link!.FromSite;
        var isLinked = kept.State is { } state && state.Others.Any(other => other.Site == from && kept.MayLink(state, other));
        var answer = question is null || !isLinked ? null : await AnswerAsync(from, Encoding.ASCII.GetString(exchange.Target), question.Value);

        // Who is not known yet is to ask again; 403 is for what is not understood here.
        await exchange.RespondAsync(answer is not null ? 200 : isLinked ? 403 : 401, answer is null ? "" : "application/octet-stream", answer ?? default);
    }

    private async Task<ReadOnlyMemory<byte>?> AnswerAsync(string from, string path, ReadOnlyMemory<byte> question)
    {
        try
        {
            return path switch
            {
                MemberCalls.NewsPath => talk.News.Answer(from, question),
                MemberCalls.CatalogPath => talk.News.AnswerWhole(from, question),
                MemberCalls.CertificatesPath => await AnswerCertificatesAsync(question),
                MemberCalls.SuccessionPath => members.AnswerSuccession(from, question),
                MemberCalls.SucceededPath => members.AnswerSucceeded(from, question),
                MemberCalls.InvitePath => await members.AnswerInviteAsync(from, question),
                MemberCalls.LeavePath => members.AnswerLeave(from),
                MemberCalls.ReachPath => await talk.Reach.AnswerReachAsync(from, question),
                _ => null,
            };
        }
        catch (IOException e)
        {
            parts.Warn($"what {from} told of the sites could not be kept: {e.Message}");
            return null;
        }
    }

    private async Task<ReadOnlyMemory<byte>?> AnswerCertificatesAsync(ReadOnlyMemory<byte> question)
    {
        var reader = new EntryReader(question);
        var by = reader.Text(64);
        if (SiteEntry.Read(reader.Bytes(2 * Bounds.SiteEntrySizeMax).ToArray()) is not { } entry) return null;

        // Who asks may have heard of a newcomer first.
        talk.News.Learn(Catalog.Empty.With(entry));
        if (kept.State is not { } state || state.Catalog.Of(entry.Key) is null) return null;
        if (by == state.Own.Key && !kept.MayLink(state, entry)) return null;
        if (by == state.Own.Key) return kept.Authority.IssueFor(entry, parts.Time.GetUtcNow()).Write(new EntryWriter()).Written;

        // Who has joined just now may have no other way to the sites with which it is to be linked.
        var giver = state.Others.FirstOrDefault(other => other.Key == by && kept.MayLink(state, other));
        return giver is not null && await talk.CertificatesAsync(giver, entry) is { } given ? given.Write(new EntryWriter()).Written : Absent.Bytes;
    }

    private static async ValueTask<ReadOnlyMemory<byte>?> QuestionAsync(Exchange exchange)
    {
        var question = new ArrayBufferWriter<byte>();
        exchange.ArmBody();
        for (ReadOnlyMemory<byte> piece; !(piece = await exchange.Body.ReadAsync()).IsEmpty; exchange.ArmBody())
        {
            if (question.WrittenCount + piece.Length > Bounds.CatalogSizeMax) return null;
            question.Write(piece.Span);
        }

        exchange.Disarm();
        return question.WrittenMemory;
    }
}

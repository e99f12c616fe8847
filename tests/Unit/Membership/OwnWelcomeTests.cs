using System.Collections.Immutable;
using Cheops.Agent.Membership;
using Cheops.Agent.Membership.State;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Membership;

/// <summary>Newcomers with one invitation do not take each other's responses.</summary>
public sealed class OwnWelcomeTests
{
    private static readonly ReadOnlyMemory<byte> Granted = new byte[] { 1 };

    private readonly FakeTimeProvider _time = new();
    private readonly SharedReplies _shared;

    public OwnWelcomeTests() => _shared = new("office", _time);

    [Fact]
    public void The_welcome_of_another_key_is_refused_and_a_stored_one_is_no_join()
    {
        var (office, box, other) = (Signers.Machine("office"), Signers.Machine("shop-1"), Signers.Machine("shop-2"));
        using var authority = SiteAuthority.Open(office);
        var welcome = new Welcome(office.Catalog, [authority.IssueFor(other.Own, _time.GetUtcNow())]);
        var line = new JoinLine
        {
            Id = "1",
            Site = "shop-*",
            Inviter = "office",
            Addresses = [],
            InviterKey = office.Own.Key,
            Certificate = default,
            Key = default,
        };
        Assert.Single(Joining.OwnWelcome(JoinTalk.Answer(welcome), other.Own, line).Certificates);
        Assert.False(Assert.Throws<JoinException>(() => Joining.OwnWelcome(JoinTalk.Answer(welcome), box.Own, line)).IsFinal);

        Assert.True(Joining.HasEntered(Stored(other), line));
        Assert.False(Joining.HasEntered(Stored(box), line));

        MemberState? Stored(MemberState state)
        {
            state = state.Take(welcome) with { EnteredBy = "1", Certificates = welcome.Certificates.ToImmutableDictionary(one => one.By) };
            return KeptMembership.Read(state.Write(), "/data/members", state.Own.Site);
        }
    }

    [Fact]
    public async Task Newcomers_that_share_their_subjects_are_admitted_one_after_another()
    {
        Assert.True(await IsGrantedAsync(JoinTalk.Greet));
        var first = IsGrantedAsync(JoinTalk.Exchange);
        Assert.False(await IsGrantedAsync(JoinTalk.Greet));
        _time.Advance(TimeSpan.FromMilliseconds(SharedReplies.GraceMs));
        Assert.True(await first);
        Assert.True(await IsGrantedAsync(JoinTalk.Greet));
    }

    [Fact]
    public async Task Two_that_have_heard_one_greeting_both_retry()
    {
        Assert.True(await IsGrantedAsync(JoinTalk.Greet));
        var first = IsGrantedAsync(JoinTalk.Exchange);
        Assert.False(await IsGrantedAsync(JoinTalk.Exchange));
        _time.Advance(TimeSpan.FromMilliseconds(SharedReplies.GraceMs));
        Assert.False(await first);
    }

    [Fact]
    public async Task One_that_only_greets_holds_the_others_up_for_a_while()
    {
        Assert.True(await IsGrantedAsync(JoinTalk.Greet));
        _time.Advance(TimeSpan.FromMilliseconds(SharedReplies.TurnMs));
        Assert.True(await IsGrantedAsync(JoinTalk.Greet));
    }

    private async Task<bool> IsGrantedAsync(string what)
    {
        var response = await _shared.HandleAsync(what, static () => Task.FromResult(Granted));
        if (response.Span.SequenceEqual(Granted.Span)) return true;
        Assert.Null(JoinTalk.ReadWelcome(response, out var refusal));
        Assert.True(JoinTalk.IsPostponed("office", refusal), refusal);
        return false;
    }
}

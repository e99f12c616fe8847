using System.Collections.Immutable;
using Cheops.Proto.Operations;
using Cheops.Raft.Groups;
using Cheops.Raft.Protocol;
using Cheops.Store.Log;

namespace Cheops.Raft.Founding;

/// <summary>Founds groups: tells the other members what this site has accepted, and takes what they have.</summary>
/// <remarks>
/// A founding that was begun here and never came to its end, when another member has lost its data meanwhile, can never be opened as it
/// is, and is begun again. 1. All whose data are still what it names are asked: where it is open, the group goes on as it is. 2.
/// Otherwise nobody can have gone on with it, and a record that names the data of now takes its place.
/// </remarks>
internal sealed class GroupFounder(GroupSite site, SiteGroups groups, Witnesses witnesses)
{
    private readonly GroupSite _site = site;
    private readonly SiteGroups _groups = groups;
    private readonly Witnesses _witnesses = witnesses;

    /// <summary>Founds a group, unless it is.</summary>
    /// <exception cref="GroupException">Too few members are there, or they have accepted something else.</exception>
    public async ValueTask<IReplicaGroup> FoundAsync(GroupFounding founding, CancellationToken cancellation)
    {
        var (sites, witness) = (founding.Sites, founding.Witness);
        if (witness is not null && _groups.Own(founding.Id) is null && !await _witnesses.CanAsync(sites, witness, cancellation))
            throw new GroupException(GroupError.NotFounded, $"the group of {string.Join(", ", sites)} cannot be formed: "
                + $"its witness {witness} is down, and has not had a link to both sites yet");
        if (await RenewAsync(founding.Id, cancellation) is { } reason)
            throw new GroupException(GroupError.NotFounded, $"the group of {string.Join(", ", sites)} cannot be formed: {reason}");
        var own = await _groups.BeginAsync(founding, cancellation);
        if (own.IsOpen && founding.Voters.Length == 1) return _groups.Find(founding.Id)!;

        var others = own.Founding.Sites.Where(s => !_site.IsHere(s)).ToArray();
        var accepted = await Task.WhenAll(others.Select(s => TellFoundingAsync(s, founding.Id, cancellation)));
        var group = _groups.Find(founding.Id);
        // Two sites must both be there; of more, a majority.
        var enough = others.Length == 1 ? 1 : (others.Length + 1) / 2;
        if (group is null || !group.BelongsHere || accepted.Count(a => a is null) < enough)
        {
            throw new GroupException(
                GroupError.NotFounded, $"the group of {string.Join(", ", sites)} cannot be formed: {Reasons(group, accepted)}");
        }

        if (group.Founding.Witness is { } chosen && !_site.IsHere(chosen)) _ = TellFoundingAsync(chosen, founding.Id, _site.Closing);
        return group;
    }

    private static string Reasons(ReplicaGroup? group, string?[] answers) => group is { BelongsHere: false }
        ? group.Status.Problem
        : string.Join("; ", answers.Where(a => a is not null));

    /// <summary>Tells a member what this site has accepted; null when that has accepted it too, else why not.</summary>
    public async Task<string?> TellFoundingAsync(string site, GroupId id, CancellationToken cancellation)
    {
        if (_groups.Own(id) is not { } record) return "this site has no data of the group";
        if (!_site.Post.IsUp(site)) return $"{site} is down";
        if (!_site.CanWrite(site)) return _site.DiskRefusal(site).Failure;
        try
        {
            var answer = await AskFoundingAsync(site, record, cancellation);
            if (answer.Frame.Kind == GroupFrameKind.Refused) return $"{site} refuses ({(GroupRefusal)answer.Frame.A})";
            if (FoundingRecord.Read(answer.Body.Span) is not { } answered || answered.Founding.Id != id)
                return $"{site} responds without the group's members";
            return await _groups.TakeAnswerAsync(answered, cancellation) ? null : $"{site} has agreed to other members for this group";
        }
        catch (Exception e) when (e is TimeoutException or IOException)
        {
            return $"{site}: {e.Message}";
        }
    }

    /// <summary>Tells a site who the members of an open group are; null when it says the same then, else why it does not.</summary>
    public async Task<string?> WhyNotSharedAsync(string site, GroupId id, CancellationToken cancellation)
    {
        var record = _groups.Own(id)!;
        try
        {
            var answer = await AskFoundingAsync(site, record, cancellation, isForReturn: true);
            if (answer.Frame.Kind == GroupFrameKind.Refused) return $"{site} refuses ({(GroupRefusal)answer.Frame.A})";
            return FoundingRecord.Read(answer.Body.Span) is { } told && told.Agrees(record)
                ? null
                : $"{site} knows other members of group {id} than {_site.Name} does";
        }
        catch (Exception e) when (e is TimeoutException or IOException)
        {
            return $"{site}: {e.Message}";
        }
    }

    private Task<GroupMessage> AskFoundingAsync(
        string site, FoundingRecord record, CancellationToken cancellation, bool isForReturn = false)
    {
        var question = new GroupFrame { Kind = GroupFrameKind.Found, Group = record.Founding.Id, Generation = (uint)record.Generation };
        if (isForReturn) question = question with { A = 1 };
        return _site.Post.AskAsync(site, question, record.ToBytes(), _site.Options.ElectionTimeMin * 2, cancellation);
    }

    /// <summary>Another member tells what it has accepted.</summary>
    public async Task AnswerFoundAsync(string from, GroupMessage question)
    {
        if (FoundingRecord.Read(question.Body.Span) is not { } sent || sent.IncarnationOf(from) is not { } belongs)
        {
            await _site.Post.RefuseAsync(from, question.Frame, GroupRefusal.NotMember);
            return;
        }

        if (belongs != question.Frame.Incarnation
            || !await _groups.TryTakeAsync(sent, SiteGroups.IsSite(sent, from), question.Frame.A == 1))
        {
            await _site.Post.RefuseAsync(from, question.Frame, GroupRefusal.Incarnation);
            return;
        }

        var own = _groups.Own(sent.Founding.Id)!;
        var answer = new GroupFrame { Kind = GroupFrameKind.Reply, Group = sent.Founding.Id, Generation = (uint)own.Generation };
        await _site.Post.AnswerAsync(from, question.Frame, answer, own.ToBytes());
        if (SiteGroups.IsSite(own, _site.Name) && FoundingRules.IsOutdated(own, _site.IncarnationOf))
            _ = RenewForAsync(from, own.Founding.Id);
    }

    // ---- begun again ----------------------------------------------------------------------------------------------------

    /// <summary>
    /// Begins a founding again that can never come to its end; why that cannot be done yet, null when there is nothing to do any more.
    /// </summary>
    private async Task<string?> RenewAsync(GroupId id, CancellationToken cancellation)
    {
        if (_groups.Accepted(id) is not { } own || !FoundingRules.IsOutdated(own, _site.IncarnationOf)) return null;

        // :: Step 1
        var lost = own.Members.Where(IsLost).Select(member => member.Site).ToArray();
        foreach (var (site, _) in own.Members.Where(member => !_site.IsHere(member.Site) && !lost.Contains(member.Site)))
        {
            if (await WhyNotToldAsync(site, own, cancellation) is { } reason)
                return $"{string.Join(" and ", lost)} lost data while the group was being formed, and {site} must confirm the outcome: "
                    + $"{reason}";
        }

        // :: Step 2
        await _groups.BeginAgainAsync(own, cancellation);
        return null;
    }

    // Null when it has told; what is open there is so here then.
    private async Task<string?> WhyNotToldAsync(string site, FoundingRecord own, CancellationToken cancellation)
    {
        try
        {
            var answer = await AskFoundingAsync(site, own, cancellation);
            if (answer.Refuses(GroupRefusal.Incarnation)) return null;
            if (FoundingRecord.Read(answer.Body.Span) is not { } told || told.Founding.Id != own.Founding.Id)
                return "its response is not understood";
            if (told.IsOpen) await _groups.TakeAnswerAsync(told, cancellation);
            return null;
        }
        catch (Exception e) when (e is TimeoutException or IOException)
        {
            return e.Message;
        }
    }

    private bool IsLost(RosterEntry member) => _site.IncarnationOf(member.Site) is { IsUnknown: false } now && now != member.Incarnation;

    // For a site that founds the set and is held up by what stands here.
    private async Task RenewForAsync(string site, GroupId id)
    {
        try
        {
            if (await RenewAsync(id, _site.Closing) is null) await TellFoundingAsync(site, id, _site.Closing);
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException or GroupException or OperationLogException)
        {
            // Again when the site asks again.
        }
    }
}

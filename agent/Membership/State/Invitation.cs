using System.Collections.Immutable;
using Cheops.Proto;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Membership.State;

/// <summary>An invitation, as the site that gave it keeps it. The secret of its line is not among it.</summary>
internal sealed record Invitation
{
    /// <summary>Its id: 16 lower-case hexadecimal digits.</summary>
    public required string Id { get; init; }

    /// <summary>The site that is invited; for many, the pattern of their names.</summary>
    public required string Site { get; init; }

    /// <summary>Until when it is good, in milliseconds since 1970.</summary>
    public required long Until { get; init; }

    /// <summary>The key of the site that used it; empty while nobody has.</summary>
    public string UsedBy { get; init; } = "";

    /// <summary>When it was used or withdrawn, in milliseconds since 1970; 0 while it is open.</summary>
    public long EndedAt { get; init; }

    /// <summary>The site behind NAT that asked for it; empty when it is this site's own.</summary>
    public string AskedBy { get; init; } = "";

    /// <summary>How many sites may join with it; 0 for the one that it names.</summary>
    public int Count { get; init; }

    /// <summary>Of one for many: the beginning of the key of each site that has joined.</summary>
    public ImmutableArray<string> Users { get; init; } = [];

    /// <summary>Of one for many: the labels that each site gets.</summary>
    public Labels Labels { get; init; } = Labels.None;

    /// <summary>Whether it admits nobody until an admin reopens it: it may have been withdrawn, or a thief may have it.</summary>
    public bool IsClosed { get; init; }

    public bool IsForMany => Count > 0;

    /// <summary>What stands for a key in lists, such as <see cref="Users"/>.</summary>
    public static string MarkOf(string key) => key[..32];

    /// <summary>Whether it was withdrawn.</summary>
    public bool IsWithdrawn => EndedAt != 0 && UsedBy.Length == 0;

    /// <summary>Whether a site that is known was invited again: nobody but it can use it.</summary>
    public bool IsForKnown => EndedAt == 0 && UsedBy.Length > 0;

    /// <summary>Whether somebody may still enter with it.</summary>
    public bool IsOpen(long now) => !IsClosed && IsPending(now);

    /// <summary>Whether it is open, or would be if it were reopened.</summary>
    public bool IsPending(long now) => EndedAt == 0 && now < Until && (!IsForMany || Users.Length < Count);

    /// <summary>The same, closed unless it has ended.</summary>
    public Invitation Closed() => EndedAt == 0 ? this with { IsClosed = true } : this;

    /// <summary>Whether whoever comes with its line still hears why it is over.</summary>
    public bool IsTold(long now) => now < Until + Bounds.InvitationToldMs;

    /// <summary>Why a site is not let in; null when it is. Who has used it may ask again: its answer may have been lost.</summary>
    /// <param name="key">The site's key; empty when it is not told yet.</param>
    /// <param name="now">The time, in milliseconds since 1970.</param>
    /// <param name="inviter">Who invites, for the text.</param>
    public string? Refusal(string key, long now, string inviter)
    {
        // A box goes on trying, so that it joins once the invitation is reopened.
        if (IsClosed && IsPending(now) && (key.Length == 0 ? Users.IsEmpty : !Users.Contains(MarkOf(key))))
            return JoinTalk.Postponement(inviter, "the invitation was closed after a restore or a theft. See 'cheops invites' there");
        if (IsForMany) return RefusalOfMany(key, now, inviter);
        var remedy = $"For a new one, run 'cheops invite {Site}' at {inviter} or another site";
        if (IsForKnown && key.Length > 0 && key != UsedBy)
            return $"the invitation is for the existing {Site}, and this is another machine. "
                + $"To replace {Site}, run 'cheops sites remove {Site}' and 'cheops invite {Site}' at {inviter}";
        if (UsedBy.Length > 0 && !IsForKnown)
            return key == UsedBy || key.Length == 0 ? null : $"the invitation was used at {Time(EndedAt)}, and works only once. {remedy}";
        if (IsWithdrawn) return $"the invitation was withdrawn at {Time(EndedAt)}. {remedy}";
        return now < Until ? null : $"the invitation expired at {Time(Until)}. {remedy}";
    }

    private string? RefusalOfMany(string key, long now, string inviter)
    {
        if (IsOpen(now) || (key.Length == 0 ? !Users.IsEmpty : Users.Contains(MarkOf(key)))) return null;
        var end = IsWithdrawn ? $"was withdrawn at {Time(EndedAt)}"
            : now < Until ? $"has reached its limit (--count {Count})"
            : $"expired at {Time(Until)}";
        return $"the invitation for {Site} {end}. For a new one, run at {inviter}: cheops invite '{Site}' --count N";
    }

    internal static string Time(long at) => $"{DateTimeOffset.FromUnixTimeMilliseconds(at):yyyy-MM-dd HH:mm} UTC";
}

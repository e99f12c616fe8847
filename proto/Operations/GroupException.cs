namespace Cheops.Proto.Operations;

/// <summary>Why a group has not completed a request. The API prints the members' names.</summary>
public enum GroupError
{
    /// <summary>No quorum of the voters responds within the bound.</summary>
    NoMajority,

    /// <summary>The leader changed or fell silent while the entry was under way. The entry may have been committed.</summary>
    Unknown,

    /// <summary>Too many entries wait here or at the leader. Nothing was proposed.</summary>
    Busy,

    /// <summary>The disk here or at the leader is full. Nothing was proposed.</summary>
    Full,

    /// <summary>The entry exceeds the size limit. Nothing was proposed.</summary>
    TooLarge,

    /// <summary>The group is not founded: a member is unreachable, refuses, or has lost its data.</summary>
    NotFounded,

    /// <summary>This site is no member, or the site that is to lead may not.</summary>
    NotMember,

    /// <summary>The host is closing, or the log has failed.</summary>
    Closed,

    /// <summary>A member's agent would not understand the entry. Nothing was proposed.</summary>
    TooOld,

    /// <summary>The sites do not allow each other to write. Nothing was proposed.</summary>
    NotAllowed,
}

/// <summary>A group has not completed a request.</summary>
/// <param name="error">The kind of error.</param>
/// <param name="detail">What has failed, where, and what to do, for a person.</param>
/// <param name="surelyNotCommitted">Whether it is certain that the entry is not in the log and never will be.</param>
/// <param name="cause">The underlying exception, if any.</param>
public sealed class GroupException(GroupError error, string detail, bool surelyNotCommitted = true, Exception? cause = null)
    : IOException(detail, cause)
{
    /// <summary>The refusal to store what its reader would refuse.</summary>
    /// <param name="limit">The limit that it exceeds; null when that is not known.</param>
    /// <param name="isOfExecuted">Whether a service may have executed the change already.</param>
    public static GroupException NotReadable(string? limit, bool isOfExecuted) => new(
        GroupError.TooLarge,
        "the change is not recorded, since no site could read it: "
        + $"{limit ?? "an id, a path or a document exceeds the limit of its format"}",
        surelyNotCommitted: !isOfExecuted);

    /// <summary>What has failed, without <see cref="Advice"/>.</summary>
    public string Failure => base.Message;

    /// <summary>What to do, if there is advice that a caller may have to leave out; otherwise empty.</summary>
    public string Advice { get; init; } = "";

    /// <inheritdoc/>
    public override string Message => Advice.Length == 0 ? Failure : $"{Failure}. {Advice}";

    /// <summary>The kind of error.</summary>
    public GroupError Error { get; } = error;

    /// <summary>Whether it is certain that the entry is not in the log and never will be.</summary>
    public bool SurelyNotCommitted { get; } = surelyNotCommitted && error != GroupError.Unknown;
}

namespace Cheops.Agent.Translation.Documents;

/// <summary>
/// Whose a field is, by each sign that shows it. A field may have several signs, and one without any is the user's. Signs are guesses
/// of different certainty, so each caller names those that it ignores.
/// </summary>
[Flags]
internal enum FieldOwner
{
    User = 0,

    /// <summary>It is named <c>id</c>.</summary>
    PlainId = 1 << 0,

    /// <summary>It is named <c>id</c>, <c>_id</c> or <c>uuid</c>.</summary>
    IdName = 1 << 1,

    /// <summary>It has such a name, and a number or a UUID.</summary>
    GeneratedId = 1 << 2,

    /// <summary>Under any name, it has a text that is a UUID or a meta-id.</summary>
    UniqueId = 1 << 3,

    /// <summary>The application's conventions name it as a time of creation or change.</summary>
    Timestamp = 1 << 4,

    /// <summary>Its text has the separators of a date with a time.</summary>
    TimeShape = 1 << 5,

    /// <summary>Its text has those separators, and begins with a digit.</summary>
    TimeText = 1 << 6,

    /// <summary>Its text has those separators, and its name is that of an event: <c>pushed_at</c>, but not <c>expires_at</c>.</summary>
    EventTime = 1 << 7,

    /// <summary>Its number is large enough for a time since 1970.</summary>
    EpochTime = 1 << 8,

    /// <summary>Its name ends like that of a link, or in <c>links</c>.</summary>
    LinkName = 1 << 9,

    /// <summary>Its name ends like that of a link, and it has a text.</summary>
    LinkText = 1 << 10,

    /// <summary>It is an object or a list named <c>links</c> or <c>_links</c>.</summary>
    LinkList = 1 << 11,

    /// <summary>Under any name, it has a URL of HTTP.</summary>
    LinkUrl = 1 << 12,

    /// <summary>It is a number with a name such as <c>star_count</c>.</summary>
    Counter = 1 << 13,

    /// <summary>Its name ends like that of a revision, as <c>apiVersion</c> does too.</summary>
    RevisionName = 1 << 14,

    /// <summary>It is a number named <c>version</c> or the like, in which a service seems to count writes.</summary>
    RevisionNumber = 1 << 15,

    /// <summary>It is a scalar named <c>_rev</c>, <c>_etag</c> or <c>etag</c>, which a service takes for a precondition.</summary>
    RevisionTag = 1 << 16,

    /// <summary>It is named <c>_rev</c>, as document stores do it.</summary>
    DocumentRevision = 1 << 17,

    /// <summary>The profile says that each site's service chooses it, unless a client does.</summary>
    Choosable = 1 << 18,

    /// <summary>The site's controllers have written it.</summary>
    Controller = 1 << 19,

    /// <summary>It is named <c>id</c> or <c>uuid</c>, which a service makes anew for a copy.</summary>
    AssignedId = 1 << 20,

    /// <summary>It is named like a number that a service counts up: <c>number</c>, <c>index</c>, <c>iid</c>, <c>pk</c>.</summary>
    RunningNumber = 1 << 21,

    /// <summary>Its name is a usual one for the revision that a change expects. An API's version is none.</summary>
    ExpectedRevision = 1 << 22,

    /// <summary>The signs that an application, a profile or a replica states. All others are guesses.</summary>
    Stated = Timestamp | Choosable | Controller,
}

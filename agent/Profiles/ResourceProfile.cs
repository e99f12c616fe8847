using System.Collections.Frozen;
using System.Collections.Immutable;
using Cheops.Agent.Applications;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Profiles;

/// <summary>What is known of one kind of resource.</summary>
public sealed record ResourceProfile
{
    /// <summary>Its name in the profile, such as <c>images</c>.</summary>
    public required string Name { get; init; }

    /// <summary>The rules of its service.</summary>
    public required ApplicationRules Rules { get; init; }

    /// <summary>
    /// The name under which its operations are recorded: that of a kind which agents with an older profile know too; empty for its own.
    /// </summary>
    public string RecordedAs { get; init; } = "";

    /// <summary>The name that its operations and replicants have for it.</summary>
    public string RecordedName => RecordedAs.Length > 0 ? RecordedAs : Name;

    /// <summary>The path where resources are listed and created.</summary>
    public required PathTemplate Collection { get; init; }

    /// <summary>The path of one resource; it ends in <c>{id}</c>.</summary>
    public required PathTemplate Item { get; init; }

    /// <summary>
    /// Variables of its paths that do not tell one resource from another: the same is at each of their values, such as an API version.
    /// </summary>
    public ImmutableArray<string> Interchangeable { get; init; } = [];

    /// <summary>The values of <see cref="Interchangeable"/> variables with which a resource that another refers to is read.</summary>
    public Dictionary<string, string> UsualValues { get; init; } = [];

    /// <summary>Names that each site gives to resources of its own, such as <c>default</c>. No request needs them from elsewhere.</summary>
    public ImmutableArray<string> BuiltIn { get; init; } = [];

    /// <summary>Where one goes that is made with a deep <c>%</c>, unless it is divided.</summary>
    public Placement Placement { get; init; }

    /// <summary>Whether a request with <c>&amp;</c> reaches one that only another site has, whichever client sends it.</summary>
    public bool IsFoundAnywhere { get; init; }

    /// <summary>Fields with amounts that each site applies to its own share, although people mean the whole.</summary>
    public ImmutableArray<FieldPath> PerSite { get; init; } = [];

    /// <summary>Other paths of the same collection.</summary>
    public ImmutableArray<PathTemplate> AlsoAt { get; init; } = [];

    /// <summary>Whether the same resource may be at several paths.</summary>
    public bool HasSeveralPaths => !Interchangeable.IsEmpty || !AlsoAt.IsEmpty || IsItemBeside;

    /// <summary>Whether an item's path is another than its collection's with the id.</summary>
    public bool IsItemBeside => !Item.Segments.AsSpan()[..^1].SequenceEqual(Collection.Segments.AsSpan());

    /// <summary>Whether ids may have slashes. A replicant's key then has the last segment as its id, and the others in its path.</summary>
    public bool HasSlashes => Item.EndsInMany && !HasNoItems;

    /// <summary>Parameters by which a request to an item's path means all items whose ids begin so.</summary>
    public ImmutableArray<RequestMark> ListsIf { get; init; } = [];

    /// <summary>Where a read has the resource, and how a write takes it; null where both have it as it is.</summary>
    public ResourceView? View { get; init; }

    /// <summary>Whether what a read shows cannot be written back.</summary>
    public bool IsReadOnlyForm => View is { IsWritable: false };

    /// <summary>Conditions under which a successful response to a change is a refusal.</summary>
    public ImmutableArray<RequestMark> RefusedIf { get; init; } = [];

    /// <summary>The task that the response to a change names; null where the service is done when it has responded.</summary>
    public TaskProfile? Task { get; init; }

    /// <summary>The list whose elements a PATCH sets and removes by orders; null where a PATCH has the resource's fields.</summary>
    public OrdersProfile? Orders { get; init; }

    /// <summary>Whether the order of its collection matters, so that all sites execute its creates in one order.</summary>
    public bool KeepsOrder { get; init; }

    /// <summary>Whether <see cref="SiteSpecific"/> is complete, so that no other field is guessed to be a site's.</summary>
    public bool ListsAllSiteFields { get; init; }

    /// <summary>Requests that cannot be replicated, each with the reason and what to do instead.</summary>
    public ImmutableArray<(RequestMark Mark, string Reason)> Refuses { get; init; } = [];

    /// <summary>Whether a POST to an item's path creates or replaces it, as a PUT does.</summary>
    public bool PutsByPost => Operations.Any(static operation => operation is { Method: "POST", Action: "", Creates: true });

    /// <summary>Whether items have parents in their paths, so that an id that is not unique means something only with them.</summary>
    public bool HasParents
    {
        get
        {
            foreach (var variable in Item.Variables.AsSpan()[..^1])
            {
                if (!Interchangeable.Contains(variable)) return !Item.IsConvention;
            }

            return false;
        }
    }

    /// <summary>Where variables of <see cref="Item"/> get their values when the path of a create lacks them.</summary>
    public FrozenDictionary<string, VariableSource> Variables { get; init; } = FrozenDictionary<string, VariableSource>.Empty;

    /// <summary>
    /// The field with the id in the response to a create; null for <c>Location</c>, else <see cref="FieldConventions.Ids"/>.
    /// </summary>
    public FieldPath? Id { get; init; }

    /// <summary>The field with the id in the response to a POST, where that is not <see cref="Id"/>; null where it is.</summary>
    public FieldPath? NewId { get; init; }

    /// <summary>Whether a change may give a replica another id, which its response then has in <see cref="NewId"/>.</summary>
    public bool ChangesId => NewId is not null && About is not null;

    /// <summary>The item that requests to the collection's path are about; null where they are about the collection.</summary>
    public AboutProfile? About { get; init; }

    /// <summary>Whether what is posted to the collection gets no path, so that there is nothing to keep a record of.</summary>
    public bool HasNoItems { get; init; }

    /// <summary>Whether a PUT to the collection does what a POST does at other services.</summary>
    public bool IsCreatedByPut { get; init; }

    /// <summary>Where an item is read whose own path takes no GET; null where it does.</summary>
    public PathTemplate? ReadAt { get; init; }

    /// <summary>The field by which a change gives an item another path; null for none.</summary>
    public FieldPath? RenamedBy { get; init; }

    /// <summary>Who chooses the id.</summary>
    public IdChooser IdChosenBy { get; init; }

    /// <summary>
    /// Whether ids are UUIDs, with or without dashes: another word in an item's path is a name that a client tries, and no id.
    /// </summary>
    public bool HasUuids { get; init; }

    /// <summary>Whether the service takes other spellings of an id, such as another case.</summary>
    public bool HasLooseIds { get; init; }

    /// <summary>Fields that together tell one resource from another when a create is in doubt.</summary>
    public ImmutableArray<FieldPath> NaturalKey { get; init; } = [];

    /// <summary>
    /// The target that lists the resources with a natural key; null to list the collection. Either way each element's fields are
    /// compared.
    /// </summary>
    public LookupTemplate? Lookup { get; init; }

    /// <summary>
    /// Whether several resources may have the same natural key: one that has it is then no proof that a create was carried out.
    /// </summary>
    public bool SharesNames { get; init; }

    /// <summary>
    /// Whether the profile says that no two resources can have the same natural key, so that one that has it at another site is in the way
    /// of a create.
    /// </summary>
    public bool HasUniqueNames { get; init; }

    /// <summary>
    /// Fields that together distinguish a resource from another of its name, and never change; empty for
    /// <see cref="FieldConventions.Identities"/>.
    /// </summary>
    public ImmutableArray<FieldPath> Sameness { get; init; } = [];

    /// <summary>Where a resource tells when it was made; null for the conventions.</summary>
    public FieldPath? CreatedAt { get; init; }

    /// <summary>
    /// The field of a change by which the service itself refuses it for another resource than the one with that <see cref="Sameness"/>;
    /// null for none.
    /// </summary>
    public FieldPath? Guard { get; init; }

    /// <summary>The same field of the body of a DELETE.</summary>
    public FieldPath? DeletionGuard { get; init; }

    /// <summary>How its service treats it. Code that adds no precondition asks for a trait, and not for <see cref="Guard"/>.</summary>
    public KindTraits Traits => KindTraits.Of(Guard is not null, DeletionGuard is not null, ListsAllSiteFields);

    /// <summary>Where a change names the revision that it replaces; null where the profile does not say.</summary>
    public RevisionProfile? Revision { get; init; }

    /// <summary>The variable that names it in the collections of what is in it, and goes when it goes; empty for none.</summary>
    public string Contains { get; init; } = "";

    /// <summary>Whether one that is deleted may be there for a while, though the answer does not say so.</summary>
    public bool EndsLater { get; init; }

    /// <summary>The marks of one that has run to its end and succeeded, as a job does; empty for a kind that has no end.</summary>
    public ImmutableArray<RequestMark> SucceededIf { get; init; } = [];

    /// <summary>The marks of one that has run to its end and failed.</summary>
    public ImmutableArray<RequestMark> FailedIf { get; init; } = [];

    /// <summary>The marks of those that run to an end; empty when all of the kind do.</summary>
    public ImmutableArray<RequestMark> RunsIf { get; init; } = [];

    /// <summary>The marks of one that its service removes after its end.</summary>
    public ImmutableArray<RequestMark> ExpiresIf { get; init; } = [];

    /// <summary>Whether resources of the kind may run to an end, for which their users wait.</summary>
    public bool Runs => !SucceededIf.IsEmpty;

    /// <summary>
    /// How it tells that its service has finished what it only accepted; null where a service is done when it has answered.
    /// </summary>
    public RestProfile? Rest { get; init; }

    /// <summary>
    /// The kind of which the elements of this collection really are, which are listed here without what tells them apart in their paths;
    /// null when they are of this kind. What their paths have and this one has not, their natural keys have.
    /// </summary>
    public string? ListsOf { get; init; }

    /// <summary>Why none is made at several sites by one request, and what to do instead; empty where that works.</summary>
    public string Instead { get; init; } = "";

    /// <summary>
    /// The field that names the project to which one belongs, where the service takes that from the client's token; null where a request
    /// may say it.
    /// </summary>
    public FieldPath? Project { get; init; }

    /// <summary>Fields that refer to other resources.</summary>
    public ImmutableArray<ResourceReference> References { get; init; } = [];

    /// <summary>
    /// Paths below an item that are followed by the id of another resource, such as <c>/os-volume_attachments</c>, and whose it is.
    /// </summary>
    public ImmutableArray<IdBelow> IdsBelow { get; init; } = [];

    /// <summary>What its service makes in other services, for their own site alone, to answer requests.</summary>
    public ImmutableArray<MadeKind> Makes { get; init; } = [];

    /// <summary>The field with its owners (<see cref="IOwnerRules"/>); null for none.</summary>
    public FieldPath? Owners { get; init; }

    /// <summary>Of a container: the field by which a resource outside says that it belongs to what is in it; null for none.</summary>
    public FieldPath? NamedBy { get; init; }

    /// <summary>Of a container: the fields by which a resource, in it or outside, names the release that has made it.</summary>
    public ImmutableArray<FieldPath> ReleasedBy { get; init; } = [];

    /// <summary>Of a container: the marks of a resource that some release has made for its runs, and that may not name it.</summary>
    public ImmutableArray<RequestMark> HookIf { get; init; } = [];

    /// <summary>Marks by which a create says that what it makes belongs to its site: it is not replicated.</summary>
    public ImmutableArray<RequestMark> StaysHere { get; init; } = [];

    /// <summary>
    /// Of <see cref="Sameness"/>, what the service makes up where a create does not say it: other sites are told what the first has made.
    /// </summary>
    public ImmutableArray<FieldPath> HandedOn { get; init; } = [];

    /// <summary>Passwords that the service makes up where a request does not say them: the agent makes one for all sites.</summary>
    public ImmutableArray<FieldPath> Passwords { get; init; } = [];

    /// <summary>Whether each user has resources of their own, so that the same name is another one for another user.</summary>
    public bool IsOfUser { get; init; }

    /// <summary>Whether it is a part of the item above its path: it is made where that is, and goes when that goes.</summary>
    public bool IsOfParent { get; init; }

    /// <summary>Whether its items are parts of those of another kind, by <see cref="IsOfParent"/>.</summary>
    public bool IsPartOf(ResourceProfile parent) =>
        IsOfParent && Item.Segments.Length > parent.Item.Segments.Length
        && Item.Segments.AsSpan().StartsWith(parent.Item.Segments.AsSpan());

    /// <summary>Whether it is a part of another resource, which a field names: it is made where that is.</summary>
    public bool IsPart => References.Any(static reference => reference.Dependency == Dependency.Composition);

    /// <summary>For a kind that is stored byte for byte as it was sent: the <c>Accept</c> header that reads it. Else empty.</summary>
    public string Verbatim { get; init; } = "";

    /// <summary>Whether its resources are stored byte for byte as they were sent, and only ever replaced whole.</summary>
    public bool IsVerbatim => Verbatim.Length > 0;

    /// <summary>Why no command copies a resource of this kind, and what to do instead; empty when one may.</summary>
    public string WhyNeverCopied =>
        Copy.Refused.Length > 0 ? Copy.Refused
        : IsVerbatim ? "it is stored byte for byte. Send it again, with a scope"
        : IsReadOnlyForm ? "its read response cannot be written back. Send it again, with a scope"
        : Visibility == Visibility.Local ? $"{Name} belong to their site (the profile says visibility: local)"
        : Instead;

    /// <summary>What its resources upload; null for a kind that is no upload.</summary>
    public UploadProfile? Upload { get; init; }

    /// <summary>Fields, paths below an item, and headers (with their colon) by which a request says where the data lie.</summary>
    public ImmutableArray<string> Places { get; init; } = [];

    /// <summary>Whether it may be shared across sites.</summary>
    public Visibility Visibility { get; init; }

    /// <summary>Fields that belong to a site and are not copied to others.</summary>
    public ImmutableArray<FieldPath> SiteSpecific { get; init; } = [];

    /// <summary>Values of fields in <see cref="SiteSpecific"/> that a client chose for all sites: with these they are copied.</summary>
    public ImmutableArray<FieldValue> SiteSpecificExcept { get; init; } = [];

    /// <summary>Fields that no change may alter, and to which each site's service adds something of its own at the create.</summary>
    public ImmutableArray<FieldPath> Fixed { get; init; } = [];

    /// <summary>Of <see cref="SiteSpecific"/>, what a client may choose for all sites.</summary>
    public ImmutableArray<FieldPath> Choosable { get; init; } = [];

    /// <summary>Of <see cref="SiteSpecific"/>, what a client may wish for at all sites: one that cannot give it chooses itself.</summary>
    public ImmutableArray<FieldPath> Preferred { get; init; } = [];

    /// <summary>
    /// Fields that say how a resource has come to be what it is, and not what it is: two that differ in these alone are equal.
    /// </summary>
    public ImmutableArray<FieldPath> Bookkeeping { get; init; } = [];

    /// <summary>The members by which the elements of a list merge. The first that is distinct in all elements counts.</summary>
    public ImmutableArray<string> Keys { get; init; } = ["name", "id"];

    /// <summary>
    /// Fields by which two of different ids are the same thing, if no third has the natural key; empty where an id alone tells.
    /// </summary>
    public ImmutableArray<FieldPath> EqualBy { get; init; } = [];

    /// <summary>How an existing one is copied and compared.</summary>
    public CopyProfile Copy { get; init; } = CopyProfile.Plain;

    /// <summary>
    /// The variables, with dots between them, by which the paths of others have its name: it makes their kind known, and they go with it.
    /// Empty for none.
    /// </summary>
    public string Defines { get; init; } = "";

    /// <summary>Whether other resources are in it, or are of a kind that it defines.</summary>
    public bool IsContainer => Contains.Length + Defines.Length > 0;

    /// <summary>Whether it only holds others: those of one name at several sites are the same place to people.</summary>
    public bool HoldsOthers { get; init; }

    /// <summary>Fields that can be divided between sites by a cross.</summary>
    public ImmutableArray<FieldPath> Divisible { get; init; } = [];

    /// <summary>Marks by which a create says that what it makes cannot be divided, though others of its kind can.</summary>
    public ImmutableArray<RequestMark> Indivisible { get; init; } = [];

    /// <summary>
    /// Of a resource that is divided, the numbers that are shown as the sum of its sites', beside <see cref="Divisible"/>.
    /// </summary>
    public ImmutableArray<FieldPath> Summed { get; init; } = [];

    /// <summary>Paths below an item, each with its leading slash, and what becomes of requests to them.</summary>
    public IReadOnlyDictionary<string, ActionRule> Actions { get; init; } = new Dictionary<string, ActionRule>();

    /// <summary>Marks by which a request says that it changes nothing: it is never replicated.</summary>
    public ImmutableArray<RequestMark> Never { get; init; } = [];

    /// <summary>How another site acts for the user.</summary>
    public IdentityRule Identity { get; init; }

    /// <summary>Kinds of operation beyond create, update and delete, and marks on requests.</summary>
    public ImmutableArray<OperationProfile> Operations { get; init; } = [];

    /// <summary>The first media type of each declared PATCH that changes an existing item.</summary>
    public IEnumerable<string> PatchTypes() =>
        from operation in Operations
        where operation is { Method: "PATCH", Action: "", Creates: false }
        select operation.ContentTypes.FirstOrDefault("application/json");
}

/// <summary>A kind of resource that another service is asked to make, and that belongs to its site.</summary>
/// <param name="Request">By which request: <c>create</c>, or the path below an item that something is posted to.</param>
/// <param name="Service">The other service.</param>
/// <param name="Resource">The kind.</param>
public sealed record MadeKind(string Request, string Service, string Resource);

/// <summary>A kind of resource whose id may follow a path below another's item.</summary>
public sealed class IdBelow(string path, string service, string resource)
{
    /// <summary>The path below the item, with its leading slash.</summary>
    public string Path => path;

    /// <summary>The kind's service.</summary>
    public string Service => service;

    /// <summary>The kind.</summary>
    public string Resource => resource;
}

/// <summary>Who chooses the id of a new resource.</summary>
public enum IdChooser
{
    /// <summary>The service.</summary>
    Service,
    /// <summary>The client may, in the field <see cref="ResourceProfile.Id"/> of the request.</summary>
    Client,
}

/// <summary>Whether a resource may be shared across sites.</summary>
public enum Visibility
{
    /// <summary>It may.</summary>
    Global,
    /// <summary>It belongs to its site; a scope that would share it is refused before anything happens.</summary>
    Local,
    /// <summary>
    /// Nothing is made that could be shared, such as by asking whether something is allowed: a request is carried out where it is.
    /// </summary>
    None,
}

/// <summary>What becomes of requests to a path below an item.</summary>
public enum ActionRule
{
    /// <summary>An operation of its own, on the item.</summary>
    Operation,
    /// <summary>Never replicated: it runs where it is.</summary>
    Never,
    /// <summary>It changes the item at its site alone: refused where the item is a replicant, or is to be shared.</summary>
    Local,
    /// <summary>An operation whose body has the item's own fields, so that the site-specific ones are not copied.</summary>
    AsItem,
}

/// <summary>
/// A mark by which a request says that it changes nothing, such as <c>?dryRun=All</c>, or a member of the body that only reading actions
/// have.
/// </summary>
/// <param name="Name">The parameter of the query; empty for a field of the body.</param>
/// <param name="Field">The field of the body; null for a parameter of the query.</param>
/// <param name="Value">The value that it has; null for any that a field of the body may have.</param>
public sealed record RequestMark(string Name, FieldPath? Field, string? Value)
{
    /// <summary>Reads <c>?parameter=value</c>, <c>field=value</c> or <c>field</c>; null when it is none of them.</summary>
    public static RequestMark? Parse(string text)
    {
        var equals = text.IndexOf('=', StringComparison.Ordinal);
        if (equals < 0 && FieldPath.Parse(text) is { } any) return new RequestMark("", any, null);
        if (equals < 1 || equals == text.Length - 1) return null;
        var (name, value) = (text[..equals], text[(equals + 1)..]);
        if (name[0] == '?') return name.Length > 1 ? new RequestMark(name[1..], null, value) : null;
        return FieldPath.Parse(name) is { } field ? new RequestMark("", field, value) : null;
    }

    /// <summary>The same, and <c>?parameter</c> with any value.</summary>
    public static RequestMark? ParseAny(string text) =>
        text is ['?', _, ..] && !text.Contains('=', StringComparison.Ordinal) ? new RequestMark(text[1..], null, null) : Parse(text);
}

/// <summary>A field that refers to another resource.</summary>
/// <param name="Field">The field.</param>
/// <param name="Service">The other resource's service.</param>
/// <param name="Resource">The other resource's kind.</param>
/// <param name="Dependency">What it is needed for.</param>
public sealed record ResourceReference(FieldPath Field, string Service, string Resource, Dependency Dependency)
{
    /// <summary>Whether the service refuses a request while the other resource is missing.</summary>
    public bool IsRequired { get; init; }

    /// <summary>The value of a member beside the field with which it names this kind; null where it always does.</summary>
    public FieldValue? When { get; init; }

    /// <summary>The value of a member beside the field which says that the other resource may be missing; null for none.</summary>
    public FieldValue? Optional { get; init; }
}

/// <summary>Where a resource goes when a whole application is placed at several sites.</summary>
public enum Placement
{
    /// <summary>To the first site.</summary>
    Once,
    /// <summary>To each site: it configures, permits or exposes what runs there.</summary>
    Each,
    /// <summary>Nowhere: it works only where the whole application runs.</summary>
    Refused,
}

/// <summary>What another resource is needed for.</summary>
public enum Dependency
{
    /// <summary>During an operation.</summary>
    Requirement,
    /// <summary>As long as the resource lives.</summary>
    Reliance,
    /// <summary>It is created and deleted with its owner.</summary>
    Composition,
}

/// <summary>A kind of operation: which requests are of it, and whether they may be repeated.</summary>
/// <param name="Kind">Its name in the profile.</param>
/// <param name="Method">The method.</param>
/// <param name="Action">The path below the item with its leading slash; empty for the item itself.</param>
/// <param name="ContentTypes">Media types in lower case without parameters; empty for any.</param>
/// <param name="Idempotent">Whether carrying it out twice is as once.</param>
public sealed record OperationProfile(string Kind, string Method, string Action, ImmutableArray<string> ContentTypes, bool Idempotent)
{
    /// <summary>Whether it makes what is not there.</summary>
    public bool Creates { get; init; }

    /// <summary>Whether the resource still exists after this DELETE, and can be brought back.</summary>
    public bool Keeps { get; init; }

    /// <summary>The name of the value that it sets, shared by actions that replace each other; empty for none.</summary>
    public string Sets { get; init; } = "";

    /// <summary>
    /// A parameter of the query with which other sites carry out what one site has accepted, such as <c>force=true</c>; empty for none.
    /// </summary>
    public string Elsewhere { get; init; } = "";

    /// <summary>The kinds that every resource has.</summary>
    public static ImmutableArray<string> BasicKinds { get; } = ["create", "update", "delete"];
}

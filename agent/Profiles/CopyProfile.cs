using System.Collections.Immutable;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Profiles;

/// <summary>How an existing resource is copied and compared, where a read does not give what a create takes.</summary>
public sealed record CopyProfile
{
    /// <summary>The representation is the whole resource, and a create takes it.</summary>
    public static CopyProfile Plain { get; } = new();

    /// <summary>Why none can be copied, and what to do instead; empty when they can.</summary>
    public string Refused { get; init; } = "";

    /// <summary>Values that no request can give a copy.</summary>
    public ImmutableArray<FieldValue> RefusedWith { get; init; } = [];

    /// <summary>Whether one stands for data that no copy has, so that a repair must not delete it to create it anew.</summary>
    /// <remarks>Null where the profile does not say.</remarks>
    public bool? HoldsData { get; init; }

    /// <summary>Whether deleting one may destroy more than a read shows.</summary>
    public bool MayHoldData => HoldsData != false || Refused.Length > 0;

    /// <summary>The fields that a create takes, and that are compared; empty for all that do not belong to a site.</summary>
    public ImmutableArray<FieldPath> Fields { get; init; } = [];

    /// <summary>Fields that the service derives, and that must come out the same at each site, such as a checksum.</summary>
    public ImmutableArray<FieldPath> Compares { get; init; } = [];

    /// <summary>Header lines for the agent's own requests, each with its CR LF.</summary>
    public string Headers { get; init; } = "";

    /// <summary>The field with a resource's user. A parameter of its last name lets an operator name that user's resource.</summary>
    public FieldPath? User { get; init; }

    /// <summary>The lists that belong to a resource, and that have requests of their own.</summary>
    public ImmutableArray<PartProfile> Parts { get; init; } = [];

    /// <summary>The values that only an action sets.</summary>
    public ImmutableArray<StateProfile> States { get; init; } = [];
}

/// <summary>A list that belongs to a resource, such as its members.</summary>
/// <param name="Name">Its name in the profile and in messages.</param>
/// <param name="Read">Where it is read; null when the resource's representation has it.</param>
/// <param name="Elements">The field with the elements; null when the response is the list.</param>
/// <param name="Fields">The members of an element that are compared.</param>
/// <param name="Add">The requests that add an element.</param>
/// <param name="Remove">The requests that remove one.</param>
public sealed record PartProfile(
    string Name,
    RequestTemplate? Read,
    FieldPath? Elements,
    ImmutableArray<string> Fields,
    ImmutableArray<RequestTemplate> Add,
    ImmutableArray<RequestTemplate> Remove)
{
    /// <summary>The value with which a resource has the part; null when each has it.</summary>
    public FieldValue? When { get; init; }

    /// <summary>The kind of which the elements are resources themselves; empty for none.</summary>
    public string Resource { get; init; } = "";

    /// <summary>The orders that the part stands for; null for a part of <c>copy</c>. An order replaces the element with its key.</summary>
    public OrdersProfile? Orders { get; init; }
}

/// <summary>A value that only an action sets, with the requests that set it and that end it.</summary>
public sealed record StateProfile(FieldValue Value, ImmutableArray<RequestTemplate> Enter, ImmutableArray<RequestTemplate> Leave);

/// <summary>A request with variables in braces.</summary>
/// <param name="Method">The method.</param>
/// <param name="Target">The target. <c>{item}</c> at its start is the resource's path.</param>
/// <param name="Body">The JSON body; empty for none.</param>
/// <param name="Unless">The value of an element for which the request is not sent; null for none.</param>
public sealed record RequestTemplate(string Method, string Target, string Body, FieldValue? Unless)
{
    /// <summary>The variable for the resource's path.</summary>
    public const string Item = "{item}";

    /// <summary>The variable for the resource's id.</summary>
    public const string ItemId = "itemId";
}

using Cheops.Agent.Replication.Fleets;
using Cheops.Agent.Replication.Merging;
using Cheops.Agent.Replication.Shares;
using Cheops.Agent.Replication.Strong;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Tests.Unit.Replication.Guards;

/// <summary>An operator in the table, with its scope for Site1 and Site2.</summary>
internal sealed record Column(string Name, Type Policy, string Scope)
{
    public static Column Plain { get; } = new("&", typeof(OperatorPolicy), "Site1 & Site2");

    public static Column Strong { get; } = new("&&", typeof(StrongPolicy), "Site1 && Site2");

    public static Column Mergeable { get; } = new("&~", typeof(MergePolicy), "Site1 &~ Site2");

    public static Column Divided { get; } = new("+", typeof(DividedPolicy), "Site1 + Site2");

    public static Column Fleet { get; } = new("fleet", typeof(FleetPolicy), "fleet(till, kind=shop)");

    public static Column[] All { get; } = [Plain, Strong, Mergeable, Divided, Fleet];
}

/// <summary>What a client sees, and what the services hold afterwards.</summary>
/// <param name="Says">A text in the error or in a <c>Warning</c>; empty for any, and null for no warning at all.</param>
/// <param name="Changes">Each resource that is made (+), changed (~) or deleted (-), as in <c>Site1 -/v1/items/tea</c>.</param>
internal sealed record Expected(int Status, string? Says = "", string Changes = "");

/// <summary>A row of the table. Both sites have <see cref="Given"/> by the column's scope, and their own tea in the tenant test.</summary>
/// <param name="Request">The method, the target and the body, with spaces between them.</param>
/// <param name="Expected">What holds for each column that is not in <see cref="Except"/>.</param>
internal sealed record GuardCase(string Request, Expected Expected)
{
    public string Given { get; init; } = """POST /v1/items {"name":"tea","count":4,"price":3}""";

    /// <summary>A header of <see cref="Given"/>; empty for none.</summary>
    public string GivenHeader { get; init; } = "";

    /// <summary>A request that Site1's service gets next, past the agent; empty for none.</summary>
    public string Own { get; init; } = "";

    /// <summary>A header of that request and of the case's; empty for none.</summary>
    public string Header { get; init; } = "";

    /// <summary>Whether each site's tea in the tenant test equals its replica.</summary>
    public bool HasTwin { get; init; }

    public string At { get; init; } = "Site1";

    /// <summary>The request's scope; null for the column's.</summary>
    public string? Scope { get; init; }

    /// <summary>Whether the column's scope is Site1's default, where a default can have that operator.</summary>
    public bool HasDefaultScope { get; init; }

    public (Column Column, Expected Expected)[] Except { get; init; } = [];

    public Expected For(Column column) => Array.Find(Except, one => one.Column == column).Expected ?? Expected;
}

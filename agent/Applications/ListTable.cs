namespace Cheops.Agent.Applications;

/// <summary>The members of a list that is a table, as a profile's <c>lists.table</c> names them.</summary>
/// <param name="Rows">The member with the rows.</param>
/// <param name="Columns">The member that describes the columns.</param>
/// <param name="Cells">The member of a row with its cells.</param>
/// <param name="Resource">The member of a row with the resource, or a part of it.</param>
/// <param name="SiteColumn">The description of the column with the site, as JSON; empty for no such column.</param>
public sealed record ListTable(string Rows, string Columns, string Cells, string Resource, string SiteColumn);

using System.Globalization;
using Cheops.Proto;

namespace Cheops.Agent.Cli.Core;

/// <summary>The values of an agent's responses, as commands print them.</summary>
internal static class ApiText
{
    /// <summary>A text in one line; a dash for a member that the response lacks. A command to copy takes the value itself.</summary>
    public static string Text(string? value) => value is null ? "-" : Printable.Line(value);

    public static string Number(long value) => value.ToString(CultureInfo.InvariantCulture);

    public static string Time(DateTimeOffset at) => at.ToString("u", CultureInfo.InvariantCulture);
}

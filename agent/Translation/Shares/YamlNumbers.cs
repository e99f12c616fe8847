using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Translation.Shares;

/// <summary>Changes integers in a YAML document, and keeps all else as it was written.</summary>
internal static class YamlNumbers
{
    /// <summary>Changes the numbers in fields that are named by members alone. A body that is not YAML in UTF-8 stays unchanged.</summary>
    public static ReadOnlyMemory<byte> Change(
        ReadOnlyMemory<byte> yaml, ImmutableArray<FieldPath> fields, Func<FieldPath, long, long> change)
    {
        // The service will report a malformed document itself.
        if (YamlPlaces.In(yaml.Span, fields) is not { } places) return yaml;
        return ValuePlaces.Replace(yaml.Span, places, place =>
        {
            var written = yaml.Span[place.Start..place.End];

            // A leading zero would make it an octal number.
            return JsonText.IsPlainInteger(written) && long.TryParse(written, CultureInfo.InvariantCulture, out var number)
                ? Encoding.ASCII.GetBytes(change(place.Field, number).ToString(CultureInfo.InvariantCulture))
                : written.ToArray();
        });
    }
}

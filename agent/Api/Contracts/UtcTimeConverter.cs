using System.Text.Json;
using System.Text.Json.Serialization;

namespace Cheops.Agent.Api.Contracts;

/// <summary>Writes a time with <c>Z</c>, as conflicts have it. All other times of the API end in <c>+00:00</c>.</summary>
internal sealed class UtcTimeConverter : JsonConverter<DateTimeOffset>
{
    /// <inheritdoc/>
    public override DateTimeOffset Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        reader.GetDateTimeOffset();

    /// <inheritdoc/>
    public override void Write(Utf8JsonWriter writer, DateTimeOffset value, JsonSerializerOptions options) =>
        writer.WriteStringValue(value.UtcDateTime);
}

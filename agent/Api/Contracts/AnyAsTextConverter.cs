using System.Text.Json;
using System.Text.Json.Serialization;

namespace Cheops.Agent.Api.Contracts;

/// <summary>Reads a string, or any other value as it is written.</summary>
internal sealed class AnyAsTextConverter : JsonConverter<string>
{
    public override string Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        JsonElement.ParseValue(ref reader).ToString();

    public override void Write(Utf8JsonWriter writer, string value, JsonSerializerOptions options) => writer.WriteStringValue(value);
}

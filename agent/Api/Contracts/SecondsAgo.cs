using System.Text.Json;
using System.Text.Json.Serialization;

namespace Cheops.Agent.Api.Contracts;

/// <summary>An age. Such a member has three forms: a number, <c>null</c> for never, and none where the age has no meaning.</summary>
[JsonConverter(typeof(SecondsAgoConverter))]
internal sealed class SecondsAgo(double? seconds)
{
    /// <summary>Null for never.</summary>
    public double? Seconds => seconds;
}

internal sealed class SecondsAgoConverter : JsonConverter<SecondsAgo>
{
    /// <inheritdoc/>
    public override SecondsAgo Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        new(reader.GetDouble());

    /// <inheritdoc/>
    public override void Write(Utf8JsonWriter writer, SecondsAgo value, JsonSerializerOptions options)
    {
        if (value.Seconds is { } seconds) writer.WriteNumberValue(seconds);
        else writer.WriteNullValue();
    }
}

using System.Text.Json.Serialization;

namespace Cheops.Agent.Api.Contracts;

/// <summary><c>GET /conflicts</c>, the oldest first.</summary>
internal sealed class ConflictsResponse : ApiBody
{
    public string Site { get; set; } = "";

    [JsonRequired]
    public IEnumerable<ConflictInfo> Conflicts { get; set; } = [];

    [JsonRequired]
    public bool More { get; set; }
}

/// <summary>A conflict, in the list and as the response of <c>/conflicts/ID</c>.</summary>
internal sealed class ConflictInfo : ApiBody
{
    public string Id { get; set; } = "";

    public string Service { get; set; } = "";

    public string Path { get; set; } = "";

    public string Kind { get; set; } = "";

    public string Field { get; set; } = "";

    public string Reason { get; set; } = "";

    [JsonRequired]
    public ConflictSideInfo Lost { get; set; } = new();

    public ConflictSideInfo? Kept { get; set; }
}

/// <summary>The change that has lost, or the one that is kept.</summary>
internal sealed class ConflictSideInfo
{
    /// <summary>JSON, or <c>(removed)</c>.</summary>
    public string? Value { get; set; }

    public string User { get; set; } = "";

    public string Site { get; set; } = "";

    [JsonRequired, JsonConverter(typeof(UtcTimeConverter))]
    public DateTimeOffset At { get; set; }
}

/// <summary><c>POST /conflicts/ID/restore</c> and <c>/dismiss</c>.</summary>
internal sealed class ConflictsEndedResponse : ApiBody
{
    public string Site { get; set; } = "";

    [JsonRequired]
    public string[] Ended { get; set; } = [];

    [JsonRequired]
    public IEnumerable<ConflictFailureInfo> Failed { get; set; } = [];
}

/// <summary>A conflict that is not ended.</summary>
internal sealed class ConflictFailureInfo
{
    public string Id { get; set; } = "";

    public string Reason { get; set; } = "";
}

using System.Text.Json.Serialization;

namespace Cheops.Agent.Api.Contracts;

/// <summary>The conflicts, the oldest first.</summary>
internal sealed class ConflictsResponse : ApiBody
{
    public string Site { get; set; } = "";

    [JsonRequired]
    public IEnumerable<ConflictInfo> Conflicts { get; set; } = [];

    /// <summary>Whether the list is truncated.</summary>
    [JsonRequired]
    public bool More { get; set; }
}

/// <summary>An acknowledged change that has lost against another.</summary>
internal sealed class ConflictInfo : ApiBody
{
    public string Id { get; set; } = "";

    public string Service { get; set; } = "";

    public string Path { get; set; } = "";

    /// <summary>What has lost, such as a <c>field</c>, a <c>document</c> or an <c>action</c>.</summary>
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
    /// <summary>JSON in a string, or <c>(removed)</c>. Only administrators get it.</summary>
    public string? Value { get; set; }

    public string User { get; set; } = "";

    public string Site { get; set; } = "";

    [JsonRequired, JsonConverter(typeof(UtcTimeConverter))]
    public DateTimeOffset At { get; set; }
}

/// <summary>What a restore would do now. Nothing is changed.</summary>
internal sealed class RestorePreviewResponse : ApiBody
{
    public string Site { get; set; } = "";

    [JsonRequired]
    public RestorePreviewInfo[] Conflicts { get; set; } = [];
}

/// <summary>What the restore of one conflict would do at all sites.</summary>
internal sealed class RestorePreviewInfo
{
    public string Id { get; set; } = "";

    public string Service { get; set; } = "";

    public string Path { get; set; } = "";

    /// <summary>The fields and elements that would be removed, each with its present value. Only administrators get them.</summary>
    [JsonRequired]
    public string[] Removes { get; set; } = [];

    /// <summary>The fields that would be set, each with its present and its new value. Only administrators get them.</summary>
    [JsonRequired]
    public string[] Sets { get; set; } = [];

    /// <summary>What else would happen, or why that is not known. Only administrators get it.</summary>
    public string? Note { get; set; }
}

/// <summary>The ids of the conflicts that have ended, and the conflicts that could not be ended.</summary>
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

using System.Text.Json.Serialization;

namespace Cheops.Agent.Api.Contracts;

/// <summary>What commands read of an error: of a problem document, or of a response of <c>/readyz</c> or <c>/explain</c>.</summary>
internal sealed class ErrorResponse : ApiBody
{
    public string? Type { get; set; }

    public string? Reason { get; set; }

    public string? Detail { get; set; }

    /// <summary>A service's listener, at which a command was pointed by mistake, may have an object here.</summary>
    [JsonConverter(typeof(AnyAsTextConverter))]
    public string? Error { get; set; }
}

/// <summary>What commands read of a service's listener that refuses a scope with an unknown site.</summary>
internal sealed class UnknownSiteResponse : ApiBody
{
    public string? Type { get; set; }

    public string? Site { get; set; }

    public string? Service { get; set; }

    public string[]? Sites { get; set; }

    public string[]? Serving { get; set; }

    /// <summary>OpenStack's clients want the problem within an error.</summary>
    public UnknownSiteResponse? Error { get; set; }
}

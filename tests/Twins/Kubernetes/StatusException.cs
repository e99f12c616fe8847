using System.Text.Json.Nodes;

namespace Cheops.Tests.Twins.Kubernetes;

/// <summary>A refusal, which the client gets as an object of the kind <c>Status</c>. The messages are those of the real server.</summary>
internal sealed class StatusException(int code, string reason, string message, JsonObject? details = null) : Exception(message)
{
    public KubeResponse Response => KubeResponse.Of(code, Status);

    public JsonObject Status
    {
        get
        {
            var status = Envelope("Failure");
            status["message"] = Message;
            status["reason"] = reason;
            if (details is not null) status["details"] = details.DeepClone();
            status["code"] = code;
            return status;
        }
    }

    /// <summary>What most kinds respond when an object is deleted at once.</summary>
    public static JsonObject Success(ResourceAddress address, string uid)
    {
        var status = Envelope("Success");
        status["details"] = DetailsOf(address);
        status["details"]!["uid"] = uid;
        return status;
    }

    /// <summary>A refusal with the reason that is usual for its code.</summary>
    public static StatusException Of(int code, string message) => new(code, ReasonOf(code), message);

    public static StatusException NotFound(ResourceAddress address) => new(404, "NotFound", $"{address} not found", DetailsOf(address));

    public static StatusException AlreadyExists(ResourceAddress address, bool isDeleting) =>
        new(409, "AlreadyExists", $"{(isDeleting ? "object is being deleted: " : "")}{address} already exists", DetailsOf(address));

    public static StatusException Conflict(ResourceAddress address, string why) =>
        new(409, "Conflict", $"Operation cannot be fulfilled on {address}: {why}", DetailsOf(address));

    public static StatusException Forbidden(ResourceAddress address, string why) =>
        new(403, "Forbidden", $"{address} is forbidden: {why}", DetailsOf(address));

    public static StatusException Invalid(ResourceAddress address, string why) =>
        new(422, "Invalid", $"{address.Type.Kind} \"{address.Name}\" is invalid: {why}", DetailsOf(address));

    private static JsonObject Envelope(string outcome) =>
        new() { ["kind"] = "Status", ["apiVersion"] = "v1", ["metadata"] = new JsonObject(), ["status"] = outcome };

    private static JsonObject DetailsOf(ResourceAddress address) => new() { ["name"] = address.Name, ["kind"] = address.Type.Plural };

    private static string ReasonOf(int code) => code switch
    {
        400 => "BadRequest",
        401 => "Unauthorized",
        403 => "Forbidden",
        404 => "NotFound",
        405 => "MethodNotAllowed",
        409 => "Conflict",
        410 => "Expired",
        415 => "UnsupportedMediaType",
        422 => "Invalid",
        429 => "TooManyRequests",
        503 => "ServiceUnavailable",
        _ => "InternalError",
    };
}

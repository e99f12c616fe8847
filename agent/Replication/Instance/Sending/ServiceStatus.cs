namespace Cheops.Agent.Replication.Instance.Sending;

/// <summary>What the status of a service's response means for replication.</summary>
internal static class ServiceStatus
{
    /// <summary>The service cannot respond properly now, whoever asks.</summary>
    public static bool IsBusy(int status) => status is 408 or 425 or 429 or >= 500;

    /// <summary>The response says nothing about the resource, and the same request may get another one later.</summary>
    public static bool IsTransient(int status) => status == 401 || IsBusy(status);

    /// <summary>The request is to be sent elsewhere, and was not executed. A 302 or 303 may follow a request that was.</summary>
    public static bool IsRedirect(int status) => status is 301 or 307 or 308;

    /// <summary>The application has executed the request.</summary>
    public static bool IsSuccess(int status) => status is >= 200 and < 400 && !IsRedirect(status);

    /// <summary>The application has judged the request and does not accept it.</summary>
    public static bool IsRefusal(int status) => (status >= 400 && !IsTransient(status)) || IsRedirect(status);

    /// <summary>The request was turned away before the application saw it, so it certainly was not executed.</summary>
    public static bool IsUnprocessed(int status) => status is 401 or 425 or 429 or 503;

    /// <summary>The application failed while it handled the request, which may have taken effect.</summary>
    public static bool IsServerError(int status) => status is >= 500 and not 503;

    /// <summary>No response came from the service itself: the connection broke, or a gateway gave up. It may still execute it.</summary>
    public static bool IsAbandoned(this ServiceReply reply) => reply is { Kind: ReplyKind.Lost } or { Response.Status: 502 or 504 };

    /// <summary>Nothing shows that the service has left the request unexecuted.</summary>
    public static bool MayBeExecuted(this ServiceReply reply) =>
        reply.Response is { } response ? IsSuccess(response.Status) || IsServerError(response.Status) : reply.Kind == ReplyKind.Lost;

    /// <summary>Describes a reply for a person.</summary>
    public static string Describe(this ServiceReply reply) =>
        reply is not { Response: { } response, IsOfAgent: false } ? reply.Detail
        : reply.Detail.Length > 0 ? $"the service responded with {response.Status}; {reply.Detail}"
        : $"the service responded with {response.Status}";
}

using System.Globalization;
using System.Text;
using Cheops.Proto.Problems;

namespace Cheops.Proto.Http;

/// <summary>The status codes of gRPC, with their numbers.</summary>
public enum GrpcCode : byte
{
    /// <summary>OK</summary>
    Ok,
    /// <summary>CANCELLED</summary>
    Cancelled,
    /// <summary>UNKNOWN</summary>
    Unknown,
    /// <summary>INVALID_ARGUMENT</summary>
    InvalidArgument,
    /// <summary>DEADLINE_EXCEEDED</summary>
    DeadlineExceeded,
    /// <summary>NOT_FOUND</summary>
    NotFound,
    /// <summary>ALREADY_EXISTS</summary>
    AlreadyExists,
    /// <summary>PERMISSION_DENIED</summary>
    PermissionDenied,
    /// <summary>RESOURCE_EXHAUSTED</summary>
    ResourceExhausted,
    /// <summary>FAILED_PRECONDITION</summary>
    FailedPrecondition,
    /// <summary>ABORTED</summary>
    Aborted,
    /// <summary>OUT_OF_RANGE</summary>
    OutOfRange,
    /// <summary>UNIMPLEMENTED</summary>
    Unimplemented,
    /// <summary>INTERNAL</summary>
    Internal,
    /// <summary>UNAVAILABLE</summary>
    Unavailable,
    /// <summary>DATA_LOSS</summary>
    DataLoss,
    /// <summary>UNAUTHENTICATED</summary>
    Unauthenticated,
}

/// <summary>The headers of gRPC over HTTP/2, and how its codes relate to HTTP's statuses and the agent's errors.</summary>
public static class Grpc
{
    /// <summary>The media type, without a suffix for the encoding.</summary>
    public const string MediaType = "application/grpc";

    /// <summary>Most bytes of an error's text. Clients refuse metadata of over 8 KiB, and encoding may triple the text.</summary>
    private const int MessageSizeMax = 2_000;

    private const int TimeoutDigitsMax = 8, TimeoutValueMax = 99_999_999;

    /// <summary>The header with a call's code.</summary>
    public static ReadOnlySpan<byte> StatusField => "grpc-status"u8;

    /// <summary>The header with the time until a call's deadline.</summary>
    public static ReadOnlySpan<byte> TimeoutField => "grpc-timeout"u8;

    /// <summary>Whether a <c>Content-Type</c> is gRPC's. That of gRPC-Web is not.</summary>
    public static bool IsType(ReadOnlySpan<byte> type) =>
        type.Length >= MediaType.Length && Ascii.EqualsIgnoreCase(type[..MediaType.Length], "application/grpc"u8)
        && type[MediaType.Length..] is [] or [(byte)'+' or (byte)';', ..];

    /// <summary>The code in a value of <c>grpc-status</c>. Any other value counts as UNKNOWN.</summary>
    public static GrpcCode CodeOf(ReadOnlySpan<byte> value) =>
        byte.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var code) && code <= (byte)GrpcCode.Unauthenticated
            ? (GrpcCode)code
            : GrpcCode.Unknown;

    /// <summary>The code in a response's head; null when it has none.</summary>
    public static GrpcCode? CodeIn(ResponseHead head) => head.TryGet(StatusField, out var line) ? CodeOf(head.Value(line)) : null;

    /// <summary>
    /// The HTTP status that stands for a code inside the mesh and in metrics. It is a 4xx only where the service has changed nothing, since
    /// a write then fails over.
    /// </summary>
    public static int StatusOf(GrpcCode code) => code switch
    {
        GrpcCode.Ok => 200,
        GrpcCode.InvalidArgument or GrpcCode.FailedPrecondition or GrpcCode.OutOfRange => 400,
        GrpcCode.Unauthenticated => 401,
        GrpcCode.PermissionDenied => 403,
        GrpcCode.NotFound => 404,
        GrpcCode.Unimplemented => 405,
        GrpcCode.AlreadyExists => 409,
        GrpcCode.Unavailable => 503,
        GrpcCode.DeadlineExceeded => 504,
        _ => 500,
    };

    /// <summary>The code of an error of the agent. Clients retry UNAVAILABLE, so only what may be sent again gets it.</summary>
    /// <param name="onlyReads">Whether the call's method only reads.</param>
    /// <param name="isOverdue">Whether the call's deadline has passed.</param>
    public static GrpcCode CodeOf(Problem problem, bool onlyReads, bool isOverdue) => problem.Status switch
    {
        401 => GrpcCode.Unauthenticated,
        403 => GrpcCode.PermissionDenied,
        413 or 414 or 431 => GrpcCode.ResourceExhausted,
        400 when problem.Stage is Stage.Parse or Stage.Scope => GrpcCode.InvalidArgument,
        _ when isOverdue || problem.Status is 408 or 504 => GrpcCode.DeadlineExceeded,
        502 or 503 => problem.RetrySafe || onlyReads ? GrpcCode.Unavailable : GrpcCode.Unknown,
        500 => GrpcCode.Internal,
        507 when problem.RetrySafe || onlyReads => GrpcCode.ResourceExhausted,
        _ => problem.RetrySafe ? GrpcCode.FailedPrecondition : GrpcCode.Unknown,
    };

    /// <summary>Adds <c>grpc-status</c> and <c>grpc-message</c>.</summary>
    public static void AddStatus(FieldLines lines, GrpcCode code, string message)
    {
        Span<byte> text = stackalloc byte[MessageSizeMax];
        System.Text.Unicode.Utf8.FromUtf16(message, text, out _, out var size);
        var encoded = new StringBuilder(size);
        foreach (var one in text[..size])
        {
            if (one is >= (byte)' ' and <= (byte)'~' and not (byte)'%') encoded.Append((char)one);
            else encoded.Append(CultureInfo.InvariantCulture, $"%{one:X2}");
        }

        lines.Add(StatusField, ((int)code).ToString(CultureInfo.InvariantCulture)).Add("grpc-message"u8, encoded.ToString());
    }

    /// <summary>The milliseconds in a value of <c>grpc-timeout</c>, rounded up; null for an invalid one.</summary>
    public static long? ReadTimeout(ReadOnlySpan<byte> value)
    {
        if (value.Length is < 2 or > TimeoutDigitsMax + 1
            || !long.TryParse(value[..^1], NumberStyles.None, CultureInfo.InvariantCulture, out var count)) return null;
        return (char)value[^1] switch
        {
            'H' => count * 3_600_000,
            'M' => count * 60_000,
            'S' => count * 1_000,
            'm' => count,
            'u' => (count + 999) / 1_000,
            'n' => (count + 999_999) / 1_000_000,
            _ => null,
        };
    }

    /// <summary>The value of <c>grpc-timeout</c> for some milliseconds, rounded up where they have too many digits.</summary>
    public static string WriteTimeout(long ms)
    {
        var (unitMs, unit) = ms <= TimeoutValueMax ? (1, 'm') : ms <= TimeoutValueMax * 1_000L ? (1_000, 'S') : (3_600_000, 'H');
        return string.Create(CultureInfo.InvariantCulture, $"{(ms + unitMs - 1) / unitMs}{unit}");
    }
}

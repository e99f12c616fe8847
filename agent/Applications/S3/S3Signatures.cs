using Cheops.Proto.Http;

namespace Cheops.Agent.Applications.S3;

/// <summary>S3's signatures of versions 4 and 2, in the <c>Authorization</c> header or in the query of a presigned URL.</summary>
internal sealed class S3Signatures : ISignedRequests
{
    public static S3Signatures Instance { get; } = new();

    /// <inheritdoc/>
    public bool IsSigned(RequestHead request)
    {
        if (request.TryGet(KnownField.Authorization, out var line))
        {
            // Other services sign in the same way, and the scope of the credential names the service.
            var value = request.Value(line);
            return value.StartsWith("AWS "u8) || (value.StartsWith("AWS4-"u8) && value.IndexOf("/s3/aws4_request"u8) >= 0);
        }

        var query = TargetParts.QueryOf(request.Target);
        return (Has(query, "X-Amz-Credential="u8) && Has(query, "X-Amz-Signature="u8))
            || (Has(query, "AWSAccessKeyId="u8) && Has(query, "Signature="u8));
    }

    /// <inheritdoc/>
    /// <remarks>One segment is a bucket, or a key where the host names the bucket. The path alone does not show which.</remarks>
    public bool NamesOneResource(ReadOnlySpan<byte> path) => path.Trim((byte)'/').Contains((byte)'/');

    /// <inheritdoc/>
    /// <remarks>Only the deletion of the objects that its body names. No record has the headers <c>Scope</c> and <c>Date</c>.</remarks>
    public bool IsReplicable(RequestHead request) =>
        request.Method == Proto.Http.HttpMethod.Post && TargetParts.QueryOf(request.Target).TrimEnd((byte)'=').SequenceEqual("delete"u8)
        && request.TryGet(KnownField.Authorization, out var line) && request.Value(line) is var value
        && value.StartsWith("AWS4-"u8) && value.IndexOf(";scope"u8) < 0 && !request.TryGet(KnownField.Date, out _);

    private static bool Has(ReadOnlySpan<byte> query, ReadOnlySpan<byte> start)
    {
        while (!query.StartsWith(start))
        {
            var next = query.IndexOf((byte)'&');
            if (next < 0) return false;
            query = query[(next + 1)..];
        }

        return true;
    }
}

using System.Text;

namespace Cheops.Agent.Mesh.Protocol;

/// <summary>Why a stream is reset, as the peer is told: a byte for the error, then words.</summary>
internal static class ResetReason
{
    /// <summary>Longest detail in a reset.</summary>
    private const int ResetDetailSizeMax = 512;

    /// <summary>The payload.</summary>
    public static byte[] ToPayload(LinkError error, string detail) =>
        [(byte)error, .. Encoding.UTF8.GetBytes(detail[..Math.Min(detail.Length, ResetDetailSizeMax / 4)])];

    /// <summary>What a peer tells, fit for a line of a log.</summary>
    public static (LinkError Error, string Detail) Read(ReadOnlySpan<byte> payload)
    {
        var error = payload.Length > 0 && payload[0] <= (byte)LinkError.LinkLost ? (LinkError)payload[0] : LinkError.Reset;
        var detail =
            payload.Length > 1 ? Encoding.UTF8.GetString(payload[1..Math.Min(payload.Length, ResetDetailSizeMax)]) : "no reason given";
        return (error, Printable(detail));
    }

    // It goes into logs and answers: control characters would forge lines there.
    private static string Printable(string text) => string.Create(text.Length, text, static (to, from) =>
    {
        for (var i = 0; i < to.Length; i++) to[i] = char.IsControl(from[i]) ? ' ' : from[i];
    });
}

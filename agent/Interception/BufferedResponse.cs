using System.Buffers;
using Cheops.Proto.Http;
using Cheops.Store.Bodies;

namespace Cheops.Agent.Interception;

/// <summary>A response that is held whole in memory.</summary>
/// <param name="Status">The status code.</param>
/// <param name="Headers">The end-to-end headers, each with its CR LF. Neither Content-Length nor Date is among them.</param>
/// <param name="Body">The body, decoded from its framing.</param>
internal sealed record BufferedResponse(int Status, ReadOnlyMemory<byte> Headers, ReadOnlyMemory<byte> Body)
{
    private static readonly ulong Dropped =
        KnownField.Connection.Bit() | KnownField.KeepAlive.Bit() | KnownField.ProxyConnection.Bit() | KnownField.TransferEncoding.Bit()
        | KnownField.Upgrade.Bit() | KnownField.Trailer.Bit() | KnownField.ContentLength.Bit() | KnownField.Cheops.Bit()
        | KnownField.Date.Bit();

    /// <summary>Whether the body was too large for memory. <see cref="Body"/> then lacks its bulk, and must not pass for it.</summary>
    public bool IsOutline { get; init; }

    /// <summary>All of an outline's body, where a client waits for it and the disk has taken it; else null.</summary>
    public BodySpool? Whole { get; init; }

    /// <summary>Whether the agent has read it with its own rights, after the service had refused the user. No client may see it.</summary>
    public bool IsAgents { get; init; }

    /// <summary>The response as the service has sent it, where a profile has given it another status or body; else null.</summary>
    /// <remarks>A client gets that one.</remarks>
    public BufferedResponse? AsSent { get; init; }

    /// <summary>The value of a header; empty when it is absent.</summary>
    public string Header(string name) => HeaderLines.ValueOf(Headers.Span, name);

    internal static ReadOnlyMemory<byte> HeadersOf(MessageHead head) => HeadersOf(head, Dropped);

    /// <summary>The end-to-end headers of a response, with the agent's edits.</summary>
    internal static ReadOnlyMemory<byte> HeadersOf(MessageHead head, HeadEdits edits) =>
        (byte[])[.. HeadersOf(head, Dropped | edits.Removed).Span, .. edits.Added.Written];

    /// <summary>A head's headers, without those in the mask <paramref name="removed"/> and those that <c>Connection</c> names.</summary>
    internal static ReadOnlyMemory<byte> HeadersOf(MessageHead head, ulong removed)
    {
        var kept = new ArrayBufferWriter<byte>(head.Length + 1);
        foreach (ref readonly var line in head.Fields)
        {
            var name = head.Name(line);
            if ((line.Known != KnownField.Other && (line.Known.Bit() & removed) != 0) || head.ConnectionNames(name)) continue;
            kept.Write(name);
            kept.Write(": "u8);
            kept.Write(head.Value(line));
            kept.Write("\r\n"u8);
        }

        return kept.WrittenMemory;
    }
}

using System.Net;
using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Settings;
using Cheops.Proto.Http;

namespace Cheops.Agent.Calls.Headers;

/// <summary>
/// Tells a service how its client reached it, so that its links and redirects lead back: what a proxy before the agent says of that,
/// if it is believed, else what the agent has seen.
/// </summary>
/// <remarks>
/// <c>X-Forwarded-For</c> is continued, and so is a trusted <c>Forwarded</c>, with <c>for=</c>. If <c>Forwarded</c> alone tells, the
/// <c>X-Forwarded-</c> headers are made from it: those of the outermost proxy up to which every sender is trusted.
/// </remarks>
internal static class ForwardedFields
{
    private static readonly ulong Said =
        KnownField.XForwardedProto.Bit() | KnownField.XForwardedHost.Bit() | KnownField.XForwardedPort.Bit() | KnownField.Forwarded.Bit();

    /// <summary>Sets the fields of a client's request on its way to a service. One from another site's agent has them.</summary>
    /// <param name="exchange">The request.</param>
    /// <param name="edits">What its head becomes.</param>
    /// <param name="prefix">The path prefix that the agent has taken off; null for none.</param>
    public static void Set(Exchange exchange, HeadEdits edits, string? prefix)
    {
        var head = exchange.Request;
        var origin = exchange.Origin;
        edits.Removed |= Said;
        if (origin.ClientAddress.Length > 0)
        {
            edits.Removed |= KnownField.XForwardedFor.Bit();
            edits.Added.AddJoined(head, KnownField.XForwardedFor, "X-Forwarded-For"u8, origin.ClientAddressBytes);
            if (origin.Proxies is not null && head.Has(KnownField.Forwarded))
                edits.Added.AddJoined(head, KnownField.Forwarded, "Forwarded"u8, NodeOf(origin.ClientAddress));
        }

        if (prefix is not null) edits.Removed |= KnownField.XForwardedPrefix.Bit();
        AddAddress(exchange, edits.Added, prefix);
    }

    /// <summary>
    /// Adds the fields that tell of the address which the client uses: its scheme, host and port, and a prefix that
    /// was taken off.
    /// </summary>
    public static void AddAddress(Exchange exchange, FieldLines lines, string? prefix)
    {
        var head = exchange.Request;
        var proxies = exchange.Origin.Proxies;
        var isTold = IsTold(exchange);
        if (isTold && (head.Has(KnownField.XForwardedProto) || head.Has(KnownField.XForwardedHost)
            || head.Has(KnownField.XForwardedPort) || head.Has(KnownField.Forwarded)))
        {
            AddTold(exchange, lines, proxies);
        }
        else
        {
            lines.Add("X-Forwarded-Proto"u8, exchange.Origin.Scheme);
            if (!head.Authority.IsEmpty) lines.Add("X-Forwarded-Host"u8, head.Authority);
        }

        if (prefix is null) return;

        // The proxy took its own off before the agent saw the path.
        var before = isTold && head.TryGet(KnownField.XForwardedPrefix, out var line)
            ? Encoding.Latin1.GetString(head.Value(line)).TrimEnd('/')
            : "";
        lines.Add("X-Forwarded-Prefix"u8, before + prefix);
    }

    /// <summary>
    /// The fields that <see cref="Set"/> gives a service, but for the client's own address: what is kept of a request
    /// to be sent later.
    /// </summary>
    public static FieldLines Kept(Exchange exchange, string? prefix)
    {
        var lines = new FieldLines();
        var head = exchange.Request;
        AddAddress(exchange, lines, prefix);
        if (prefix is null && IsTold(exchange) && head.TryGet(KnownField.XForwardedPrefix, out var line))
            lines.Add("X-Forwarded-Prefix"u8, head.Value(line));
        return lines;
    }

    // By a proxy that is believed, or by the agent at which the request came in.
    private static bool IsTold(Exchange exchange) => exchange.Origin.Proxies is not null || exchange.Origin.Link is not null;

    private static void AddTold(Exchange exchange, FieldLines lines, TrustedProxies? proxies)
    {
        var head = exchange.Request;
        var told = proxies is not null && head.Has(KnownField.Forwarded) ? Outermost(head.ListOf(KnownField.Forwarded), proxies) : default;
        if (head.Has(KnownField.XForwardedProto)) lines.Add("X-Forwarded-Proto"u8, head.ListOf(KnownField.XForwardedProto));
        else lines.Add("X-Forwarded-Proto"u8, told.Proto is "http" or "https" ? told.Proto : exchange.Origin.Scheme);
        if (head.Has(KnownField.XForwardedHost)) lines.Add("X-Forwarded-Host"u8, head.ListOf(KnownField.XForwardedHost));
        else if (!string.IsNullOrEmpty(told.Host)) lines.Add("X-Forwarded-Host"u8, told.Host);
        else if (!head.Authority.IsEmpty) lines.Add("X-Forwarded-Host"u8, head.Authority);
        if (head.Has(KnownField.XForwardedPort)) lines.Add("X-Forwarded-Port"u8, head.ListOf(KnownField.XForwardedPort));
    }

    // Each proxy appends who asked it. What stands before the first that is believed was written by a client.
    private static ForwardedElement Outermost(ReadOnlySpan<byte> list, TrustedProxies proxies)
    {
        if (ForwardedElement.Read(list) is not { Count: > 0 } elements) return default;
        var at = elements.Count - 1;
        while (at > 0 && IPEndPoint.TryParse(elements[at].For, out var sender) && proxies.Contains(sender.Address)) at--;
        return elements[at] with { Proto = elements[at].Proto.ToLowerInvariant() };
    }

    private static byte[] NodeOf(string address) =>
        Encoding.ASCII.GetBytes(address.Contains(':', StringComparison.Ordinal) ? $"for=\"[{address}]\"" : $"for={address}");
}

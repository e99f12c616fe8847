using System.Collections.Frozen;
using System.Text;
using Cheops.Proto.Http;

namespace Cheops.Agent.Calls.Headers;

/// <summary>
/// Notes in <c>Via</c> to which of this site's services a request went, and tells one that comes back to the same. That it passes
/// the agent again for another service is no loop: a gateway before the others asks so.
/// </summary>
/// <param name="site">This site.</param>
/// <param name="services">Its services.</param>
internal sealed class Passages(string site, IEnumerable<string> services)
{
    private readonly byte[] _site = Encoding.ASCII.GetBytes($"1.1 {site}");
    private readonly FrozenDictionary<string, byte[]> _entries =
        services.ToFrozenDictionary(service => service, service => Encoding.ASCII.GetBytes($"1.1 {site} ({service})"));

    /// <summary>The element of <c>Via</c> that tells of a request for a service. Of an only service the site's name tells enough.</summary>
    public byte[] EntryOf(string service) => _entries.Count > 1 && _entries.TryGetValue(service, out var entry) ? entry : _site;

    /// <summary>Whether a request for a service has passed this agent for the same one before.</summary>
    public bool IsLoop(RequestHead head, string service)
    {
        if (!head.Has(KnownField.Via)) return false;
        var passed = 0;
        foreach (ref readonly var line in head.Fields)
        {
            if (line.Known != KnownField.Via) continue;
            var value = head.Value(line);
            for (int at; (at = value.IndexOf(_site)) >= 0;)
            {
                var isElement = at == 0 || value[at - 1] is (byte)' ' or (byte)'\t' or (byte)',';
                value = value[(at + _site.Length)..];
                if (!isElement || !(value.IsEmpty || value[0] is (byte)' ' or (byte)'\t' or (byte)',')) continue;
                if (IsOf(value.TrimStart(" \t"u8), service)) return true;
                passed++;
            }
        }

        // Proxies may drop comments (RFC 9110 7.6.3). After as many passages as there are services, this one is among them.
        return passed >= _entries.Count;
    }

    private static bool IsOf(ReadOnlySpan<byte> rest, string service) =>
        rest.Length >= service.Length + 2 && rest[0] == '(' && rest[service.Length + 1] == ')'
        && Ascii.Equals(rest.Slice(1, service.Length), service);
}

using System.Net;
using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Http;

namespace Cheops.Agent.Api;

/// <summary>
/// Decides who may change something through the API: root, the agent's own user, and the users of one group that an administrator
/// names, on this machine; never a page in somebody's browser.
/// </summary>
/// <param name="site">This site.</param>
/// <param name="group">The group; null for none.</param>
internal sealed class ChangeGuard(string site, string? group)
{
    private const int Root = 0;

    /// <summary>The user of a connection on this machine, from both of its ends.</summary>
    public Func<IPEndPoint, IPEndPoint, int?> UserOf { get; init; } = LocalUsers.Of;

    /// <summary>Whether a user is in a group.</summary>
    public Func<int, string, bool> IsIn { get; init; } = LocalUsers.IsIn;

    /// <summary>The names of this machine, by which nobody else can be meant.</summary>
    public Func<IEnumerable<string>> OwnNames { get; init; } = NamesOfThisMachine;

    /// <summary>The refusal of a request that would change something; null when it may.</summary>
    public ApiAnswer? Refuse(RequestHead request, ExchangeOrigin origin)
    {
        if (!IPAddress.TryParse(origin.ClientAddress, out var address) || origin.Reached is not { } own) return FromElsewhere();
        var client = new IPEndPoint(address, origin.ClientPort);
        var user = UserOf(client, own);
        if (user is null && !IPAddress.IsLoopback(address) && !address.Equals(own.Address)) return FromElsewhere();

        // A browser sends what any page tells it to, as the user who sits before it, and names the page.
        var host = HostOf(Encoding.ASCII.GetString(request.Authority));
        if (!IsOwn(host, own.Address))
            return Failure("not-this-host", $"the host '{Shown.Of(host)}' is not a name of this machine. Use an address, such as {own}");
        if (request.TryGet("Sec-Fetch-Site"u8, out var fetch)
            && !(request.Value(fetch).SequenceEqual("same-origin"u8) || request.Value(fetch).SequenceEqual("none"u8)))
            return FromPage();
        if (request.TryGet("Origin"u8, out var page) && !IsSame(Encoding.ASCII.GetString(request.Value(page)), request)) return FromPage();

        if (user is null)
            return Failure("user-unknown", "the agent cannot identify the connection's user. Keep it open until the response arrives");
        if (user is Root || user == LocalUsers.Own || (group is not null && IsIn(user.Value, group))) return null;
        return Failure("not-permitted", $"user {user} may not make changes at {site}. Run the command as root (sudo)" + (group is null
            ? ", or set CHEOPS_API_GROUP to one of the user's groups" : $", or as a member of the group {group}"));
    }

    private ApiAnswer FromElsewhere() =>
        Failure("not-from-elsewhere", $"the request comes from another machine. Run the command on the machine of {site}");

    private ApiAnswer FromPage() =>
        Failure("not-from-a-page", $"a web page has sent this request. Run 'cheops' on the machine of {site} instead");

    private ApiAnswer Failure(string kind, string detail) =>
        ApiAnswer.Failure(site, 403, kind, "Only an administrator on the agent's machine may make changes", detail);

    private static bool IsSame(string page, RequestHead request) =>
        page.Equals($"http://{Encoding.ASCII.GetString(request.Authority)}", StringComparison.OrdinalIgnoreCase);

    private static string HostOf(string authority)
    {
        var end = authority.StartsWith('[')
            ? authority.IndexOf(']', StringComparison.Ordinal) + 1
            : authority.IndexOf(':', StringComparison.Ordinal);
        return (end > 0 ? authority[..end] : authority).Trim('[', ']');
    }

    // Who controls a name's addresses can have a page's own host become this machine; the names in its hosts file are under nobody's
    // control. Only old clients, which are no browsers, name no host.
    private bool IsOwn(string host, IPAddress own)
    {
        if (host.Length == 0) return true;
        if (IPAddress.TryParse(host, out var address))
            return IPAddress.IsLoopback(address) || address.MapToIPv6().Equals(own.MapToIPv6()) || address.Equals(IPAddress.Any)
                || address.Equals(IPAddress.IPv6Any);
        return OwnNames().Contains(host.TrimEnd('.'), StringComparer.OrdinalIgnoreCase);
    }

    private static IEnumerable<string> NamesOfThisMachine()
    {
        string[] lines = [];
        try
        {
            lines = File.ReadAllLines("/etc/hosts");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The machine's own name is known without it.
        }

        return lines.SelectMany(line => line.Split('#')[0].Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries).Skip(1))
            .Append("localhost").Append(Environment.MachineName);
    }
}

using System.Collections.Immutable;
using System.Net;
using Cheops.Agent.Translation.Text;
using Cheops.Agent.Transport;
using Cheops.Proto;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Settings;

/// <summary>A further listener of a service, for clients that can send neither a <c>Scope</c> header nor a prefix.</summary>
/// <param name="Address">Where it listens.</param>
/// <param name="Scope">The scope of the requests that bring none.</param>
public sealed record ScopedListener(IPEndPoint Address, Scope Scope)
{
    private const string Form = "expected address:port=scope, such as 127.0.0.1:5001=here ; Site1";

    /// <summary>As it is told to people.</summary>
    public override string ToString() => $"{Address}={Scope}";

    /// <summary>Reads <c>ADDRESS=SCOPE</c>, by commas.</summary>
    /// <param name="text">The text.</param>
    /// <param name="mistake">Told each mistake.</param>
    public static ImmutableArray<ScopedListener> Read(string text, Action<string> mistake)
    {
        var entries = ScopeEntries.Split(text);
        if (entries.Count > Bounds.ServiceCountMax) mistake($"{entries.Count} entries; at most {Bounds.ServiceCountMax} are allowed");
        var read = new List<ScopedListener>();
        foreach (var entry in entries.Take(Bounds.ServiceCountMax))
        {
            if (ReadEntry(entry, mistake) is { } listener) read.Add(listener);
        }

        return [.. read];
    }

    /// <summary>What will refuse requests at the listeners of <paramref name="settings"/>, as far as the settings tell.</summary>
    /// <param name="settings">The settings.</param>
    /// <param name="described">The services that profiles name.</param>
    /// <remarks>These are warnings, since other sites and their services may come later.</remarks>
    public static IEnumerable<SettingMistake> Warnings(AgentSettings settings, IEnumerable<string> described)
    {
        string[] sites = [settings.Site, .. settings.Mesh.Peers.Select(static peer => peer.Site)];
        string[] services = [.. settings.Services.Select(static service => service.Name), .. described];
        foreach (var service in settings.Services)
        {
            foreach (var listener in service.ScopedListeners)
            {
                // Invited sites stand in no setting.
                var unknown = listener.Parts().OfType<SiteLocation>().Select(static site => site.Name).Distinct()
                    .Where(site => sites.Length > 1 && site is not (SiteLocation.HereName or SiteLocation.EverywhereName))
                    .Except(sites);
                foreach (var site in unknown)
                {
                    yield return Warning($"'{site}' is not in {Variables.Peers}: requests are refused until a site of that name is linked"
                        + NearestName.Hint(site, sites));
                }

                foreach (var name in listener.Scope.Bindings.Select(static binding => binding.Service).Except(services))
                {
                    if (name is Binding.Addressed or Binding.AnyOther) continue;
                    yield return Warning($"'{name}' is not a service of this site: requests are refused unless another site offers it"
                        + NearestName.Hint(name, services));
                }

                if (service.Upstream is null && listener.Scope.LocationOf(service.Name) is SiteLocation { Labels.IsEmpty: true } only
                    && (only.MentionsHere || only.Name == settings.Site))
                {
                    yield return Warning($"this site has no instance of {service.Name}, so requests are refused; name another site");
                }

                SettingMistake Warning(string text) => new(VariableOf(service.Name), $"{listener.Address}: {text}") { IsWarning = true };
            }
        }
    }

    /// <summary>The variable that has a service's scoped listeners.</summary>
    internal static string VariableOf(string service) => $"{Variables.ScopedListeners}_{Variables.SuffixOf(service)}";

    private static ScopedListener? ReadEntry(string entry, Action<string> mistake)
    {
        var equals = entry.IndexOf('=', StringComparison.Ordinal);
        if (equals < 0)
        {
            var isBinding = entry.IndexOfAny([':', '/']) is > 0 and var end && ScopeParser.IsName(entry[..end].Trim());
            mistake(entry.Length == 0
                ? "an entry between commas is empty"
                : $"'{Shown.Of(entry)}' is not a listener; {Form}{(isBinding ? ". Put a scope with commas in braces" : "")}");
            return null;
        }

        var wrong = HostPort.TryParseListen(entry[..equals].Trim(), out var address);
        if (wrong is not null) mistake($"'{Shown.Of(entry)}': {wrong}");
        if (!ScopeParser.TryParse(entry[(equals + 1)..].Trim(), out var scope, out var error))
        {
            mistake($"'{Shown.Of(entry)}': {error.Message}");
            return null;
        }

        return wrong is null ? new ScopedListener(address, scope) : null;
    }

    private List<Location> Parts()
    {
        List<Location> parts = [.. Scope.Bindings.Select(static binding => binding.Location)];
        for (var i = 0; i < parts.Count; i++) parts.AddRange(parts[i].Operands);
        return parts;
    }
}

using System.Collections.Immutable;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Mesh;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Settings;

/// <summary>Reads the variables of a <see cref="SitePolicy"/>.</summary>
/// <param name="forService">Gives the name and the value of a variable for a service; for no service, the one without a suffix.</param>
/// <param name="mistake">Receives a variable and what is wrong with it.</param>
internal sealed class SitePolicyReader(Func<string, string, (string Name, string? Value)> forService, Action<string, string> mistake)
{
    public SitePolicy Read(IReadOnlyList<string> services)
    {
        var policy = new SitePolicy { Rules = ReadRules(forService(Variables.Allow, "")) };
        foreach (var service in services)
        {
            if (forService(Variables.Allow, service) is { Name: not Variables.Allow } own)
                policy = policy with { ServiceRules = policy.ServiceRules.SetItem(service, ReadRules(own)) };
            if (IsPrefixed(forService(Variables.ForeignUsers, service))) policy = policy with { Prefixed = policy.Prefixed.Add(service) };

            // An invitation or a removal concerns all services, so each of them must name the site.
            if (ReadAdmins(forService(Variables.Admins, service)) is { } admins)
                policy = policy with { Admins = policy.Admins is { } before ? [.. admins.Intersect(before)] : admins };
        }

        return policy with { HasRulesForEach = services.Count > 0 && policy.ServiceRules.Count == services.Count };
    }

    private ImmutableDictionary<string, string>? ReadRules((string Name, string? Value) variable)
    {
        if (variable.Value is null) return null;
        var rules = ImmutableDictionary<string, string>.Empty;
        foreach (var entry in variable.Value.Split(',', StringSplitOptions.TrimEntries))
        {
            var parts = entry.Split('=', StringSplitOptions.TrimEntries);
            if (parts is not [var site, var word] || Grant.Parse(word.ToLowerInvariant()) is null)
                mistake(variable.Name, $"'{Shown.Of(entry)}' is not SITE=write, SITE=read or SITE=none, as in Site2=write, edge-*=read");
            else if (site != "*" && !ScopeParser.IsName(site.EndsWith('*') ? site[..^1] : site))
                mistake(variable.Name, $"'{Shown.Of(site)}' is neither a site name nor a pattern such as edge-*");
            else if (SiteNames.WhyUnlinkable(site) is { } reason)
                mistake(variable.Name, reason);
            else if (rules.ContainsKey(site))
                mistake(variable.Name, $"'{site}' is named twice");
            else
                rules = rules.Add(site, word.ToLowerInvariant());
        }

        return rules;
    }

    private bool IsPrefixed((string Name, string? Value) variable)
    {
        var word = variable.Value?.ToLowerInvariant();
        if (word is not (null or "same" or "prefixed"))
            mistake(variable.Name, $"'{Shown.Of(variable.Value!)}' is neither same nor prefixed");
        return word == "prefixed";
    }

    private string[]? ReadAdmins((string Name, string? Value) variable)
    {
        var sites = variable.Value?.Split(',', StringSplitOptions.TrimEntries);
        if (sites?.FirstOrDefault(site => !ScopeParser.IsName(site)) is { } wrong)
            mistake(variable.Name, $"'{Shown.Of(wrong)}' is not a valid site name; expected a comma-separated list, such as Site1,Site2");
        else if (sites?.Select(SiteNames.WhyUnlinkable).FirstOrDefault(static reason => reason is not null) is { } unlinkable)
            mistake(variable.Name, unlinkable);
        return sites;
    }
}

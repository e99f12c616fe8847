namespace Cheops.Agent.Settings;

/// <summary>Finds empty values that read like "nobody" or "nothing", and mean that there is no restriction.</summary>
internal static class EmptySettings
{
    public static IEnumerable<SettingMistake> Warnings(SettingsSource source, AgentSettings settings)
    {
        var known = Variables.Known(settings.Services.Select(static service => service.Name));
        foreach (var name in known.Where(source.Variables.ContainsKey).Order(StringComparer.Ordinal))
        {
            if (source.Text(name).Length == 0 && !IsOnlyWay(name, source) && Meaning(name, settings.Site) is { } meaning)
                yield return new(name, $"the value is empty, so {meaning}") { IsWarning = true };
        }
    }

    // No word says that one service goes without the file of all others.
    private static bool IsOnlyWay(string name, SettingsSource source) =>
        Variables.WithoutSuffix(name) is (Variables.TlsCert or Variables.TlsClientCa or Variables.UpstreamCa or Variables.Users) and var all
        && source.Text(all).Length > 0;

    private static string? Meaning(string name, string site) => Variables.WithoutSuffix(name) switch
    {
        Variables.Allow => "all sites may write; write *=none to allow none, or *=write to allow all",
        Variables.Admins => $"invitations and removals are not restricted; write {site} to accept only this site's, or remove the line",
        Variables.Admit => "all invited sites are linked; write listed to link none, or invited to link all",
        Variables.Proof => "sites need not prove their names; write required or optional",
        Variables.Relay => "this site relays for others; write off or on",
        Variables.ForeignUsers => "users of other sites keep their names; write prefixed or same",
        Variables.Users => "other sites' users come with their own tokens; name the file of users, or remove the line",
        Variables.PathScopes => "paths that begin with /@ give a scope; write off or on",
        Variables.Drift => "drift is reported; write off, report or repair",
        Variables.TlsCert => "the listeners have no TLS; name the certificate, or remove the line",
        Variables.TlsClientCa => "no client is asked for a certificate; name the CA's file, or remove the line",
        Variables.UpstreamCa => "all of the system's CAs are trusted; name the CA's file, or remove the line",
        Variables.Data => $"the data are in {Variables.DefaultDataDirectory}; name a directory, or remove the line",
        _ => null,
    };
}

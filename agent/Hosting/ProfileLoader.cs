using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using Cheops.Agent.Profiles;
using Cheops.Agent.Settings;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Hosting;

/// <summary>Reads the profiles that the settings name.</summary>
public static class ProfileLoader
{
    /// <summary>Reads them all.</summary>
    /// <param name="references">What the settings name.</param>
    /// <param name="mistakes">Every mistake, each naming its profile and JSON path.</param>
    /// <param name="services">
    /// The services of this site; a profile that describes none of them is a warning. None: nothing is said of that.
    /// </param>
    public static ProfileSet Load(
        ImmutableArray<ProfileReference> references, out ImmutableArray<SettingMistake> mistakes, params ReadOnlySpan<string> services)
    {
        var found = ImmutableArray.CreateBuilder<SettingMistake>();
        var profiles = new List<Profile>();
        foreach (var reference in references)
        {
            if (Read(reference, found) is not { } profile) continue;
            profiles.Add(profile);
            if (services.Length > 0 && !profile.Services.ContainsKey(Profile.AnyService)
                && !services.ContainsAny([.. profile.Services.Keys]))
                found.Add(Unused(reference, profile, [.. services]));
        }

        var set = Combine(profiles, out var conflicts);
        foreach (var conflict in conflicts) found.Add(new SettingMistake("CHEOPS_PROFILES", conflict));
        mistakes = found.ToImmutable();
        return set;
    }

    /// <summary>Reads a profile's document with the <see cref="KnownApplications"/>.</summary>
    public static bool TryRead(
        ReadOnlyMemory<byte> json, [NotNullWhen(true)] out Profile? profile, out ImmutableArray<ProfileMistake> mistakes) =>
        ProfileReader.TryRead(json, KnownApplications.Catalog, out profile, out mistakes);

    /// <summary>Combines profiles. The built-in profile <c>rest</c> applies to every service that none of them names.</summary>
    public static ProfileSet Combine(IEnumerable<Profile> profiles, out ImmutableArray<string> mistakes) =>
        ProfileSet.Combine(profiles, BuiltInProfiles.Find("rest")!.Services[Profile.AnyService], out mistakes);

    /// <summary>What is wrong with default scopes by what is known of their services.</summary>
    /// <param name="settings">The settings.</param>
    /// <param name="profiles">What is known of the services.</param>
    public static IEnumerable<SettingMistake> CheckDefaultScopes(AgentSettings settings, ProfileSet profiles)
    {
        foreach (var service in settings.Services.Where(one => !one.DefaultScopes.IsEmpty))
        {
            var (profile, variable) = (profiles.For(service.Name), $"{Variables.DefaultScopes}_{Variables.SuffixOf(service.Name)}");
            var named = service.DefaultScopes.FirstOrDefault(one => one.Place.Length > 0);
            if (profile.Resources.Values.All(static resource => resource.Collection.IsConvention))
                yield return new SettingMistake(variable, $"no profile describes the creates of {service.Name}; start one with 'cheops "
                    + $"profile infer', or set {variable} to an empty value");
            else if (named is not null && profile.Identity != IdentityRule.ServiceCredential
                && profile.Resources.Values.All(static resource => resource.Contains.Length == 0))
                yield return new SettingMistake(
                    variable, $"'{Shown.Of(named.Place)}': {service.Name} has neither namespaces nor projects; give a scope alone");
            else if (named is not null && profile is { Identity: IdentityRule.ServiceCredential, Rules.Identity.Service: var issuer }
                && settings.Offered.All(one => one.Name != issuer))
                yield return new SettingMistake(
                    variable,
                    $"'{Shown.Of(named.Place)}': a request's project is looked up in {issuer}, which is not in {Variables.Services}");
            foreach (var site in service.DefaultScopes.SelectMany(static one => one.Sites).Distinct()
                .Where(site => site != settings.Site && !settings.Mesh.Peers.IsEmpty && settings.Mesh.Peers.All(peer => peer.Site != site)))
                yield return new SettingMistake(
                    variable, $"'{site}' is not in {Variables.Peers}: creates with this default are refused until a site of that name is "
                    + $"linked{NearestName.Hint(site, settings.Mesh.Peers.Select(peer => peer.Site))}")
                {
                    IsWarning = true,
                };
        }
    }

    private static SettingMistake Unused(ProfileReference reference, Profile profile, string[] services)
    {
        var described = profile.Services.Keys.Order(StringComparer.Ordinal).ToArray();
        var remedy = reference.IsFile ? "call the service the same in both" : "give the services these names in CHEOPS_SERVICES";
        return new SettingMistake(
            "CHEOPS_PROFILES",
            $"{reference.Name} applies to no service of this site: it describes {string.Join(", ", described)}, "
                + $"and CHEOPS_SERVICES names {string.Join(", ", services)}; {remedy}")
        { IsWarning = true };
    }

    private static Profile? Read(ProfileReference reference, ImmutableArray<SettingMistake>.Builder mistakes)
    {
        if (!reference.IsFile)
        {
            var profile = BuiltInProfiles.Find(reference.Name.ToLowerInvariant());
            if (profile is null)
            {
                mistakes.Add(new SettingMistake(
                    "CHEOPS_PROFILES",
                    $"no profile '{reference.Name}' is built in; there are {string.Join(", ", BuiltInProfiles.Names)}"
                        + $"{NearestName.Hint(reference.Name, BuiltInProfiles.Names)}, "
                    + "and files, whose names end in .json"));
            }

            return profile;
        }

        try
        {
            if (TryRead(WrittenFile.Read(reference.Name, Bounds.ProfileSizeMax), out var profile, out var wrong)) return profile;
            foreach (var mistake in wrong) mistakes.Add(new SettingMistake("CHEOPS_PROFILES", $"{reference.Name}: {mistake}"));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            mistakes.Add(new SettingMistake("CHEOPS_PROFILES", $"{reference.Name} cannot be read: {e.Message}"));
        }

        return null;
    }

    /// <summary>Changes with the content of the profiles' files, which only a start reads.</summary>
    public static string DigestOf(IEnumerable<ProfileReference> references) =>
        string.Join(',', references.Where(static one => one.IsFile).Select(static one => DigestOf(one.Name)));

    private static uint? DigestOf(string path)
    {
        try
        {
            return Crc32C.Of(WrittenFile.Read(path, Bounds.ProfileSizeMax).Span);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}

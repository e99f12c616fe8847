using System.Text;
using Cheops.Agent.Applications;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using Cheops.Agent.Settings;

namespace Cheops.Agent.Cli.Running;

/// <summary>Finds the form in which a client shows the proxy's own errors. No agent is there to say it.</summary>
internal static class ProxyErrors
{
    /// <summary>The form of the service that the environment has at a port, else of the built-in profile that knows a path best.</summary>
    /// <returns>Null when nothing tells.</returns>
    public static IErrorFormat? FormOf(IReadOnlyDictionary<string, string> environment, int port, string path)
    {
        var settings = SettingsReader.ReadWhatIsRight(environment, out _);
        var service = settings.Services.FirstOrDefault(one =>
            one.Listen.Any(address => address.Port == port) || one.ScopedListeners.Any(scoped => scoped.Address.Port == port));
        if (service is not null) return ProfileLoader.Load(settings.Profiles, out _).For(service.Name).Errors;

        IErrorFormat? best = null;
        var most = 0;
        foreach (var profile in BuiltInProfiles.Names.SelectMany(static name => BuiltInProfiles.Find(name)!.Services.Values))
        {
            var known = LiteralsOf(profile, path);
            if (known > most) (best, most) = (profile.Errors, known);
        }

        return best;
    }

    // How much of a path a profile names, beside variables.
    private static int LiteralsOf(ServiceProfile profile, string path) =>
        profile.Paths.Match(Encoding.ASCII.GetBytes(path)) is { Resource.Collection: { IsConvention: false } collection }
            ? collection.Text.Split('/').Sum(static segment => segment.StartsWith('{') ? 0 : segment.Length)
            : 0;
}

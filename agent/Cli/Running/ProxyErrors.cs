using Cheops.Agent.Applications;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using Cheops.Agent.Settings;
using Cheops.Proto.Http;

namespace Cheops.Agent.Cli.Running;

/// <summary>Finds the form in which a client shows the proxy's own errors. No agent is there to say it.</summary>
internal static class ProxyErrors
{
    /// <summary>
    /// The form of the service that the environment has at a port, else the one that the request shows, else that of the built-in profile
    /// that knows its path best. Null when nothing tells.
    /// </summary>
    public static IErrorFormat? FormOf(IReadOnlyDictionary<string, string> environment, int port, RequestHead request)
    {
        var settings = SettingsReader.ReadWhatIsRight(environment, out _);
        var service = settings.Services.FirstOrDefault(one =>
            one.Listen.Any(address => address.Port == port) || one.ScopedListeners.Any(scoped => scoped.Address.Port == port));
        var named = service is null ? null : ProfileLoader.Load(settings.Profiles, out _).For(service.Name).Errors;
        if (named is not (null or ProblemErrors)) return named.For(request);
        if ((KnownApplications.Catalog.ErrorsExpectedBy(request) ?? named) is { } expected) return expected;

        IErrorFormat? best = null;
        var most = 0;
        foreach (var profile in BuiltInProfiles.Names.SelectMany(static name => BuiltInProfiles.Find(name)!.Services.Values))
        {
            var known = LiteralsOf(profile, TargetParts.PathOf(request.Target));
            if (known > most) (best, most) = (profile.Errors, known);
        }

        return best?.For(request);
    }

    // How much of a path a profile names, beside variables.
    private static int LiteralsOf(ServiceProfile profile, ReadOnlySpan<byte> path) =>
        profile.Paths.Match(path) is { Resource.Collection: { IsConvention: false } collection }
            ? collection.Text.Split('/').Sum(static segment => segment.StartsWith('{') ? 0 : segment.Length)
            : 0;
}

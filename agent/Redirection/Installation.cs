using System.Collections.Immutable;

namespace Cheops.Agent.Redirection;

/// <summary>
/// Puts a site's rules in place and takes them away, and with them what they need of the kernel: connections of other hosts reach a
/// listener on a loopback address only while <c>route_localnet</c> is on.
/// </summary>
/// <remarks>
/// The table itself notes that the setting was off before, so that both go together, also when the machine starts anew. Where several sites
/// have tables, the last one that needs the setting puts it back.
/// </remarks>
internal static class Installation
{
    private const string Setting = "/proc/sys/net/ipv4/conf/all/route_localnet";

    /// <summary>Puts rules in place of those that the site has.</summary>
    /// <exception cref="IOException">They cannot be; the site's rules are as they were, and the message says why.</exception>
    public static void Put(string site, ImmutableArray<Redirect> redirects, OwnTraffic own)
    {
        var wasOff = HasPutOn(site);
        if (!redirects.Any(one => one.CrossesToLoopback))
        {
            Nft.Apply(Ruleset.Install(site, redirects, own));
            if (wasOff) PutOff();
            KeptRules.Update(site);
            return;
        }

        // Tried before anything is changed. The rules come first: without them the setting lets neighbours reach what listens on loopback
        // addresses.
        using var setting = OpenSetting();
        var isOff = setting.ReadByte() == '0';
        Nft.Apply(Ruleset.Install(site, redirects, own) + (wasOff || isOff ? Ruleset.NotePutOn(site) : ""));
        if (isOff) Write(setting, "1");
        KeptRules.Update(site);
    }

    /// <summary>Takes the site's rules away.</summary>
    /// <exception cref="IOException">They cannot be.</exception>
    public static void Remove(string site)
    {
        var wasOff = HasPutOn(site);
        Nft.Apply(Ruleset.Remove(site));
        if (wasOff) PutOff();
        KeptRules.Update(site);
    }

    private static bool HasPutOn(string site) =>
        (Nft.List(Ruleset.TableOf(site)) ?? KeptRules.Of(site)) is { } rules && Ruleset.TellsPutOn(rules);

    private static void PutOff()
    {
        if (Ruleset.OtherThatCrosses(Nft.ListChains()) is { } other)
        {
            Nft.Apply(Ruleset.NotePutOn(other));
            KeptRules.Update(other);
            return;
        }

        using var setting = OpenSetting();
        Write(setting, "0");
    }

    private static FileStream OpenSetting()
    {
        try
        {
            return new FileStream(Setting, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite, bufferSize: 0);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new IOException(
                "the agent listens on a loopback address, which connections of other hosts reach only with "
                    + "net.ipv4.conf.all.route_localnet=1, "
                + $"and that cannot be set here ({e.Message}); have the agent listen on an address of this host", e);
        }
    }

    private static void Write(FileStream setting, string value)
    {
        setting.Position = 0;
        setting.Write(System.Text.Encoding.ASCII.GetBytes(value));
    }
}

using System.Security.Cryptography;
using Cheops.Agent.Membership;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Mesh;
using Cheops.Agent.Mesh.Nats;
using Cheops.Agent.Settings;

namespace Cheops.Agent.Hosting;

/// <summary>
/// For <c>cheops check</c>: has the nats-server that the agent will start judge what it will get, for the sites of CHEOPS_PEERS and for
/// invited ones. All is written to a temporary folder of this user alone; the data directory is only read.
/// </summary>
internal static class ServerCheck
{
    private const string Remedy = "unless that names a file to mend, install nats-server 2.9 or newer (apt-get install nats-server), "
        + "or name one here; 'nats-server --version' tells which this is";

    /// <summary>What would keep this site from being linked. What only a first invitation would meet is a warning.</summary>
    /// <param name="settings">The settings, without a mistake so far.</param>
    /// <param name="searchPath">The directories in which programs are looked for first, as in <c>PATH</c>.</param>
    /// <param name="time">The clock.</param>
    public static async Task<List<SettingMistake>> MistakesOfAsync(AgentSettings settings, string searchPath, TimeProvider time)
    {
        var mistakes = new List<SettingMistake>();
        var membership = MembershipOf(settings, mistakes);
        if (Programs.Find(settings.Mesh.NatsServer, searchPath) is not { } program)
        {
            if (membership is not null) mistakes.Add(new SettingMistake(Variables.NatsServer, SiteMesh.Missing(settings, searchPath)!));
            return mistakes;
        }

        DirectoryInfo? folder = null;
        try
        {
            folder = Directory.CreateTempSubdirectory("cheops-check-");
            var named = NatsMesh.WithBulk(SiteMesh.OptionsOf(settings, folder.FullName, ""));
            if (settings.Mesh is { Peers.IsEmpty: false, NatsUrl: null, NeedsProof: false }
                && await ConfigurationCheck.RefusalOfAsync(program, named) is { } ofPeers)
            {
                mistakes.Add(Refused(program, "the sites of CHEOPS_PEERS", ofPeers));
            }

            var state = membership ?? Joining.Found(settings.Site, SiteMesh.MembersListen(settings, null));
            if (await ConfigurationCheck.RefusalOfAsync(program, OptionsOf(state, settings, folder.FullName, time)) is { } ofMembers)
            {
                var whom = membership is null ? "invited sites, so 'cheops invite' and 'cheops join' would fail" : "invited sites";
                mistakes.Add(Refused(program, whom, ofMembers) with { IsWarning = membership is null });
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            var message = $"{program} was not asked whether it takes its configuration: {e.Message}; TMPDIR names where that is written";
            mistakes.Add(new SettingMistake(Variables.NatsServer, message) { IsWarning = true });
        }
        finally
        {
            folder?.Delete(recursive: true);
        }

        return mistakes;
    }

    private static SettingMistake Refused(string program, string whom, string why) =>
        new(Variables.NatsServer, $"{program} refuses the configuration for {whom} ({why}); {Remedy}");

    // Null where the agent starts no server for invited sites. The file is replaced whole, so it is read without the agent's lock.
    private static MemberState? MembershipOf(AgentSettings settings, List<SettingMistake> mistakes)
    {
        var path = Path.Combine(settings.DataDirectory, KeptMembership.FileName);
        try
        {
            return KeptMembership.Read(File.ReadAllText(path), path, settings.Site) is { IsUsed: true, Removal: null } state ? state : null;
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            // Nobody was invited yet.
        }
        catch (UnauthorizedAccessException)
        {
            var message = $"this user may not read {path}: links with invited sites are checked only for root or the agent's user";
            mistakes.Add(new SettingMistake(Variables.Data, message) { IsWarning = true });
        }
        catch (IOException e)
        {
            mistakes.Add(new SettingMistake(Variables.Data, e.Message));
        }

        return null;
    }

    // As MemberLinks makes them, but no site is barred: that may end while the agent runs.
    private static MeshOptions OptionsOf(MemberState state, AgentSettings settings, string folder, TimeProvider time)
    {
        var now = time.GetUtcNow();
        using var authority = SiteAuthority.Open(state);
        var shown = authority.IssueForItself(state.Own.Facts.LinkKey.Span, state.Own.Facts.Addresses, now);
        var neighbourhood = new Neighbourhood(state.Catalog, settings.Mesh.AllLinked);
        var neighbours = state.OthersByName().Where(other => neighbourhood.AreLinked(state.Own, other));
        return new MemberFiles(folder).Make(state, shown, neighbours, _ => false, hasMoved: false, now.ToUnixTimeMilliseconds());
    }
}

using System.Collections.Immutable;
using Cheops.Agent.Membership;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Mesh;
using Cheops.Agent.Mesh.Node;
using Cheops.Agent.Mesh.Relaying;
using Cheops.Agent.Settings;
using Cheops.Agent.Support;

namespace Cheops.Agent.Hosting;

/// <summary>
/// Which sites of CHEOPS_PEERS are linked as it says, which proves no name: none where the operator wants proof from all, and none whose
/// name was ever proven. Who is refused stays known, as a site that is down for that reason.
/// </summary>
internal sealed class NamedPeers
{
    private readonly DataDirectory _data;
    private readonly Action<string> _warn;
    private readonly Lock _gate = new();
    private OccasionalSite[] _members = [];

    // They differ while links change: no new link is made for who has to go, and its old one does not count as a member's yet.
    private volatile Choice _wanted;
    private volatile Choice _applied;

    private sealed record Choice(ImmutableArray<MeshPeer> Taken, HashSet<string> Names, List<OccasionalSite> Refused, List<string> Lines);

    /// <summary>Chooses by what was kept, before there is any link.</summary>
    /// <exception cref="IOException">It cannot be read.</exception>
    public NamedPeers(AgentSettings settings, DataDirectory data, Action<string> warn)
    {
        (_data, _warn) = (data, warn);
        _wanted = _applied = Choose(settings, settings.Mesh.Peers.IsEmpty ? null : KeptMembership.Read(data, settings.Site));
        _applied.Lines.ForEach(warn);
    }

    /// <summary>Those that are linked without proof.</summary>
    public ImmutableArray<MeshPeer> Taken => _applied.Taken;

    /// <summary>The warning for a site of CHEOPS_PEERS that has joined by invitation.</summary>
    public static string InvitedWarning(string site) =>
        $"{site} is an invited site, so its entry in CHEOPS_PEERS has no effect: remove the entry";

    /// <summary>Whether a new link of a site needs no proof.</summary>
    public bool Takes(string site) => _wanted.Names.Contains(site);

    /// <summary>Whether a site may have a link without proof now.</summary>
    public bool IsUnproven(string site) => Takes(site) || _applied.Names.Contains(site);

    /// <summary>Tells the node of the sites that need no lasting link: those that are refused, and invited ones.</summary>
    /// <param name="node">The node.</param>
    /// <param name="members">The invited ones; null for the same as before.</param>
    public void Show(MeshNode node, IEnumerable<OccasionalSite>? members = null)
    {
        lock (_gate)
        {
            if (members is not null) _members = [.. members];
            node.SetOccasional(_wanted.Refused.Concat(_members));
        }
    }

    /// <summary>Chooses anew. One call at a time.</summary>
    /// <param name="settings">The settings.</param>
    /// <param name="state">The membership; null for none.</param>
    /// <param name="node">Told who is refused.</param>
    /// <param name="link">Links those that are taken, and no others.</param>
    /// <exception cref="IOException">All stays as it was.</exception>
    public async Task ChooseAsync(AgentSettings settings, MemberState? state, MeshNode node, Func<ImmutableArray<MeshPeer>, Task> link)
    {
        var (before, after) = (_applied, Choose(settings, state));
        try
        {
            Want(after, node);
            await link(after.Taken);
            _applied = after;
        }
        finally
        {
            Want(_applied, node);
        }

        foreach (var line in after.Lines.Except(before.Lines)) _warn(line);
    }

    private void Want(Choice choice, MeshNode node)
    {
        var isNews = !choice.Lines.SequenceEqual(_wanted.Lines);
        _wanted = choice;
        if (isNews) Show(node);
    }

    private Choice Choose(AgentSettings settings, MemberState? state)
    {
        var choice = new Choice([], [], [], []);
        var peers = SiteMesh.PeersOf(settings);
        var proven = peers.IsEmpty ? [] : ProvenNames.Of(_data, state);
        foreach (var site in peers.Select(peer => peer.Site))
        {
            if (!proven.Contains(site) && !settings.Mesh.NeedsProof)
            {
                choice.Names.Add(site);
            }
            else if (state?.Other(site) is not null)
            {
                choice.Lines.Add(InvitedWarning(site));
            }
            else
            {
                var reason = $"{(proven.Contains(site) ? "its name was proven once" : "CHEOPS_PROOF=required")} at {settings.Site}, "
                    + $"and a link of CHEOPS_PEERS proves no name: "
                    + $"link the two by invitation (cheops invite, cheops join), or remove {site} from CHEOPS_PEERS";
                choice.Refused.Add(
                    new OccasionalSite("", new SiteStatus { Name = site, State = SiteState.Down, IsOccasional = true, Reason = reason }));
                choice.Lines.Add($"{site} is not linked: {reason}");
            }
        }

        return choice with { Taken = [.. peers.Where(peer => choice.Names.Contains(peer.Site))] };
    }
}

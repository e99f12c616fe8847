using System.Collections.Immutable;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Moves;

/// <summary>Carries rosters between the sites of a group, and an operator's removal of a site to all sites that are up.</summary>
internal sealed class RosterCalls(ReplicationContext context, Func<IEnumerable<Roster>> all, Func<ImmutableArray<string>, Roster> open)
    : AgentService(LinkService, Bounds.MergePartSize)
{
    public const string LinkService = "cheops.rosters";

    private const string ExchangePath = "/exchange", RemovePath = "/remove";

    /// <exception cref="IOException">The site has not taken the roster.</exception>
    public static async Task ExchangeAsync(ReplicationContext context, string site, Roster roster)
    {
        var request = new EntryWriter().Texts(roster.Store.Sites).Bytes(roster.Write(new()).Written.Span);
        roster.Read(site, await CallAsync(context, site, ExchangePath, request), isResponse: true);
    }

    /// <inheritdoc cref="IGroupAdministration.RemoveSiteAsync"/>
    public async Task<SiteRemovalReport> RemoveAsync(string site, bool evenIfUp)
    {
        var (removals, unreachable) = (new List<GroupRemoval>(), ImmutableArray.CreateBuilder<(string, string)>());
        foreach (var other in context.Mesh.Sites)
        {
            if (other is not { IsSelf: false, IsIdle: false, State: SiteState.Up } || other.Name == site) continue;
            if (!other.Has(PeerFeature.Operators) || context.Mesh.WhyNotAmong(null, other.Name, [context.Site]) is not null) continue;
            try
            {
                var request = new EntryWriter().Text(site).Byte(evenIfUp ? (byte)1 : (byte)0);
                var reader = new EntryReader(await CallAsync(context, other.Name, RemovePath, request));
                foreach (var removal in FactFormat.ReadList(ref reader, ReadRemoval))
                {
                    // There is no majority to overrule a site that refuses.
                    var known = removals.FindIndex(one => one.Sites.SequenceEqual(removal.Sites));
                    if (known < 0) removals.Add(removal);
                    else if (!removal.IsDone) removals[known] = removal;
                }
            }
            catch (IOException e)
            {
                unreachable.Add((other.Name, e.Message));
            }
        }

        // This site goes last, since it would tell its roster to a site that has refused.
        foreach (var own in await RemoveHereAsync(site, sites => removals.Find(one => one.Sites.SequenceEqual(sites))?.Reason ?? ""))
        {
            if (!removals.Exists(one => one.Sites.SequenceEqual(own.Sites))) removals.Add(own);
        }

        return new([.. removals], unreachable.ToImmutable());
    }

    protected override async Task<AgentResponse> HandleAsync(AgentRequest request)
    {
        if (context.Mesh.WhyNotWriter(null, request.Site, [context.Site]) is { } barred) return AgentResponse.Text(403, barred);
        try
        {
            return request switch
            {
                { Target: ExchangePath, Body: { } body } => await HandleExchangeAsync(request.Site, body),
                { Target: RemovePath, Body: { } body } => await HandleRemoveAsync(request.Site, body),
                _ => new(404),
            };
        }
        catch (IOException e)
        {
            return AgentResponse.Text(503, e.Message);
        }
    }

    private static GroupRemoval ReadRemoval(ref EntryReader reader) =>
        new(StoreFrames.ReadSites(ref reader), FactFormat.ReadText(ref reader));

    private static async Task<ReadOnlyMemory<byte>> CallAsync(ReplicationContext context, string site, string path, EntryWriter request)
    {
        var client = context.ClientOf(LinkService, new(Bounds.MergePartSize, Timeouts.MergeFlushMs));
        var response = await client.PostAsync(site, path, request.Written);
        return response.Status == 200
            ? response.Body
            : throw new IOException($"{site} responded with {response.Status}: {Excerpts.Of(response)}");
    }

    private async Task<AgentResponse> HandleExchangeAsync(string from, ReadOnlyMemory<byte> request)
    {
        var reader = new EntryReader(request);
        var (sites, epochs) = (StoreFrames.ReadSites(ref reader), reader.Bytes(Bounds.MergePartSize));
        if (!reader.IsWhole || !sites.SequenceEqual(sites.Distinct().Order(StringComparer.Ordinal))) return new(400);
        if (!sites.Contains(from) || !sites.Contains(context.Site)) return AgentResponse.Text(403, "the group belongs to other sites");
        var roster = open(sites);
        roster.Read(from, epochs, isResponse: false);
        await roster.Store.SyncAsync();
        return AgentResponse.Binary(roster.Write(new()).Written);
    }

    private async Task<AgentResponse> HandleRemoveAsync(string from, ReadOnlyMemory<byte> request)
    {
        var reader = new EntryReader(request);
        var (site, evenIfUp) = (reader.Text(Bounds.SiteNameLengthMax), reader.Byte() != 0);
        if (!reader.IsWhole) return new(400);
        var isHeard = !evenIfUp && context.Mesh.Sites.Any(known => known is { State: SiteState.Up, IsIdle: false } && known.Name == site);
        var refusal = !context.Mesh.Honours(from) ? $"{context.Site} does not accept removals by {from} (CHEOPS_ADMINS)"
            : isHeard ? $"{context.Site} still has a link to {site}"
            : "";
        var removals = await RemoveHereAsync(site, _ => refusal);
        var writer = new EntryWriter().List([.. removals], static (to, one) => to.Texts(one.Sites).Text(one.Reason));
        return AgentResponse.Binary(writer.Written);
    }

    private async Task<List<GroupRemoval>> RemoveHereAsync(string site, Func<ImmutableArray<string>, string> whyNot)
    {
        var removals = new List<GroupRemoval>();
        foreach (var roster in all().Where(roster => roster.Store.Sites.Contains(site)))
        {
            // Its word would count when it is taken back, against sites that have never gone.
            var refusal = roster.IsOut(context.Site) ? $"{context.Site} was itself removed from the group" : whyNot(roster.Store.Sites);
            if (refusal.Length == 0) roster.Set(site, isOut: true);
            await roster.Store.SyncAsync();
            removals.Add(new(roster.Store.Sites, roster.IsOut(site) ? "" : refusal));
        }

        return removals;
    }
}

using System.Collections.Immutable;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Merging.Sync;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Moves;

/// <summary>Carries rosters between the sites of a group, and an operator's removal of a site to all sites that are up.</summary>
internal sealed class RosterCalls(ReplicationContext context, Func<IEnumerable<Roster>> all, Func<ImmutableArray<string>, Roster> open)
    : AgentServer(Endpoint, context.Mesh)
{
    private static readonly AgentEndpoint Endpoint = new("cheops.rosters", Bounds.MergePartSize) { Oversized = AgentResponse.NotFound };

    private static readonly AgentCall<ExchangeRequest, Payload> Exchange = new(Endpoint, "/exchange")
    {
        Request = new(
            static (writer, request) => writer.Texts(request.Sites).Bytes(request.Roster.Span),
            static (ref reader) => new(GroupSites.Read(ref reader), reader.Bytes(Bounds.MergePartSize))),
        Response = Codec.Bytes,
        Right = static (caller, request) => GroupSites.Require(caller, request.Sites),
        Limits = new(Bounds.MergePartSize, Timeouts.MergeFlushMs),
    };

    private static readonly AgentCall<RemoveRequest, GroupRemoval[]> Remove = new(Endpoint, "/remove")
    {
        Request = new(
            static (writer, request) => writer.Text(request.Site).Byte(request.EvenIfUp ? (byte)1 : (byte)0),
            static (ref reader) => new(reader.Text(Bounds.SiteNameLengthMax), reader.Byte() != 0)),
        Response = new(
            static (writer, removals) => writer.List([.. removals], static (to, one) => to.Texts(one.Sites).Text(one.Reason)),
            static (ref reader) => [.. FactFormat.ReadList(ref reader, ReadRemoval)]),

        // A site that is admitted but no admin gets a refusal for each group.
        Right = CallRights.JudgedByServer,
        Discloses = static _ => null,
        Limits = Exchange.Limits,
        Feature = PeerFeature.Operators,
    };

    private sealed record ExchangeRequest(ImmutableArray<string> Sites, ReadOnlyMemory<byte> Roster);

    private sealed record RemoveRequest(string Site, bool EvenIfUp);

    /// <exception cref="IOException">The site has not taken the roster.</exception>
    public static async Task ExchangeAsync(ReplicationContext context, string site, Roster roster)
    {
        var result = await context.Agents.SendAsync(site, Exchange.With(new(roster.Store.Sites, roster.Write(new()).Written)));
        roster.Read(site, result.ValueOrThrow().Bytes, isResponse: true);
    }

    /// <inheritdoc cref="IGroupAdministration.RemoveSiteAsync"/>
    public async Task<SiteRemovalReport> RemoveAsync(string site, bool evenIfUp)
    {
        var removals = new List<GroupRemoval>();
        var unreachable = ImmutableArray.CreateBuilder<(string, string)>();
        foreach (var other in context.Mesh.Sites)
        {
            if (other is not { IsSelf: false, IsIdle: false, State: SiteState.Up } || other.Name == site) continue;
            var result = await context.Agents.SendAsync(other.Name, Remove.With(new(site, evenIfUp)));
            if (result.Outcome is CallOutcome.TooOld or CallOutcome.NotAllowed) continue;
            if (result.Value is null) unreachable.Add((other.Name, result.Reason));
            foreach (var removal in result.Value ?? [])
            {
                // There is no majority to overrule a site that refuses.
                var known = removals.FindIndex(one => one.Sites.SequenceEqual(removal.Sites));
                if (known < 0) removals.Add(removal);
                else if (!removal.IsDone) removals[known] = removal;
            }
        }

        // This site goes last, since it would tell its roster to a site that has refused.
        foreach (var own in await RemoveHereAsync(site, sites => removals.Find(one => one.Sites.SequenceEqual(sites))?.Reason ?? ""))
        {
            if (!removals.Exists(one => one.Sites.SequenceEqual(own.Sites))) removals.Add(own);
        }

        return new([.. removals], unreachable.ToImmutable());
    }

    /// <inheritdoc/>
    protected override CallRoute[] Routes() => [Exchange.HandledBy(HandleExchangeAsync), Remove.HandledBy(HandleRemoveAsync)];

    /// <inheritdoc/>
    protected override AgentResponse? Admit(CallingSite caller) => caller.RequireWriter(null);

    /// <inheritdoc/>
    protected override AgentResponse? ResponseTo(Exception error, CallingSite caller) =>
        error is IOException ? AgentResponse.Text(503, error.Message) : null;

    private static GroupRemoval ReadRemoval(ref EntryReader reader) =>
        new(StoreFrames.ReadSites(ref reader), FactFormat.ReadText(ref reader));

    private async Task<CallReply<Payload>> HandleExchangeAsync(string from, ExchangeRequest request)
    {
        var roster = open(request.Sites);
        roster.Read(from, request.Roster, isResponse: false);
        await roster.Store.SyncAsync();
        return new Payload(roster.Write(new()).Written);
    }

    private async Task<CallReply<GroupRemoval[]>> HandleRemoveAsync(string from, RemoveRequest request)
    {
        var (site, evenIfUp) = request;
        var isHeard = !evenIfUp && context.Mesh.Sites.Any(known => known is { State: SiteState.Up, IsIdle: false } && known.Name == site);
        var refusal = !context.Mesh.Honours(from) ? $"{context.Site} does not accept removals by {from} (CHEOPS_ADMINS)"
            : isHeard ? $"{context.Site} still has a link to {site}"
            : "";
        return (await RemoveHereAsync(site, _ => refusal)).ToArray();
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

using System.Collections.Frozen;
using System.Text;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Spread.Known;

/// <summary>Stores what another site's <see cref="KnownSender"/> sends of that site's own resources.</summary>
internal sealed class KnownReceiver(
    string site, KnownThings things, IMesh mesh, FrozenDictionary<string, LocalService> services, ForeignUsers users) : IAgentService
{
    public const string ServiceName = "cheops.known";

    /// <summary>The response's body for a resource that its <see cref="KnownMaker"/> could not have created here.</summary>
    public const string Refused = "refused";

    /// <summary>The response's body when the service cannot be asked now.</summary>
    public const string Later = "later";

    private readonly LocalServiceClient _client = new(site, services);

    /// <inheritdoc/>
    public string Name => ServiceName;

    /// <inheritdoc/>
    public async ValueTask ServeAsync(Exchange exchange)
    {
        await Scheduling.Yield();
        var from = exchange.Origin.Link!.FromSite;
        var hasStates = exchange.Path.SequenceEqual("/states"u8);
        ReadOnlyMemory<byte> body;
        try
        {
            body = await exchange.Body.ReadAllAsync(Bounds.KnownStatesSizeMax);
        }
        catch (IOException)
        {
            exchange.NoteClientGone();
            return;
        }

        var result = hasStates ? Compare(from, Encoding.ASCII.GetString(body.Span).Split('\n', StringSplitOptions.RemoveEmptyEntries)) : "";
        if (!hasStates && KnownThing.Read(body) is { } thing && thing.Site == from
            && things.IsAllowed(thing, Grant.All, mesh.GrantTo(from)))
        {
            result = await TakeAsync(thing);
        }

        await exchange.RespondAsync(200, "text/plain", Encoding.ASCII.GetBytes(result));
    }

    // The maker is judged once. A resource outlives its maker's rights.
    private async Task<string> TakeAsync(KnownThing thing)
    {
        var stored = things.Stored(thing);
        if (stored is null || !stored.Maker.Span.SequenceEqual(thing.Maker.Span))
        {
            if (stored is not null) things.Remove(stored);
            try
            {
                if (!await CouldBeMadeHereAsync(thing)) return Refused;
            }
            catch (IOException)
            {
                return Later;
            }
        }

        things.Put(thing);
        return "";
    }

    // Earlier releases name no maker. Without a prefix, their sites could name any user anyway.
    private async Task<bool> CouldBeMadeHereAsync(KnownThing thing)
    {
        var service = thing.Service;
        if (services.GetValueOrDefault(service)?.Profile.FrontProxy is not { } proxy) return true;
        if (thing.Maker.IsEmpty && !mesh.Policy.Prefixed.Contains(service)) return true;
        if ((thing.Maker.IsEmpty ? KnownMaker.Unnamed : KnownMaker.Read(thing.Maker, proxy)) is not { } maker) return false;
        var via = Via.To(maker.Via, thing.Site);
        if (mesh.WhyNot(Access.Write, service, via, site) is not null) return false;
        var user = users.For(service, proxy, maker.User, via);
        return await proxy.MayCreateAsync(_client, new(service, "POST", thing.Path) { User = user, Headers = maker.Headers });
    }

    // Removes the copies that the site no longer names, and returns the states that this site lacks.
    private string Compare(string from, string[] states)
    {
        var names = states.Select(static state => state.Split(' ')[0]).ToHashSet(StringComparer.Ordinal);
        var copies = things.All.Where(thing => thing.Site == from).ToArray();
        foreach (var gone in copies.Where(thing => !names.Contains(thing.Name))) things.Remove(gone);
        return string.Join('\n', states.Except(copies.Select(static thing => thing.State)));
    }
}

using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Spread.Known;

/// <summary>Stores what another site's <see cref="KnownSender"/> sends of that site's own resources.</summary>
internal sealed class KnownReceiver(KnownThings things, IMesh mesh) : IAgentService
{
    public const string ServiceName = "cheops.known";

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

        var wanted = hasStates ? Compare(from, Encoding.ASCII.GetString(body.Span).Split('\n', StringSplitOptions.RemoveEmptyEntries)) : "";
        if (!hasStates && KnownThing.Read(body) is { } thing && thing.Site == from
            && things.IsAllowed(thing, Grant.All, mesh.GrantTo(from)))
        {
            things.Put(thing);
        }

        await exchange.RespondAsync(200, "text/plain", Encoding.ASCII.GetBytes(wanted));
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

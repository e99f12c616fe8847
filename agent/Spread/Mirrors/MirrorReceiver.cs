using System.Collections.Frozen;
using System.Text;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Spread.Responding;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Spread.Mirrors;

/// <summary>Stores what another site's <see cref="MirrorSender"/> sends of that site's own resources.</summary>
internal sealed class MirrorReceiver(
    string site, MirrorStore mirrors, IMesh mesh, FrozenDictionary<string, LocalService> services, ForeignUsers users) : IAgentService
{
    public const string ServiceName = "cheops.known";

    /// <summary>The response's body for a resource that its <see cref="MirrorCreator"/> could not have created here.</summary>
    public const string Refused = "refused";

    /// <summary>The response's body when the service cannot be asked now, or the disk is sick.</summary>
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
            body = await exchange.Body.ReadAllAsync(Bounds.MirrorStatesSizeMax);
        }
        catch (IOException)
        {
            exchange.NoteClientGone();
            return;
        }

        var result = hasStates
            ? await CompareAsync(from, Encoding.ASCII.GetString(body.Span).Split('\n', StringSplitOptions.RemoveEmptyEntries))
            : "";
        if (!hasStates && Mirror.Read(body) is { } mirror && mirror.Site == from
            && mirrors.IsAllowed(mirror, Grant.All, mesh.GrantTo(from)))
        {
            result = await TakeAsync(mirror);
        }

        await ReadResponder.SendAsync(exchange, "text/plain", Encoding.ASCII.GetBytes(result));
    }

    // The creator is judged once. A resource outlives its creator's rights.
    private async Task<string> TakeAsync(Mirror mirror)
    {
        var stored = await mirrors.StoredAsync(mirror);
        if (stored is null || !stored.Creator.Span.SequenceEqual(mirror.Creator.Span))
        {
            if (stored is not null) await mirrors.RemoveAsync(stored);
            try
            {
                if (!await CouldBeMadeHereAsync(mirror)) return Refused;
            }
            catch (IOException)
            {
                return Later;
            }
        }

        return !await mirrors.PutAsync(mirror) && mirrors.HasSickDisk ? Later : "";
    }

    // Earlier releases name no creator. Without a prefix, their sites could name any user anyway.
    private async Task<bool> CouldBeMadeHereAsync(Mirror mirror)
    {
        var service = mirror.Service;
        if (services.GetValueOrDefault(service)?.Profile.FrontProxy is not { } proxy) return true;
        if (mirror.Creator.IsEmpty && !mesh.Policy.Prefixed.Contains(service)) return true;
        if ((mirror.Creator.IsEmpty ? MirrorCreator.Unnamed : MirrorCreator.Read(mirror.Creator, proxy)) is not { } creator) return false;
        var via = Via.To(creator.Via, mirror.Site);
        if (mesh.WhyNot(Access.Write, service, via, site) is not null) return false;
        var user = users.For(service, proxy, creator.User, via);
        return await proxy.MayCreateAsync(_client, new(service, "POST", mirror.Path) { User = user, Headers = creator.Headers });
    }

    // Removes the copies that the site no longer names, and returns the states that this site lacks.
    private async Task<string> CompareAsync(string from, string[] states)
    {
        var names = states.Select(static state => state.Split(' ')[0]).ToHashSet(StringComparer.Ordinal);
        var copies = mirrors.All.Where(mirror => mirror.Site == from).ToArray();
        foreach (var gone in copies.Where(mirror => !names.Contains(mirror.Name))) await mirrors.RemoveAsync(gone);
        return string.Join('\n', states.Except(copies.Select(static mirror => mirror.State)));
    }
}

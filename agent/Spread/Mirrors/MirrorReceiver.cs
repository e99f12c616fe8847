using System.Collections.Frozen;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Mesh;
using Cheops.Agent.Support;

namespace Cheops.Agent.Spread.Mirrors;

/// <summary>Stores what another site's <see cref="MirrorSender"/> sends of that site's own resources.</summary>
internal sealed class MirrorReceiver(
    string site, MirrorStore mirrors, IMesh mesh, FrozenDictionary<string, LocalService> services, ForeignUsers users)
    : AgentServer(Endpoint, mesh)
{
    /// <summary>The response's body for a resource that its <see cref="MirrorCreator"/> could not have created here.</summary>
    public const string Refused = "refused";

    /// <summary>The response's body when the service cannot be asked now, or the disk is sick.</summary>
    public const string Later = "later";

    /// <summary>Bytes of the states that one site sends another, and of a resource.</summary>
    private const int MirrorStatesSizeMax = 256 * 1024;

    // What is malformed or not allowed gets the response of what is stored, so that its site does not send it again.
    private static readonly AgentResponse Ignored = AgentResponse.Text(200, "");

    private static readonly AgentEndpoint Endpoint = new("cheops.known", MirrorStatesSizeMax)
    {
        Malformed = Ignored,
        Oversized = AgentResponse.Abort,
    };

    /// <summary>Sends the states of all resources, one on each line. The response has those that the site lacks.</summary>
    public static readonly AgentCall<string, string> States = new(Endpoint, "/states")
    {
        Request = Codec.Ascii,
        Response = Codec.Ascii,

        // A site compares only the copies of its own resources.
        Right = CallRights.AnySite,
        Limits = new(MirrorStatesSizeMax, Timeouts.MirrorSendMs),
        Compresses = true,
    };

    /// <summary>Sends one resource. It travels with its creator's headers, and so is not compressed.</summary>
    public static readonly AgentCall<Mirror, string> Resource = new(Endpoint, "/thing")
    {
        ServesAnyPath = true,
        Request = new(static mirror => mirror.Write(), Mirror.Read),
        Response = Codec.Ascii,
        Right = static (caller, mirror) => mirror.Site == caller.Site ? null : Ignored,
        Limits = States.Limits,
    };

    private readonly IMesh _mesh = mesh;
    private readonly LocalServiceClient _client = new(site, services);

    /// <inheritdoc/>
    protected override CallRoute[] Routes() => [States.HandledBy(CompareAsync), Resource.HandledBy(HandleResourceAsync)];

    private async Task<CallReply<string>> HandleResourceAsync(string from, Mirror mirror) =>
        mirrors.IsAllowed(mirror, Grant.All, _mesh.GrantTo(from)) ? await TakeAsync(mirror) : Ignored;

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
        if (mirror.Creator.IsEmpty && !_mesh.Policy.Prefixed.Contains(service)) return true;
        if ((mirror.Creator.IsEmpty ? MirrorCreator.Unnamed : MirrorCreator.Read(mirror.Creator, proxy)) is not { } creator) return false;
        var via = Via.To(creator.Via, mirror.Site);
        if (_mesh.WhyNot(Access.Write, service, via, site) is not null) return false;
        var user = users.For(service, proxy, creator.User, via);
        return await proxy.MayCreateAsync(_client, new(service, "POST", mirror.Path) { User = user, Headers = creator.Headers });
    }

    // Removes the copies that the site no longer names, and returns the states that this site lacks.
    private async Task<CallReply<string>> CompareAsync(string from, string lines)
    {
        var states = lines.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        var names = states.Select(static state => state.Split(' ')[0]).ToHashSet(StringComparer.Ordinal);
        var copies = mirrors.All.Where(mirror => mirror.Site == from).ToArray();
        foreach (var gone in copies.Where(mirror => !names.Contains(mirror.Name))) await mirrors.RemoveAsync(gone);
        return string.Join('\n', states.Except(copies.Select(static mirror => mirror.State)));
    }
}

using System.Diagnostics.CodeAnalysis;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Proto;
using Cheops.Proto.Links;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>This site lacks the key of a request, and has not got it from another.</summary>
/// <param name="detail">The sites that were asked, for a person.</param>
/// <param name="isLost">Whether no member has it, so that waiting is of no use.</param>
internal sealed class KeyMissingException(string detail, bool isLost) : IOException(detail)
{
    public bool IsLost => isLost;
}

/// <summary>Gets the key of an open request from another member, for a site with a new sealing key or without its keyring.</summary>
/// <remarks>
/// An executing site wraps the key anew. The credentials stay sealed for the former key. Any other member gives the wrapped keys that it
/// has stored, among which may be one for the caller.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore without a wait handle holds nothing to dispose of.")]
internal sealed class KeyCalls(GroupRunnerParts parts) : AgentServer(Fetch.Endpoint, parts.Shared.Context.Mesh)
{
    /// <summary>Most calls at a time, since a site with a new disk may lack the keys of a whole backlog.</summary>
    private const int CallsMax = 16;

    private static readonly AgentCall<KeyRequest, Payload> Fetch = new(new("cheops.keys", SealedPart.KeysSizeMax), "/")
    {
        ServesAnyPath = true,
        Request = new(
            static (writer, request) => writer.Id(new(request.Group.Value)).Id(request.Part).Text(request.PublicKey),
            static (ref reader) => new(new(reader.Id().Value), reader.Id(), reader.Text(SealedPart.KeysSizeMax))),
        Response = Codec.Bytes,

        // A member of the group that may write to the service, which only the stored operation names.
        Right = CallRights.JudgedByServer,
        Limits = new(SealedPart.KeysSizeMax, Bounds.OwnCallTimeMaxMs),
    };

    private readonly SemaphoreSlim _calls = new(CallsMax);

    private sealed record KeyRequest(GroupId Group, OperationId Part, string PublicKey);

    /// <summary>The part with keys that this site can open.</summary>
    /// <exception cref="KeyMissingException">No member has given such keys.</exception>
    public async Task<SealedPart> FetchAsync(GroupId group, IEnumerable<string> members, SealedPart part)
    {
        var envelopes = parts.Shared.Instance.Envelopes;
        var awaited = new List<string>();
        foreach (var member in members.Where(member => member != parts.Site))
        {
            // An earlier release reads only the shared key.
            var own = envelopes.PublicKey;
            if (!PublicKeys.AreSeparate(parts.Shared.Instance.Signer.KeyOf(member))) own = PublicKeys.Parse(own).Shared;
            if (await AskAsync(member, new(group, part.Id, own)) is not { Bytes: var keys }) awaited.Add(member);
            else if (part with { Keys = keys } is var given && envelopes.Open(given) is not null) return given;
        }

        const string Cause = "has a new sealing key or keyring";
        throw awaited.Count > 0
            ? new KeyMissingException($"{parts.Site} {Cause}, and waits for the request's key from {string.Join(" or ", awaited)}", false)
            : new KeyMissingException($"{parts.Site} {Cause}, and no site has the request's key. Skip the operation, "
                + "then repair the replicant", true);
    }

    /// <inheritdoc/>
    protected override CallRoute[] Routes() => [Fetch.HandledBy(HandleFetchAsync)];

    /// <inheritdoc/>
    protected override AgentResponse? ResponseTo(Exception error, CallingSite caller) =>
        error is IOException ? AgentResponse.Unavailable : null;

    private async Task<CallReply<Payload>> HandleFetchAsync(string site, KeyRequest request)
    {
        if (parts.Groups.Find(request.Group) is not { Group: not null } runner) return AgentResponse.NotFound;
        if (!runner.Replicas.Members.Contains(site)) return AgentResponse.Forbidden;
        if (await runner.Payloads.ReadSealedAsync(request.Part) is not var (outline, part)) return AgentResponse.NotFound;
        if (parts.Shared.Context.Mesh.GrantTo(site).Of(outline.Replicant.Service) < Access.Write) return AgentResponse.Forbidden;

        var isReader = runner.Founding.Sites.Contains(parts.Site);
        return new Payload(isReader && parts.Shared.Instance.Envelopes.WrapFor(part, request.PublicKey) is { } own ? own : part.Keys);
    }

    // Null when the member cannot tell now.
    private async Task<Payload?> AskAsync(string member, KeyRequest request)
    {
        await _calls.WaitAsync(parts.Closing);
        try
        {
            return (await parts.Shared.Context.Agents.SendAsync(member, Fetch.With(request))).Value;
        }
        finally
        {
            _calls.Release();
        }
    }
}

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
internal sealed class KeyCalls(GroupRunnerParts parts) : AgentService(LinkService, SealedPart.KeysSizeMax)
{
    public const string LinkService = "cheops.keys";

    /// <summary>Most calls at a time, since a site with a new disk may lack the keys of a whole backlog.</summary>
    private const int CallsMax = 16;

    private readonly AgentClient _client = parts.Shared.Context.ClientOf(LinkService, new(SealedPart.KeysSizeMax, Bounds.OwnCallTimeMaxMs));
    private readonly SemaphoreSlim _calls = new(CallsMax);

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
            var question = new EntryWriter().Id(new(group.Value)).Id(part.Id).Text(own).Written;
            if (await AskAsync(member, question) is not { } keys) awaited.Add(member);
            else if (part with { Keys = keys } is var given && envelopes.Open(given) is not null) return given;
        }

        const string Cause = "has a new sealing key or keyring";
        throw awaited.Count > 0
            ? new KeyMissingException($"{parts.Site} {Cause}, and waits for the request's key from {string.Join(" or ", awaited)}", false)
            : new KeyMissingException($"{parts.Site} {Cause}, and no site has the request's key. Skip the operation, "
                + "then repair the replicant", true);
    }

    /// <inheritdoc/>
    protected override async Task<AgentResponse> HandleAsync(AgentRequest request)
    {
        var reader = new EntryReader(request.Body ?? default);
        var (group, id, publicKey) = (new GroupId(reader.Id().Value), reader.Id(), reader.Text(SealedPart.KeysSizeMax));
        if (!reader.IsWhole) return new(400);
        if (parts.Groups.Find(group) is not { Group: not null } runner) return new(404);
        if (!runner.Replicas.Members.Contains(request.Site)) return new(403);
        try
        {
            if (await runner.Payloads.ReadSealedAsync(id) is not var (outline, part)) return new(404);
            var grant = parts.Shared.Context.Mesh.GrantTo(request.Site);
            if (grant.WhyNot(Access.Write, outline.Replicant.Service, request.Site, parts.Site) is not null) return new(403);

            var isReader = runner.Founding.Sites.Contains(parts.Site);
            return AgentResponse.Binary(isReader && parts.Shared.Instance.Envelopes.WrapFor(part, publicKey) is { } own ? own : part.Keys);
        }
        catch (IOException)
        {
            return new(503);
        }
    }

    // Null when the member cannot tell now.
    private async Task<ReadOnlyMemory<byte>?> AskAsync(string member, ReadOnlyMemory<byte> question)
    {
        await _calls.WaitAsync(parts.Closing);
        try
        {
            return await _client.PostAsync(member, "/", question) is { Status: 200 } response ? response.Body : Absent.Bytes;
        }
        catch (IOException)
        {
            return Absent.Bytes;
        }
        finally
        {
            _calls.Release();
        }
    }
}

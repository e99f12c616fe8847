using System.Collections.Immutable;
using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>Seals the requests and responses in a group's entries for the sites that execute them, and opens them at those sites.</summary>
/// <remarks>
/// The wrapped keys would open a request for as long as any member's log has it. So each member locks them, on its own disk, with the key
/// of the operation's name in its <see cref="Keyring"/>, and drops that key when the operation is finished.
/// </remarks>
internal sealed class EntrySeals(GroupFounding founding, GroupRunnerParts parts)
{
    /// <summary>Whether this site may open entries. A witness does not.</summary>
    public bool IsReader { get; } = founding.Sites.Contains(parts.Site);

    /// <summary>Whether all members read sealed entries.</summary>
    public bool IsSealing => GroupReplicas.EntryVersionOf(founding, parts) >= GroupEntry.Sealing;

    private Envelopes Envelopes => parts.Shared.Instance.Envelopes;

    private Keyring Keyring => parts.Shared.Keyring;

    /// <returns>Null when a reader would refuse what is sealed.</returns>
    public GroupEntry? Seal(GroupEntry entry)
    {
        var (sealedParts, isReadable) = (ImmutableArray.CreateBuilder<SealedPart>(), true);
        var outline = entry.Map(SealRequest, SealResponse);
        return !isReadable ? null : sealedParts.Count == 0 ? entry : outline with { Parts = sealedParts.ToImmutable() };

        Operation SealRequest(Operation request)
        {
            var (rest, content) = (SealedPart.Outline(request, OperationHeaders.OfGroupState(request)), SealedPart.ContentOf(request));
            isReadable &= SealedPart.Complete(rest, content) is not null;
            sealedParts.Add(Seal(request.Id, isResponse: false, content));
            return rest;
        }

        ServiceResult SealResponse(OperationId id, ServiceResult response)
        {
            // Of all entries, only an outcome has an effect, or hands values on.
            if (entry is not OutcomeEntry) response = response with { Effect = Absent.Bytes, Generated = "" };
            if (response is { Excerpt: "", Effect: null, Generated: "" }) return response;

            var content = SealedPart.ContentOf(response);
            isReadable &= SealedPart.Complete(response, content) is not null;
            sealedParts.Add(Seal(id, isResponse: true, content));
            return response with { Excerpt = "", Effect = Absent.Bytes, Generated = "" };
        }
    }

    public SealedPart Seal(OperationId id, bool isResponse, ReadOnlyMemory<byte> content) => Envelopes.Seal(
        id, isResponse, content.Span, GroupReplicas.MembersOf(founding, parts).Select(parts.Shared.Instance.Signer.KeyOf));

    /// <summary>An entry with all that this site can open. Any other request stays <see cref="Operation.IsSealed"/>.</summary>
    public GroupEntry Open(GroupEntry entry) => entry.Parts.IsEmpty || !IsReader ? entry : entry.Map(
        request => Open(request, entry.PartOf(request.Id, isResponse: false)) ?? request,
        (id, response) => Open(entry.PartOf(id, isResponse: true)) is { } content
            ? SealedPart.Complete(response, content) ?? response
            : response);

    /// <summary>The whole request; null when this site cannot open it.</summary>
    public Operation? Open(Operation request, SealedPart? part) =>
        !request.IsSealed ? request : Open(part) is { } content ? SealedPart.Complete(request, content) : null;

    public byte[]? Open(SealedPart? part) => part is not null && IsReader ? Envelopes.Open(part) : null;

    /// <inheritdoc cref="IGroupMachine.ToStored"/>
    public ReadOnlyMemory<byte> ToStored(ReadOnlyMemory<byte> entry) => SealedPart.ReplaceKeys(entry, (id, keys) =>
    {
        Keyring.RequireStored();
        return Keyring.Lock(id.Value, keys.Span);
    });

    /// <inheritdoc cref="IGroupMachine.FromStored"/>
    public ReadOnlyMemory<byte> FromStored(ReadOnlyMemory<byte> stored) =>
        SealedPart.ReplaceKeys(stored, (id, keys) => Keyring.Unlock(id.Value, keys.Span));
}

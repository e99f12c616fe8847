using System.Collections.Concurrent;
using Cheops.Agent.Identity;
using Cheops.Proto.Operations;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>
/// The sites' keys. They are no part of what a seed decides: what they seal is opened again, and nothing looks at it between.
/// </summary>
internal static class Seals
{
    private static readonly ConcurrentDictionary<int, Lazy<CredentialSeal>> Made = new();
    private static readonly ConcurrentDictionary<int, Envelopes> Readers = new();

    /// <summary>The key of a site.</summary>
    public static CredentialSeal Of(int number) => Made.GetOrAdd(number, static _ => new Lazy<CredentialSeal>(Make)).Value;

    /// <summary>An entry as somebody reads it who has the keys of all sites.</summary>
    public static GroupEntry? Open(ReadOnlyMemory<byte> bytes)
    {
        var entry = GroupEntry.Decode(bytes);
        return entry?.Map(
            request => Open(entry.PartOf(request.Id, isResponse: false)) is { } clear ? SealedPart.Complete(request, clear)! : request,
            (id, response) => Open(entry.PartOf(id, isResponse: true)) is { } clear ? SealedPart.Complete(response, clear)! : response);
    }

    private static byte[]? Open(SealedPart? part) => part is null ? null : Made.Keys
        .Select(number => Readers.GetOrAdd(number, static site => new Envelopes(Of(site))).Open(part))
        .FirstOrDefault(static clear => clear is not null);

    private static CredentialSeal Make()
    {
        var directory = Directory.CreateTempSubdirectory("cheops-simulation-");
        try
        {
            // JSON escapes a '+', and on a slow line the length of a heartbeat decides when it arrives.
            var seal = CredentialSeal.Open(Path.Combine(directory.FullName, "key"));
            if (!seal.PublicKey.Contains('+', StringComparison.Ordinal)) return seal;
            seal.Dispose();
            return Make();
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }
}

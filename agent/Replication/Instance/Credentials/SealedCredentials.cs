using System.Buffers;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance.Credentials;

/// <summary>Seals a request's credentials for each site that is to execute it, so that no log holds them in clear.</summary>
/// <remarks>
/// For a site that is down, the key that it announced last is used. The sites without a known key are named within the other seals, where
/// nobody can add one. So only those get the credentials later (<see cref="SealLate"/>). The <see cref="NamingSites"/> never get any.
/// </remarks>
internal sealed class SealedCredentials(
    ReplicationContext context, CredentialSeal seal, SiteSigner signer, SiteKeys keys, NamingSites naming)
{
    /// <summary>How long after its start an agent holds an ordered change for the sealing keys of sites that it has not heard.</summary>
    private const int SealingKeysWaitMaxMs = 5_000;

    // In a query these names also hold credentials, such as the signature of one request, or say as whom the client acts.
    private static readonly string[] Parameters = ["signature", "sig", "auth", "jwt", "sudo"];

    private const string Unsealed = "Cheops-Unsealed: ";

    private readonly ConcurrentDictionary<string, bool> _reported = new();
    private readonly long _startedAt = context.Time.GetTimestamp();

    /// <summary>Whether a header's name says that it holds a credential.</summary>
    public static bool IsCredential(string name) => CredentialNames.Has(name);

    /// <summary>Whether a query parameter's name says that it holds a credential.</summary>
    public static bool IsCredentialParameter(string name)
    {
        var dashed = name.Replace('_', '-');
        return IsCredential(dashed) || Parameters.Any(word =>
            dashed.Equals(word, StringComparison.OrdinalIgnoreCase) || dashed.EndsWith("-" + word, StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>Stores the keys that other sites have announced. It is called once a heartbeat.</summary>
    /// <remarks>A key that was stored without the setting of its site would have credentials sealed for that site after a crash.</remarks>
    public void RememberKeys()
    {
        var heard = context.Mesh.Sites;
        naming.Remember();
        keys.Heard(heard.Where(site => !site.IsSelf).Select(site => (site.Name, site.SealingKey)));
    }

    public bool HasKeyOf(string site) => signer.KeyOf(site) is { Length: > 0 };

    /// <summary>Waits for the keys that a request's credentials need, if the agent has just started and may soon hear them.</summary>
    public async Task AwaitKeysAsync(PlannedRequest request, ImmutableArray<string> sites)
    {
        while (context.Time.GetElapsedTime(_startedAt).TotalMilliseconds < SealingKeysWaitMaxMs && !sites.All(HasKeyOf)
            && request.User is null && CredentialsIn(request.Exchange.Request, request.Exchange.Target).WrittenCount > 0)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(Bounds.FollowPauseMinMs), context.Time, context.Closing);
        }
    }

    /// <summary>A request's credentials for each of the sites. There are none for a user that the agent asserts.</summary>
    /// <remarks>The seals open only with <paramref name="operation"/>, so no other operation can use them.</remarks>
    public ImmutableArray<(string Site, ReadOnlyMemory<byte> Sealed)> For(
        PlannedRequest request, ImmutableArray<string> sites, OperationId operation)
    {
        if (request.User is not null) return [];

        // A named user has no credential. An operation without any seal would pass for an anonymous client's.
        if (request.Exchange.Origin.Link is { StandIn: not null })
            return [(context.Site, CredentialSeal.Seal([], seal.PublicKey, operation))];
        if (CredentialsIn(request.Exchange.Request, request.Exchange.Target) is not { WrittenCount: > 0 } written) return [];
        var unknown = sites.RemoveAll(HasKeyOf);
        sites = sites.RemoveAll(site => naming.Has(site, request.Service));
        var named = unknown.IsEmpty ? "" : $"{Unsealed}{string.Join(',', unknown)}\r\n";
        byte[] clear = [.. Encoding.UTF8.GetBytes(named), .. written.WrittenSpan];
        var result = ImmutableArray.CreateBuilder<(string, ReadOnlyMemory<byte>)>();
        foreach (var site in sites)
        {
            if (signer.KeyOf(site) is { Length: > 0 } key && CredentialSeal.Seal(clear, key, operation) is { } bytes)
                result.Add((site, bytes));
            else if (_reported.TryAdd(site, true))
                context.Events.Publish(new SealingKeyUnknown(site));
        }

        return result.ToImmutable();
    }

    /// <summary>An operation with the credentials for a site whose key was unknown when it was made; null when it lacks none.</summary>
    /// <exception cref="IOException">The key is still unknown.</exception>
    public Operation? SealLate(Operation operation, string site)
    {
        if (operation.Credentials.Any(one => one.Site == site) || naming.Has(site, operation.Replicant.Service)) return null;
        var opened = seal.Open(operation.Credentials.FirstOrDefault(one => one.Site == context.Site).Sealed, operation.Id);
        var named = opened.Span[..(opened.Length - WithoutUnsealed(opened).Length)];
        if (named.IsEmpty || !Encoding.UTF8.GetString(named[Unsealed.Length..]).TrimEnd().Split(',').Contains(site)) return null;

        var bytes = CredentialSeal.Seal(opened.Span, signer.KeyOf(site), operation.Id)
            ?? throw new IOException($"{site} has not announced its key for sealing credentials yet");
        var completed = operation with { Credentials = operation.Credentials.Add((site, bytes)) };
        return (completed with { Body = default }).ExceededLimit() is null ? completed : null;
    }

    /// <summary>The credentials themselves in what a seal holds.</summary>
    public static ReadOnlyMemory<byte> WithoutUnsealed(ReadOnlyMemory<byte> opened) =>
        opened.Length > Unsealed.Length && Ascii.Equals(opened.Span[..Unsealed.Length], Unsealed)
            ? opened[(opened.Span.IndexOf((byte)'\n') + 1)..]
            : opened;

    // Header lines come first. Each query parameter follows after a question mark, with which no header's name begins.
    private static ArrayBufferWriter<byte> CredentialsIn(RequestHead head, ReadOnlySpan<byte> target)
    {
        var clear = new ArrayBufferWriter<byte>();
        foreach (ref readonly var line in head.Fields)
        {
            var isCredential = line.Known == KnownField.Other
                ? IsCredential(Encoding.ASCII.GetString(head.Name(line)))
                : (line.Known.Bit() & KnownFields.Credentials) != 0;
            if (!isCredential) continue;
            clear.Write(head.Name(line));
            clear.Write(": "u8);
            clear.Write(head.Value(line));
            clear.Write("\r\n"u8);
        }

        foreach (var parameter in QueryCredentials.Redact(Encoding.ASCII.GetString(target)).Taken)
            clear.Write(Encoding.ASCII.GetBytes($"?{parameter}\r\n"));
        return clear;
    }
}

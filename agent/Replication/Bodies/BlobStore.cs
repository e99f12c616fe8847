using System.Globalization;
using System.Text;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Progress;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Transport;
using Cheops.Proto.Http;
using Cheops.Store.Contents;

namespace Cheops.Agent.Replication.Bodies;

/// <summary>Every remaining site has responded that it lacks a blob: its holders were removed, or have lost their data.</summary>
/// <param name="detail">The blob and the sites that were asked, for a person.</param>
internal sealed class BlobLostException(string detail) : IOException(detail);

/// <summary>
/// Stores the large bodies of operations as blobs, by the hash of their content. A missing blob is fetched once from a site that has it.
/// Blobs are reference-counted, from before their hash is known until their operations are finished.
/// </summary>
internal sealed class BlobStore(string site, IContentStore store, IMesh mesh, Deadlines deadlines, TimeProvider time) : IAgentService
{
    /// <summary>How long after its receipt a stored body is read without a check of its hash.</summary>
    internal const int BodyTrustedMs = 30_000;

    /// <summary>The service by which agents fetch blobs from each other. No application's service can have this name.</summary>
    public const string LinkService = "cheops.contents";

    private readonly Lock _gate = new();
    private readonly Dictionary<ContentHash, int> _references = [];
    private readonly Dictionary<ContentHash, Task> _fetches = [];
    private readonly Dictionary<ContentHash, long> _hashedAt = [];

    // The blobs of an earlier run, while the logs are replayed, each with whether it was released. A later entry may need it again.
    private readonly Dictionary<ContentHash, bool> _inherited = [];
    private int _completing;

    /// <summary>Tells a person of a blob that has changed on the disk, and was removed.</summary>
    public Action<string>? TellDamage { get; init; }

    /// <inheritdoc/>
    public string Name => LinkService;

    /// <summary>The blobs that are being sent, and the data that are being read for copies and comparisons.</summary>
    public Transfers Transfers { get; } = new();

    /// <inheritdoc cref="IContentStore.KeyNames"/>
    public IReadOnlyCollection<UInt128> KeyNames => store.KeyNames;

    public ContentWriter Create() => store.Create();

    /// <summary>Makes a blob durable, and takes a reference to it.</summary>
    /// <exception cref="ContentException">The disk failed.</exception>
    public async Task<ContentHash> StoreAsync(ContentWriter writer, CancellationToken cancellation)
    {
        // The hash is known only at the end. Until then no blob is removed, because it may be this one.
        lock (_gate) _completing++;
        try
        {
            var hash = await writer.CompleteAsync(cancellation);
            lock (_gate) (_references[hash], _hashedAt[hash]) = (_references.GetValueOrDefault(hash) + 1, time.GetTimestamp());
            return hash;
        }
        finally
        {
            lock (_gate) _completing--;
        }
    }

    /// <summary>Takes a reference to a blob for an open operation. An empty hash is ignored.</summary>
    public void Retain(ReadOnlyMemory<byte> hash)
    {
        if (hash.IsEmpty) return;
        var key = ContentHash.Read(hash.Span);
        lock (_gate) _references[key] = _references.GetValueOrDefault(key) + 1;
    }

    /// <summary>Drops a reference. The last one removes the blob.</summary>
    /// <param name="hash">The blob's 32 bytes of hash. An empty one is ignored.</param>
    /// <param name="isKept">Whether a blob without references stays until it is referenced again, or swept.</param>
    public void Release(ReadOnlyMemory<byte> hash, bool isKept = false)
    {
        if (hash.IsEmpty) return;
        var key = ContentHash.Read(hash.Span);
        lock (_gate)
        {
            var remaining = _references.GetValueOrDefault(key) - 1;
            if (remaining > 0)
            {
                _references[key] = remaining;
                return;
            }

            _references.Remove(key);
            _hashedAt.Remove(key);
            if (_inherited.ContainsKey(key)) _inherited[key] = !isKept;
            else if (!isKept && _completing == 0) store.Remove(key);
        }
    }

    /// <summary>Keeps all blobs that are there now until <see cref="EndReplay"/>.</summary>
    public void BeginReplay()
    {
        lock (_gate)
        {
            foreach (var blob in store.List()) _inherited[blob.Hash] = false;
        }
    }

    /// <summary>Every stored operation has taken its reference, so the blobs that were released meanwhile can go.</summary>
    public void EndReplay()
    {
        lock (_gate)
        {
            foreach (var (hash, isReleased) in _inherited)
            {
                if (isReleased && _completing == 0 && !_references.ContainsKey(hash)) store.Remove(hash);
            }

            _inherited.Clear();
        }
    }

    /// <summary>Removes the blobs without references, such as one whose operation was never proposed.</summary>
    /// <param name="olderThan">A younger blob may belong to a request that is under way.</param>
    public void Sweep(TimeSpan olderThan)
    {
        var cutoff = time.GetUtcNow() - olderThan;
        foreach (var blob in store.List())
        {
            lock (_gate)
            {
                var isUnused = _completing == 0 && !_references.ContainsKey(blob.Hash) && !_inherited.ContainsKey(blob.Hash);
                if (isUnused && blob.At < cutoff) store.Remove(blob.Hash);
            }
        }
    }

    /// <summary>Opens a blob. A missing one is first fetched from one of the sites, among which this site may be.</summary>
    /// <exception cref="BlobLostException">Every site has responded that it lacks the blob.</exception>
    /// <exception cref="IOException">No reachable site has the blob. An unreachable one may have it, and is waited for.</exception>
    public async Task<ContentReader> OpenAsync(
        ContentHash hash, long size, IEnumerable<string> sites, CancellationToken cancellation, bool mayCompress = false)
    {
        if (OpenHere(hash) is { } local) return local;
        Task fetch;
        lock (_gate)
        {
            if (!_fetches.TryGetValue(hash, out fetch!) || fetch.IsCompleted)
                _fetches[hash] = fetch = FetchAsync(hash, size, [.. sites.Where(other => other != site)], mayCompress, cancellation);
        }

        try
        {
            await fetch;
        }
        finally
        {
            lock (_gate)
            {
                if (_fetches.TryGetValue(hash, out var current) && current == fetch) _fetches.Remove(hash);
            }
        }

        return store.Open(hash) ?? throw new IOException($"the body {hash} was fetched, and is missing again");
    }

    // Most blobs are sent right after they were hashed, and then cost no second hash.
    private ContentReader? OpenHere(ContentHash hash)
    {
        if (store.Open(hash) is not { } reader) return null;
        lock (_gate)
        {
            if (_hashedAt.TryGetValue(hash, out var at) && time.GetElapsedTime(at).TotalMilliseconds < BodyTrustedMs) return reader;
        }

        return new CheckedReader(reader, hash, () =>
        {
            TellDamage?.Invoke(
                $"the stored body {hash} was damaged. Unless another site has the body, its change fails at the sites that lack it");
            store.Remove(hash);
        });
    }

    private async Task FetchAsync(ContentHash hash, long size, string[] sites, bool mayCompress, CancellationToken cancellation)
    {
        var reasons = new List<string>();
        var isLost = true;
        foreach (var from in sites)
        {
            try
            {
                await using var writer = store.Resume(hash, size);
                if (writer.Length < size) await DownloadAsync(hash, writer, from, mayCompress, cancellation);
                await writer.CompleteAsync(cancellation);
                return;
            }
            catch (BlobLostException e)
            {
                reasons.Add(e.Message);
            }
            catch (ContentException e) when (e.Error is ContentError.Full or ContentError.Failed)
            {
                // The fault is this site's, so no other source would do better.
                throw new IOException($"{site} cannot store the body {hash}: {e.Message}", e);
            }
            catch (IOException e)
            {
                isLost = false;
                reasons.Add($"{from}: {e.Message}");
            }
        }

        var details = reasons.Count > 0 ? $" ({string.Join("; ", reasons)})" : "";
        if (!isLost) throw new IOException($"no site that is up has the body {hash}{details}");
        throw new BlobLostException(
            $"no remaining site has the request's body {hash}{details}. The site that had it was removed, or has lost its data");
    }

    private async Task DownloadAsync(ContentHash hash, ContentWriter writer, string from, bool mayCompress, CancellationToken cancellation)
    {
        var status = await new AgentClient(mesh, deadlines).DownloadAsync(
            from, LinkService, $"/{hash}", writer.Length, mayCompress, piece => writer.AppendAsync(piece, cancellation));
        if (status == 404) throw new BlobLostException($"{from} does not have it");
        if (status != 206) throw new IOException($"responded {status}");
    }

    /// <summary>Sends a blob to another site's agent, from the offset that it asks for.</summary>
    public async ValueTask ServeAsync(Exchange exchange)
    {
        var name = Encoding.ASCII.GetString(exchange.Target).TrimStart('/');

        // Bodies belong to the operations of groups, and only a site that may write is in one.
        var isAllowed = mesh.GrantTo(exchange.Origin.Link!.FromSite).Most == Access.Write;
        await using var content = isAllowed && ContentHash.TryParse(name, out var hash) ? OpenHere(hash) : null;
        if (content is null)
        {
            await exchange.RespondAsync(ReplicationProblems.NoContent(site, name));
            return;
        }

        var start = Math.Clamp(RangeStartOf(exchange.Request), 0, content.Size);
        var range = string.Create(CultureInfo.InvariantCulture, $"bytes {start}-{content.Size - 1}/{content.Size}");
        var headers = new FieldLines().Add("Content-Range"u8, range);
        using var transfer = Transfers.Begin(name, exchange.Origin.Link.FromSite);
        transfer.BytesDone = start;
        transfer.BytesTotal = content.Size;
        await exchange.RespondAsync(206, headers, new ContentBody(content, start) { Transfer = transfer }, content.Size - start);
    }

    private static long RangeStartOf(RequestHead head)
    {
        if (!head.TryGet("range"u8, out var line)) return 0;
        var value = Encoding.ASCII.GetString(head.Value(line));
        return value.StartsWith("bytes=", StringComparison.Ordinal) && value.EndsWith('-')
            && long.TryParse(value[6..^1], NumberStyles.None, CultureInfo.InvariantCulture, out var start) ? start : 0;
    }
}

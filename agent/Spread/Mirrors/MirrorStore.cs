using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Store;

namespace Cheops.Agent.Spread.Mirrors;

/// <summary>
/// The resources that live at one site and are known at others: those of this site, which it alone changes, and those of others, as they
/// tell (<see cref="MirrorSender"/>). What they were when they were heard last is on the disk alone.
/// </summary>
internal sealed class MirrorStore
{
    /// <summary>Most resources that a site knows though they live at one site alone: its own and those of others.</summary>
    private const int MirrorsMax = 4096;

    /// <summary>How long the mirror of a deleted resource is kept if nobody asks for it.</summary>
    private const int MirrorEndingKeepMs = 3_600_000;

    private readonly string _site;
    private readonly ProfileSet _profiles;
    private readonly SmallFiles _files;
    private readonly IDiskHealth _disk;
    private readonly TimeProvider _time;
    private readonly Action<string> _warn;
    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<string, ImmutableArray<Mirror>> _all = new(StringComparer.Ordinal);
    private int _ownCount;
    private int _othersCount;
    private volatile string[] _servicesOfOthers = [];
    private long _version;
    private bool _hasWarned;

    /// <summary>Reads the mirrors from their files.</summary>
    /// <param name="files">Where they are kept.</param>
    /// <param name="warn">Told of what is not kept.</param>
    /// <exception cref="IOException">They cannot be read.</exception>
    public MirrorStore(string site, ProfileSet profiles, SmallFiles files, IDiskHealth disk, TimeProvider time, Action<string> warn)
    {
        (_site, _profiles, _files, _disk, _time, _warn) = (site, profiles, files, disk, time, warn);
        foreach (var name in files.Names)
        {
            if (Mirror.Read(files.Read(name)) is { } mirror && mirror.Name == name) Replace(mirror, mirror);
        }
    }

    /// <summary>Whether others know any of this site's.</summary>
    public bool HasOwn => Volatile.Read(ref _ownCount) > 0;

    /// <summary>Whether the disk may be why a mirror is not read or kept.</summary>
    public bool HasSickDisk => _disk.State != DiskState.Working;

    /// <summary>Whether any of a service at other sites may be known.</summary>
    public bool HasOthersOf(string service) => Array.IndexOf(_servicesOfOthers, service) >= 0;

    /// <summary>Changes with what others are to know; 0 when there was never anything.</summary>
    public long Version => Interlocked.Read(ref _version);

    /// <summary>All mirrors.</summary>
    public IEnumerable<Mirror> All => _all.Values.SelectMany(static mirrors => mirrors);

    /// <summary>The mirrors of this site's resources.</summary>
    public IEnumerable<Mirror> Own => All.Where(mirror => mirror.Site == _site);

    /// <summary>The mirrors that a path may name, each at another site; the path may be below them.</summary>
    public ImmutableArray<Mirror> At(string service, ReadOnlySpan<byte> path) =>
        AddressOf(service, path) is { } address && _all.TryGetValue(address, out var mirrors) ? mirrors : [];

    /// <summary>This site's mirror that a path names; null for none.</summary>
    public Mirror? OwnAt(string service, ReadOnlySpan<byte> path) => At(service, path).FirstOrDefault(mirror => mirror.Site == _site);

    /// <summary>The mirrors that the list at a path has, in any of its places if it lists all.</summary>
    public ImmutableArray<Mirror> In(string service, ReadOnlySpan<byte> path)
    {
        var profile = _profiles.For(service);
        path = CollectionOf(profile, path);
        var list = Encoding.ASCII.GetString(path);
        var match = profile.Paths.Match(path);
        var (above, kind) = (list[..(list.LastIndexOf('/') + 1)], list[(list.LastIndexOf('/') + 1)..]);
        var (isAcross, items) = (match.Resource?.ListsOf is not null, ResourcePaths.AboveItem(match, []) ?? list);
        return [.. All.Where(mirror => mirror.Service == service && mirror.Kind == kind && (Is(mirror, $"{items}/{mirror.Id}")
            || (isAcross && Is(mirror, above + string.Join('/', mirror.Path.Split('/').Skip(above.AsSpan().Count('/')))))))];

        bool Is(Mirror mirror, string element) => At(service, Encoding.ASCII.GetBytes(element)).Any(one => one.Name == mirror.Name);
    }

    /// <summary>The same text for all paths of one resource, or of one list.</summary>
    public string NameOf(string service, ReadOnlySpan<byte> path)
    {
        var profile = _profiles.For(service);
        path = CollectionOf(profile, path);
        return $"{service}{Encoding.ASCII.GetString(CommonPath.Of(profile.Paths.Match(path)) ?? path)}";
    }

    /// <summary>A mirror of this site as other sites get it. Its state tells whether their users arrive here with a prefix.</summary>
    public Mirror ToTell(Mirror mirror, SitePolicy policy) =>
        policy.Prefixed.Contains(mirror.Service) && _profiles.For(mirror.Service).Identity == IdentityRule.FrontProxy
            ? mirror with { Readers = MirrorReaders.Admitted, Changed = -mirror.Changed }
            : mirror;

    private static ReadOnlySpan<byte> CollectionOf(ServiceProfile profile, ReadOnlySpan<byte> path)
    {
        path = Normal(path).TrimEnd((byte)'/');
        foreach (var below in profile.Lists.Below)
        {
            if (path.EndsWith(Encoding.ASCII.GetBytes(below))) path = path[..^below.Length];
        }

        return path;
    }

    private static ReadOnlySpan<byte> Normal(ReadOnlySpan<byte> path) =>
        PathNormalizer.IsPlain(path) ? path : PathNormalizer.Normalize(path, new byte[PathNormalizer.SizeMax(path.Length)]);

    // The same for all paths of one resource.
    private string? AddressOf(string service, ReadOnlySpan<byte> path)
    {
        path = Normal(path);
        var paths = _profiles.For(service).Paths;
        var match = paths.Match(path);
        if (match.Kind == PathKind.Action) match = paths.Match(path = path[..^match.Action.Length]);
        return match.Kind is PathKind.Item or PathKind.Convention
            ? $"{service}{Encoding.ASCII.GetString((CommonPath.Of(match) ?? path).TrimEnd((byte)'/'))}" : null;
    }

    /// <summary>What was heard of it last, in JSON; empty for nothing.</summary>
    public async Task<ReadOnlyMemory<byte>> TextOfAsync(Mirror mirror) => (await StoredAsync(mirror))?.Text ?? default;

    /// <summary>All that the disk has under its name; null for nothing.</summary>
    public Task<Mirror?> StoredAsync(Mirror mirror) => OnDiskAsync(() => Stored(mirror));

    /// <summary>Notes something of this site, or what it is now. Nothing happens when it is known as that.</summary>
    /// <returns>False when it cannot be kept: then it is not known.</returns>
    public Task<bool> PutOwnAsync(Mirror mirror) => OnDiskAsync(() => PutOwn(mirror));

    /// <summary>Stores a mirror.</summary>
    /// <returns>False when it cannot be kept: then it is not known.</returns>
    public Task<bool> PutAsync(Mirror mirror) => OnDiskAsync(() => Put(mirror));

    /// <summary>Removes the mirror of a resource that is gone. It is unknown at once; the task waits for its file's removal.</summary>
    public Task RemoveAsync(Mirror mirror)
    {
        Replace(mirror, null);
        if (mirror.Site == _site) Interlocked.Increment(ref _version);
        return OnDiskAsync(() => RemoveFile(mirror));
    }

    // No request waits for a stalled disk because of a cached copy. The result is then the default: nothing is read or kept.
    private async Task<T?> OnDiskAsync<T>(Func<T> work)
    {
        if (_disk.State == DiskState.Stalled) return default;
        try
        {
            return await _disk.UnlessItStallsAsync(() => Task.FromResult(work()));
        }
        catch (OperationCanceledException)
        {
            return default;
        }
    }

    private Mirror? Stored(Mirror mirror)
    {
        try
        {
            return Mirror.Read(_files.Read(mirror.Name));
        }
        catch (IOException e)
        {
            _warn($"the cached copy of {mirror.Path} from {mirror.Site} cannot be read: {e.Message}");
            return null;
        }
    }

    private bool PutOwn(Mirror mirror)
    {
        var before = OwnAt(mirror.Service, Encoding.ASCII.GetBytes(mirror.Path));
        var (stored, isMadeAnew) = (before is null ? null : Stored(before), !mirror.Creator.IsEmpty);
        if (!isMadeAnew) mirror = mirror with { Creator = stored?.Creator ?? default };
        if (before is not null && stored is not null && !isMadeAnew && before.IsEnding == mirror.IsEnding
            && before.Readers == mirror.Readers
            && before.Others.SequenceEqual(mirror.Others) && stored.Text.Span.SequenceEqual(mirror.Text.Span))
        {
            Replace(before, before with { HeardUnixMs = mirror.HeardUnixMs });
            return true;
        }

        if (!Put(mirror with { Changed = Math.Max(_time.GetUtcNow().ToUnixTimeMilliseconds(), (before?.Changed ?? 0) + 1) })) return false;
        Interlocked.Increment(ref _version);
        return true;
    }

    private bool Put(Mirror mirror)
    {
        try
        {
            if (Volatile.Read(ref _ownCount) + Volatile.Read(ref _othersCount) >= MirrorsMax
                && !All.Any(one => one.Name == mirror.Name))
                throw new IOException($"the limit of {MirrorsMax} cached resources is reached");
            if (AddressOf(mirror.Service, Encoding.ASCII.GetBytes(mirror.Path)) is null) return false;
            _files.Write(mirror.Name, mirror.Write().Span);
            Replace(mirror, mirror);
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            if (!_hasWarned) _warn($"resources created for several sites cannot be shown at all of those sites: {e.Message}");
            _hasWarned = true;
            return false;
        }
    }

    private bool RemoveFile(Mirror mirror)
    {
        try
        {
            _files.Remove(mirror.Name);
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _warn($"the cached copy of {mirror.Path} cannot be removed: {e.Message}");
            return false;
        }
    }

    /// <summary>Whether one site may know another's resource: it must be allowed to read it, and allow that site to write here.</summary>
    /// <param name="byOwner">What its site allows the one that is to know it.</param>
    /// <param name="toOwner">What that one allows its site.</param>
    public bool IsAllowed(Mirror mirror, Grant byOwner, Grant toOwner) =>
        toOwner.Of(mirror.Service) == Access.Write && byOwner.Of(mirror.Service) switch
        {
            Access.Read => _profiles.For(mirror.Service).WhyNoRead(Encoding.ASCII.GetBytes(mirror.Path)) is null,
            var access => access == Access.Write,
        };

    /// <summary>Removes a site's resources that this one may not know any more. <paramref name="granted"/> is its grant here.</summary>
    public void RemoveForbidden(SiteStatus other, Grant granted)
    {
        if (_servicesOfOthers.Length == 0 || (other.Grant.Levels.IsEmpty && granted.Levels.IsEmpty)) return;
        foreach (var mirror in All.Where(mirror => mirror.Site == other.Name && !IsAllowed(mirror, other.Grant, granted)).ToArray())
            _ = RemoveAsync(mirror);
    }

    /// <summary>Removes the resources that were deleted long ago, and those of sites that have left the mesh.</summary>
    public void RemoveExpired(Func<string, bool> isMember)
    {
        var deletedBefore = _time.GetUtcNow().ToUnixTimeMilliseconds() - MirrorEndingKeepMs;
        var expired = All.Where(mirror => (mirror.IsEnding && mirror.HeardUnixMs < deletedBefore) || !isMember(mirror.Site));
        foreach (var mirror in expired.ToArray()) _ = RemoveAsync(mirror);
    }

    private void Replace(Mirror before, Mirror? now)
    {
        if (AddressOf(before.Service, Encoding.ASCII.GetBytes(before.Path)) is not { } address) return;
        lock (_gate)
        {
            var mirrors = _all.GetValueOrDefault(address, []);
            var others = mirrors.RemoveAll(one => one.Name == before.Name);
            var all = now is null ? others : others.Add(now with { Text = default, Creator = default });
            if (all.IsEmpty) _all.TryRemove(address, out _);
            else _all[address] = all;
            if (before.Site == _site) _ownCount += all.Length - mirrors.Length;
            else _othersCount += all.Length - mirrors.Length;
            if (before.Site == _site && _version == 0) _version = 1;
            if (_othersCount == 0) _servicesOfOthers = [];
            else if (before.Site != _site && !HasOthersOf(before.Service)) _servicesOfOthers = [.. _servicesOfOthers, before.Service];
        }
    }
}

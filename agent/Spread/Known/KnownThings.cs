using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Store;

namespace Cheops.Agent.Spread.Known;

/// <summary>
/// The resources that live at one site and are known at others: those of this site, which it alone changes, and those of others, as they tell
/// (<see cref="KnownSender"/>). What they were when they were heard last is on the disk alone.
/// </summary>
internal sealed class KnownThings
{
    private readonly string _site;
    private readonly ProfileSet _profiles;
    private readonly SmallFiles _files;
    private readonly TimeProvider _time;
    private readonly Action<string> _warn;
    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<string, ImmutableArray<KnownThing>> _all = new(StringComparer.Ordinal);
    private int _ownCount;
    private int _othersCount;
    private volatile string[] _servicesOfOthers = [];
    private long _version;
    private bool _hasWarned;

    /// <summary>Opens them.</summary>
    /// <param name="site">This site.</param>
    /// <param name="profiles">What is known of the services.</param>
    /// <param name="files">Where they are kept.</param>
    /// <param name="time">The clock.</param>
    /// <param name="warn">Told of what is not kept.</param>
    /// <exception cref="IOException">They cannot be read.</exception>
    public KnownThings(string site, ProfileSet profiles, SmallFiles files, TimeProvider time, Action<string> warn)
    {
        (_site, _profiles, _files, _time, _warn) = (site, profiles, files, time, warn);
        foreach (var name in files.Names)
        {
            if (KnownThing.Read(files.Read(name)) is { } thing && thing.Name == name) Replace(thing, thing);
        }
    }

    /// <summary>Whether others know any of this site's.</summary>
    public bool HasOwn => Volatile.Read(ref _ownCount) > 0;

    /// <summary>Whether any of a service at other sites may be known.</summary>
    public bool HasOthersOf(string service) => Array.IndexOf(_servicesOfOthers, service) >= 0;

    /// <summary>Changes with what others are to know; 0 when there was never anything.</summary>
    public long Version => Interlocked.Read(ref _version);

    /// <summary>All.</summary>
    public IEnumerable<KnownThing> All => _all.Values.SelectMany(static things => things);

    /// <summary>Those of this site.</summary>
    public IEnumerable<KnownThing> Own => All.Where(thing => thing.Site == _site);

    /// <summary>Those that a path may name, each at another site; the path may be below them.</summary>
    public ImmutableArray<KnownThing> At(string service, ReadOnlySpan<byte> path) =>
        AddressOf(service, path) is { } address && _all.TryGetValue(address, out var things) ? things : [];

    /// <summary>The one of this site that a path names; null for none.</summary>
    public KnownThing? OwnAt(string service, ReadOnlySpan<byte> path) => At(service, path).FirstOrDefault(thing => thing.Site == _site);

    /// <summary>Those that the list at a path has, in any of its places if it lists all.</summary>
    public ImmutableArray<KnownThing> In(string service, ReadOnlySpan<byte> path)
    {
        var profile = _profiles.For(service);
        path = CollectionOf(profile, path);
        var list = Encoding.ASCII.GetString(path);
        var match = profile.Paths.Match(path);
        var (above, kind) = (list[..(list.LastIndexOf('/') + 1)], list[(list.LastIndexOf('/') + 1)..]);
        var (isAcross, items) = (match.Resource?.ListsOf is not null, ResourcePaths.AboveItem(match, []) ?? list);
        return [.. All.Where(thing => thing.Service == service && thing.Kind == kind && (Is(thing, $"{items}/{thing.Id}")
            || (isAcross && Is(thing, above + string.Join('/', thing.Path.Split('/').Skip(above.AsSpan().Count('/')))))))];

        bool Is(KnownThing thing, string element) => At(service, Encoding.ASCII.GetBytes(element)).Any(one => one.Name == thing.Name);
    }

    /// <summary>The same text for all paths of one resource, or of one list.</summary>
    public string NameOf(string service, ReadOnlySpan<byte> path)
    {
        var profile = _profiles.For(service);
        path = CollectionOf(profile, path);
        return $"{service}{Encoding.ASCII.GetString(CommonPath.Of(profile.Paths.Match(path)) ?? path)}";
    }

    /// <summary>One of this site's as other sites get it. Its state tells whether their users arrive here with a prefix.</summary>
    public KnownThing ToTell(KnownThing thing, SitePolicy policy) =>
        policy.Prefixed.Contains(thing.Service) && _profiles.For(thing.Service).Identity == IdentityRule.FrontProxy
            ? thing with { Readers = KnownReaders.Admitted, Changed = -thing.Changed }
            : thing;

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
        return match.Kind is PathKind.Item or PathKind.Convention ? $"{service}{Encoding.ASCII.GetString((CommonPath.Of(match) ?? path).TrimEnd((byte)'/'))}" : null;
    }

    /// <summary>What was heard of it last, in JSON; empty for nothing.</summary>
    public ReadOnlyMemory<byte> TextOf(KnownThing thing) => Stored(thing)?.Text ?? default;

    /// <summary>All that the disk has under its name; null for nothing.</summary>
    public KnownThing? Stored(KnownThing thing)
    {
        try
        {
            return KnownThing.Read(_files.Read(thing.Name));
        }
        catch (IOException e)
        {
            _warn($"what {thing.Site} has told of {thing.Path} cannot be read: {e.Message}");
            return null;
        }
    }

    /// <summary>Notes something of this site, or what it is now. Nothing happens when it is known as that.</summary>
    /// <returns>False when it cannot be kept: then it is not known.</returns>
    public bool PutOwn(KnownThing thing)
    {
        var before = OwnAt(thing.Service, Encoding.ASCII.GetBytes(thing.Path));
        var (stored, isMadeAnew) = (before is null ? null : Stored(before), !thing.Maker.IsEmpty);
        if (!isMadeAnew) thing = thing with { Maker = stored?.Maker ?? default };
        if (before is not null && stored is not null && !isMadeAnew && before.IsEnding == thing.IsEnding && before.Readers == thing.Readers
            && before.Others.SequenceEqual(thing.Others) && stored.Text.Span.SequenceEqual(thing.Text.Span))
        {
            Replace(before, before with { HeardUnixMs = thing.HeardUnixMs });
            return true;
        }

        if (!Put(thing with { Changed = Math.Max(_time.GetUtcNow().ToUnixTimeMilliseconds(), (before?.Changed ?? 0) + 1) })) return false;
        Interlocked.Increment(ref _version);
        return true;
    }

    /// <summary>Takes one in.</summary>
    /// <returns>False when it cannot be kept: then it is not known.</returns>
    public bool Put(KnownThing thing)
    {
        try
        {
            if (Volatile.Read(ref _ownCount) + Volatile.Read(ref _othersCount) >= Bounds.KnownThingsMax && !All.Any(one => one.Name == thing.Name))
                throw new IOException($"{Bounds.KnownThingsMax} are known already");
            if (AddressOf(thing.Service, Encoding.ASCII.GetBytes(thing.Path)) is null) return false;
            _files.Write(thing.Name, thing.Write().Span);
            Replace(thing, thing);
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            if (!_hasWarned) _warn($"resources that were made for several sites are not known at all of them: {e.Message}");
            _hasWarned = true;
            return false;
        }
    }

    /// <summary>One is not there any more.</summary>
    public void Remove(KnownThing thing)
    {
        Replace(thing, null);
        if (thing.Site == _site) Interlocked.Increment(ref _version);
        try
        {
            _files.Remove(thing.Name);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _warn($"what was known of {thing.Path} cannot be removed: {e.Message}");
        }
    }

    /// <summary>Whether one site may know another's resource: it must be allowed to read it, and allow that site to write here.</summary>
    /// <param name="thing">The resource.</param>
    /// <param name="byOwner">What its site allows the one that is to know it.</param>
    /// <param name="toOwner">What that one allows its site.</param>
    public bool IsAllowed(KnownThing thing, Grant byOwner, Grant toOwner) =>
        toOwner.Of(thing.Service) == Access.Write && byOwner.Of(thing.Service) switch
        {
            Access.Read => _profiles.For(thing.Service).WhyNoRead(Encoding.ASCII.GetBytes(thing.Path)) is null,
            var access => access == Access.Write,
        };

    /// <summary>Removes a site's resources that this one may not know any more. <paramref name="granted"/> is its grant here.</summary>
    public void RemoveForbidden(SiteStatus other, Grant granted)
    {
        if (_servicesOfOthers.Length == 0 || (other.Grant.Levels.IsEmpty && granted.Levels.IsEmpty)) return;
        foreach (var thing in All.Where(thing => thing.Site == other.Name && !IsAllowed(thing, other.Grant, granted)).ToArray())
            Remove(thing);
    }

    /// <summary>Removes the resources that were deleted long ago, and those of sites that have left the mesh.</summary>
    public void RemoveExpired(Func<string, bool> isMember)
    {
        var deletedBefore = _time.GetUtcNow().ToUnixTimeMilliseconds() - Bounds.KnownEndingKeepMs;
        foreach (var thing in All.Where(thing => (thing.IsEnding && thing.HeardUnixMs < deletedBefore) || !isMember(thing.Site)).ToArray())
            Remove(thing);
    }

    private void Replace(KnownThing before, KnownThing? now)
    {
        if (AddressOf(before.Service, Encoding.ASCII.GetBytes(before.Path)) is not { } address) return;
        lock (_gate)
        {
            var things = _all.GetValueOrDefault(address, []);
            var others = things.RemoveAll(one => one.Name == before.Name);
            var all = now is null ? others : others.Add(now with { Text = default, Maker = default });
            if (all.IsEmpty) _all.TryRemove(address, out _);
            else _all[address] = all;
            if (before.Site == _site) _ownCount += all.Length - things.Length;
            else _othersCount += all.Length - things.Length;
            if (before.Site == _site && _version == 0) _version = 1;
            if (_othersCount == 0) _servicesOfOthers = [];
            else if (before.Site != _site && !HasOthersOf(before.Service)) _servicesOfOthers = [.. _servicesOfOthers, before.Service];
        }
    }
}

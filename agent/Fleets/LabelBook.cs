using System.Collections.Immutable;
using Cheops.Agent.Fleets.State;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;
using Cheops.Store;

namespace Cheops.Agent.Fleets;

/// <summary>The labels of all sites, as far as this site has accepted them.</summary>
internal sealed class LabelBook
{
    /// <summary>The parts in which two sites compare their labels.</summary>
    public const int Parts = 64;

    /// <summary>Most names with labels. Those of removed sites stay, for the boxes that replace them.</summary>
    public const int NamesMax = 4 * Bounds.MembersMax;

    private const string FileName = "labels";
    private const int SavePauseMs = 5_000;

    /// <summary>How far ahead of this site's clock a statement's number may be. A thief must not use up the numbers.</summary>
    private const int AheadMaxSeconds = 86_400;

    private readonly IFleetTrust _trust;
    private readonly SmallFiles _files;
    private readonly TimeProvider _time;
    private readonly Lock _gate = new();
    private volatile ImmutableDictionary<string, SiteLabels> _all = ImmutableDictionary<string, SiteLabels>.Empty;
    private long _digest, _savedDigest, _savedAt, _reviewed;

    /// <exception cref="IOException">The file cannot be read. A damaged one counts as empty, and is filled from other sites.</exception>
    public LabelBook(IFleetTrust trust, SmallFiles files, TimeProvider time)
    {
        (_trust, _files, _time) = (trust, files, time);
        var reader = new EntryReader(files.Read(FileName));
        foreach (var labels in Statement.ReadAll(ref reader, StatementKind.Labels).Select(SiteLabels.Read).OfType<SiteLabels>())
            Put(labels);
        _savedDigest = _digest;
    }

    /// <summary>The same at all sites that know the same; 0 for no labels.</summary>
    public long Digest => Volatile.Read(ref _digest);

    /// <summary>Told when another admin's labels replace some of this site's that it had not heard of.</summary>
    public Action<string> RaiseIncident { get; init; } = static _ => { };

    public static int PartOf(Statement statement) => (int)((ulong)statement.Digest % Parts);

    public Labels Of(string site) => _all.GetValueOrDefault(site)?.Labels ?? Labels.None;

    /// <summary>Whether a site has its labels from a stolen or suspended site. They are about to be replaced or dropped.</summary>
    public bool AreVoid(string site) => _all.GetValueOrDefault(site) is { } labels && IsVoid(labels);

    /// <summary>Whether a site may have had other labels than it has.</summary>
    public bool MayHaveChanged(string site) => _all.GetValueOrDefault(site) is { Ancestors: not [] };

    /// <summary>The statements that some keys have signed or given, also those that are suspended.</summary>
    public IEnumerable<SiteLabels> From(Func<string, bool> isKey) =>
        _all.Values.Where(one => one.IsFrom(isKey)).OrderBy(static one => one.Site, StringComparer.Ordinal);

    /// <summary>Replaces the statements of distrusted keys, all or none. Those that are kept become this site's own.</summary>
    /// <param name="isDistrusted">Whether a key is stolen or suspended, or about to be.</param>
    /// <param name="isKept">Whether a statement's labels stay, or come back.</param>
    /// <exception cref="IOException">They cannot be stored.</exception>
    public void Replace(Func<string, bool> isDistrusted, Func<SiteLabels, bool> isKept)
    {
        lock (_gate)
        {
            var (now, replaced) = (_time.GetUtcNow().ToUnixTimeSeconds(), new List<SiteLabels>());
            foreach (var one in _all.Values)
            {
                // An admin of an earlier release signs the labels of a removed site again, with the next number.
                var number = Math.Max(now, one.Number + 2);
                if ((one.IsFrom(isDistrusted) || !one.Suspended.IsEmpty) && isKept(one))
                    replaced.Add(one.Next(one.Labels.IsEmpty ? one.Suspended : one.Labels, false, number, _trust.Key, _trust.Sign));
                else if (one.RestsOn(isDistrusted))
                    replaced.Add(one.Suspend(number, _trust.Key, _trust.Sign));
            }

            if (replaced.Count > 0) Keep(replaced);
        }
    }

    /// <summary>Drops the statements that no longer count, and that no admin has replaced.</summary>
    /// <returns>The sites that have lost labels.</returns>
    public List<string> DropVoid()
    {
        lock (_gate)
        {
            var dropped = _all.Values.Where(IsVoid).ToList();
            _all = _all.RemoveRange(dropped.Select(static one => one.Site));
            Volatile.Write(ref _digest, dropped.Aggregate(_digest, static (sum, one) => unchecked(sum - one.Statement.Digest)));
            return [.. dropped.Where(static one => !one.Labels.IsEmpty).Select(static one => one.Site).Order(StringComparer.Ordinal)];
        }
    }

    /// <summary>Gives sites new labels, all or none.</summary>
    /// <param name="changes">All labels of each site.</param>
    /// <param name="named">Those that a person has named, where the others are carried over; null for all.</param>
    /// <exception cref="FleetException">This site is no admin, or too many names have labels.</exception>
    /// <exception cref="IOException">They cannot be stored.</exception>
    public void Sign(IReadOnlyDictionary<string, Labels> changes, Labels? named = null)
    {
        RequireAdmin();
        lock (_gate)
        {
            if (_all.Count + changes.Keys.Count(site => !_all.ContainsKey(site)) > NamesMax)
                throw new FleetException(422, $"at most {NamesMax} names can have labels: give the new site the name of a removed site");

            var now = _time.GetUtcNow().ToUnixTimeSeconds();
            Keep([.. changes.Select(one => _all.GetValueOrDefault(one.Key) is { } known
                ? known.Next(one.Value, named?.Include(one.Value) == false, Math.Max(now, known.Number + 1), _trust.Key, _trust.Sign)
                : SiteLabels.Make(one.Key, one.Value, now, _trust.Key, _trust.Sign))]);
        }
    }

    /// <exception cref="FleetException">Other sites would not accept this site's labels.</exception>
    public void RequireAdmin()
    {
        if (!_trust.IsAdmin(_trust.Site))
            throw new FleetException(
                403, $"{_trust.Site} cannot set labels, since it is not an admin site (CHEOPS_ADMINS). Run the command at an admin site");
    }

    /// <summary>Takes in what a neighbour tells. False when some of it is refused, which a later look may accept.</summary>
    /// <exception cref="IOException">This site's own labels cannot be stored.</exception>
    public bool Learn(IEnumerable<Statement> statements)
    {
        var (isAllAccepted, latest) = (true, _time.GetUtcNow().ToUnixTimeSeconds() + AheadMaxSeconds);
        foreach (var labels in statements.Select(SiteLabels.Read).OfType<SiteLabels>())
        {
            if (!Replaces(labels)) continue;
            var isAccepted = labels.Number <= latest && !IsVoid(labels)
                && _trust.SignerOf(labels.Statement) is { } signer && _trust.IsAdmin(signer);
            isAllAccepted &= isAccepted;
            lock (_gate)
            {
                if (!isAccepted || !Replaces(labels) || (!_all.ContainsKey(labels.Site) && _all.Count >= NamesMax)) continue;

                TellIfLost(_all.GetValueOrDefault(labels.Site), labels);

                // A site acts on its own labels. After a crash, older ones would have it leave a fleet, or begin in another wave.
                if (labels.Site == _trust.Site) Keep([labels]);
                else Put(labels);
            }
        }

        return isAllAccepted;
    }

    /// <summary>The sum of the digests in each part.</summary>
    public long[] DigestsOfParts()
    {
        var parts = new long[Parts];
        foreach (var labels in _all.Values) parts[PartOf(labels.Statement)] += labels.Statement.Digest;
        return parts;
    }

    /// <summary>The statements of some parts, each of which is a bit.</summary>
    public IEnumerable<Statement> In(long parts) =>
        _all.Values.Where(labels => ((parts >> PartOf(labels.Statement)) & 1) != 0)
            .OrderBy(static labels => labels.Site, StringComparer.Ordinal)
            .Select(static labels => labels.Statement);

    /// <summary>Stores what was learned, and signs again what a newcomer could not check any more.</summary>
    /// <exception cref="IOException">The file cannot be written.</exception>
    public void Tidy()
    {
        lock (_gate)
        {
            if (_reviewed != _trust.Version) Review();
            if (_digest != _savedDigest && _time.GetElapsedTime(_savedAt).TotalMilliseconds >= SavePauseMs) Keep([]);
        }
    }

    /// <summary>Whether <see cref="Tidy"/> has anything to do.</summary>
    public bool IsUntidy => Digest != _savedDigest || (Digest != 0 && _reviewed != _trust.Version);

    private void Review()
    {
        var version = _trust.Version;
        if (_trust.Key.Length == 0)
        {
            (_all, _digest) = (_all.Clear(), 0);
        }
        else if (_trust.IsAdmin(_trust.Site))
        {
            var orphans = _all.Values.Where(one => !IsVoid(one)).GroupBy(static one => one.Statement.Signer)
                .Where(signed => _trust.NameOf(signed.Key) is not { } signer || !_trust.IsAdmin(signer))
                .SelectMany(static signed => signed);
            if (orphans.Select(one => one.SignedAgain(_trust.Key, _trust.Sign)).ToList() is [_, ..] signedAgain) Keep(signedAgain);
        }

        _reviewed = version;
    }

    private bool IsVoid(SiteLabels labels) => _trust.Distrust is { IsEmpty: false } distrust && labels.RestsOn(distrust.Has);

    // A thief chooses its numbers.
    private bool Replaces(SiteLabels labels) =>
        _all.GetValueOrDefault(labels.Site) is not { } known || labels.Supersedes(known) || (IsVoid(known) && !IsVoid(labels));

    // A site has one statement, so of two admins' concurrent changes one is lost. Only its signer can tell.
    private void TellIfLost(SiteLabels? replaced, SiteLabels by)
    {
        if (replaced?.Statement.Signer != _trust.Key || by.Statement.Signer == _trust.Key || IsVoid(replaced) || !by.Overlooks(replaced))
            return;
        RaiseIncident(
            $"{_trust.SignerOf(by.Statement)} has labelled {by.Site} without having heard this site's change. Its labels are "
            + $"'{by.Labels}' instead of '{replaced.Labels}'. Run 'cheops sites label' again, and check which fleets it has got");
    }

    private void Keep(List<SiteLabels> added)
    {
        _savedAt = _time.GetTimestamp();
        var all = _all.SetItems(added.Select(static one => KeyValuePair.Create(one.Site, one)));
        _files.Write(FileName, Statement.WriteAll(new EntryWriter(), [.. all.Values.Select(static one => one.Statement)]).Written.Span);
        added.ForEach(Put);
        _savedDigest = _digest;
    }

    private void Put(SiteLabels labels)
    {
        var digest = _digest + labels.Statement.Digest - (_all.GetValueOrDefault(labels.Site)?.Statement.Digest ?? 0);
        _all = _all.SetItem(labels.Site, labels);
        Volatile.Write(ref _digest, digest);
    }
}

using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Fleets;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Membership.State;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Thefts;

/// <summary>Decides which admissions and labels of a stolen site are kept. It changes nothing.</summary>
internal sealed class TheftPlan
{
    public const string Kept = "kept", Suspended = "suspended", Removed = "removed";

    private readonly HashSet<string> _distrusted;
    private readonly HashSet<long> _keptLabels;
    private readonly Func<SiteEntry, bool> _stays;
    private readonly SiteLabels[] _labels;

    /// <param name="review">What the site has done to the membership.</param>
    /// <param name="book">The labels.</param>
    /// <param name="issuer">This site, which always stays. Unless it is an admin, it can keep no labels.</param>
    /// <param name="patterns">What a person keeps.</param>
    /// <param name="seen">The plan whose list that person has read; null for this one.</param>
    public TheftPlan(TheftReview review, LabelBook book, IFleetTrust issuer, KeepPatterns patterns, TheftPlan? seen)
    {
        Review = review;
        Admitted =
        [
            .. review.Doubted.Where(one => patterns.Includes(one.Site) && review.MayKeep(one)
                && seen?.Review.Doubted.Any(listed => listed.Key == one.Key) != false),
        ];
        (_stays, _distrusted) = (review.Stays(Admitted), review.Distrusted(Admitted));

        var doubted = review.Distrusted([]);
        var signed = book.From(key => Has(doubted, key)).ToLookup(static one => ValueOf(one).IsEmpty);
        _labels = [.. signed[false]];
        Unlabelled = [.. signed[true].Select(static one => one.Site)];
        var listed = (seen ?? this)._labels.Select(static one => one.Statement.Digest).ToHashSet();
        _keptLabels =
        [
            .. _labels.Where(_ => issuer.IsAdmin(issuer.Site))
                .Where(one => one.Site == issuer.Site || !one.IsFrom(IsDistrusted)
                    || (patterns.Includes(one.Site) && listed.Contains(one.Statement.Digest)))
                .Select(static one => one.Statement.Digest),
        ];
    }

    public TheftReview Review { get; }

    /// <summary>The doubted members that this site signs for.</summary>
    public SiteEntry[] Admitted { get; }

    /// <summary>The sites whose last labels the thief has removed.</summary>
    public string[] Unlabelled { get; }

    /// <summary>The doubted members that lose their links.</summary>
    public IEnumerable<SiteEntry> Unlinked => Review.Doubted.Where(one => !_stays(one));

    /// <summary>The labels that are suspended.</summary>
    public IEnumerable<Labels> SuspendedLabels => _labels.Where(one => !IsKept(one)).Select(ValueOf);

    public SignedItemInfo[] Admissions =>
    [
        .. Review.Doubted.OrderBy(static one => one.Site, StringComparer.Ordinal).Select(one => new SignedItemInfo
        {
            Site = one.Site,
            Detail = $"key {one.Key[..8]}, invited by {Translation.Text.Shown.Of(TheftReview.InviterOf(one))}",
            Result = _stays(one) ? Kept : Review.MayKeep(one) ? Suspended : Removed,
        }),
    ];

    public SignedItemInfo[] Labels => Array.ConvertAll(
        _labels, one => new SignedItemInfo { Site = one.Site, Detail = ValueOf(one).ToString(), Result = IsKept(one) ? Kept : Suspended });

    /// <summary>Whether a key's signatures will count for nothing.</summary>
    public bool IsDistrusted(string key) => Has(_distrusted, key);

    public bool IsKept(SiteLabels labels) => _keptLabels.Contains(labels.Statement.Digest);

    private static bool Has(HashSet<string> marks, string key) => Deed.IsKey(key) && marks.Contains(Invitation.MarkOf(key));

    private static Labels ValueOf(SiteLabels one) => one.Labels.IsEmpty ? one.Suspended : one.Labels;
}

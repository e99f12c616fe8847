using Cheops.Agent.Membership.State;
using Cheops.Proto;

namespace Cheops.Tests.Unit.Membership;

/// <summary>
/// Thousands of members in simulated time, from a seed: what they tell each other, and when, is decided as in the agent. A message takes a
/// step of <see cref="StepMs"/>. Links follow what all sites together know, every few seconds, between sites that know each other.
/// </summary>
internal sealed class MemberWorld
{
    public const int StepMs = 250;
    private const int LinkMs = 5_000;

    private readonly Random _chance;
    private readonly List<Action> _arriving = [];
    private (long, int, int) _linked;
    private long _linkedAt = -LinkMs;
    private int _ids;

    /// <summary>A member.</summary>
    public sealed class Site(SiteEntry own, Catalog known, Random chance)
    {
        public SiteEntry Own { get; set; } = own;
        public Catalog Known { get; set; } = known;
        public Spreading Spreading { get; } = new(chance.Next);
        public HashSet<string> Telling { get; } = [];
        public Dictionary<string, Site> Links { get; set; } = [];
        public bool IsCut { get; set; }
        public int Sent { get; set; }

        // It looks when it has learned something, else every second.
        public Catalog? Seen { get; set; }
        public long SeenAt { get; set; }
    }

    /// <summary>A world in which some sites know each other already.</summary>
    public MemberWorld(int seed, int count)
    {
        _chance = new Random(seed);
        var first = Enumerable.Range(0, count).Select(_ => NewEntry()).ToArray();
        var known = first.Aggregate(Catalog.Empty, static (all, one) => all.With(one));
        Sites.AddRange(first.Select(one => new Site(one, known, _chance)));
    }

    /// <summary>The members that have not left.</summary>
    public List<Site> Sites { get; } = [];

    /// <summary>Those that are not cut off.</summary>
    public IEnumerable<Site> Up => Sites.Where(site => !site.IsCut);

    /// <summary>The time, in milliseconds.</summary>
    public long Now { get; private set; }

    // One in four is behind NAT, but for the first ones.
    private SiteEntry NewEntry() =>
        ++_ids > 4 && _chance.Next(4) == 0 ? Known.Cheap(_ids) : Known.Cheap(_ids, 1, _ids, $"10.{_ids / 250}.0.{_ids % 250}:7422");

    public Site AnyUp() => Up.ElementAt(_chance.Next(Up.Count()));

    /// <summary>Somebody lets a newcomer in.</summary>
    public void Join()
    {
        var (inviter, entry) = (AnyUp(), NewEntry());
        var told = inviter.Known.Part(static _ => true, Bounds.ToldSizeMax, out _).With(inviter.Own).With(entry);
        inviter.Known = inviter.Known.With(entry);
        var site = new Site(entry, told, _chance);
        Sites.Add(site);
        (site.Links[inviter.Own.Site], inviter.Links[entry.Site]) = (inviter, site);
    }

    /// <summary>A site has another address.</summary>
    public void Move(Site site)
    {
        var facts = site.Own.Facts;
        site.Own = Known.Cheap(
            int.Parse(facts.Site[4..], null), facts.Number + 1, facts.Joined, $"10.0.{_chance.Next(250)}.{_chance.Next(250)}:7422");
        site.Known = site.Known.With(site.Own);
    }

    /// <summary>A site is removed at another one.</summary>
    public void Remove(Site site)
    {
        Sites.Remove(site);
        var by = AnyUp();
        by.Known = by.Known.Without(new RemovedKey(site.Own.Key, site.Own.Site, by.Own.Site, Now));
    }

    /// <summary>Lets time pass.</summary>
    public void Run(int milliseconds)
    {
        for (var until = Now + milliseconds; Now < until; Now += StepMs)
        {
            if (Now - _linkedAt >= LinkMs) Link();
            var arriving = _arriving.ToArray();
            _arriving.Clear();
            foreach (var arrives in arriving) arrives();
            foreach (var site in Up.Where(
                site => site.Spreading.Waits || !ReferenceEquals(site.Seen, site.Known) || Now - site.SeenAt >= Bounds.MemberTickMs))
                Tell(site);
        }
    }

    private void Link()
    {
        _linkedAt = Now;
        var all = AllKnown();
        var now = (all.Members.Sum(one => one.IsReached ? one.Joined : -one.Joined), Up.Count(), Up.Sum(one => one.Known.Members.Count));
        if (now == _linked) return;
        _linked = now;
        var near = new Neighbourhood(all);
        foreach (var site in Sites) site.Links.Clear();
        for (var at = 0; at < Sites.Count; at++)
        {
            for (var before = 0; before < at; before++)
            {
                var (one, other) = (Sites[at], Sites[before]);
                if (one.IsCut || other.IsCut || !near.AreLinked(one.Own, other.Own)
                    || (one.Known.Of(other.Own.Key) is null && other.Known.Of(one.Own.Key) is null))
                    continue;
                (one.Links[other.Own.Site], other.Links[one.Own.Site]) = (other, one);
            }
        }
    }

    private void Tell(Site site)
    {
        (site.Seen, site.SeenAt) = (site.Known, Now);
        var near = site.Links.Keys.Where(other => !site.Telling.Contains(other)).ToArray();
        foreach (var one in site.Spreading.Next(site.Known, near, site.Links.Keys, Now))
        {
            site.Telling.Add(one.Site);
            Ask(site, site.Links[one.Site], new Telling { Digest = site.Known.Digest, News = one.News, Compares = one.Compares });
        }
    }

    private void Ask(Site site, Site other, Telling question)
    {
        site.Sent++;
        _arriving.Add(() =>
        {
            if (site.IsCut || other.IsCut)
            {
                site.Telling.Remove(other.Own.Site);
                site.Spreading.Forget(other.Own.Site);
                return;
            }

            other.Known = other.Known.Merge(question.News);
            var answer = question.Answer(
                other.Known, question.Digest != other.Known.Digest && question.Compares && other.Spreading.TakesPart(site.Own.Site, Now));
            other.Sent++;
            _arriving.Add(() =>
            {
                site.Known = site.Known.Merge(answer.News);
                if (question.Next(answer, site.Known) is { } next)
                {
                    Ask(site, other, next);
                    return;
                }

                // As in the agent: who compares with another one is asked again.
                site.Telling.Remove(other.Own.Site);
                if (question.Compares && answer.OfParts.Length == 0 && answer.News.IsEmpty && answer.Digest != site.Known.Digest)
                    site.Spreading.Forget(other.Own.Site);
            });
        });
    }

    /// <summary>How many of the sites that are up do not know all that is known.</summary>
    public int Unaware()
    {
        var all = AllKnown();
        return Up.Count(site => site.Known.Digest != all.Digest);
    }

    private Catalog AllKnown() =>
        Up.Aggregate(Catalog.Empty, static (all, one) => all.Digest == one.Known.Digest ? all : all.Merge(one.Known));

    /// <summary>Lets time pass until all that are up know the same.</summary>
    /// <returns>How long that took, in milliseconds.</returns>
    public long RunUntilAllKnow(int milliseconds)
    {
        var start = Now;
        while (Unaware() is > 0 and var left)
        {
            Assert.True(Now - start < milliseconds, $"after {Now - start} ms {left} of {Up.Count()} sites do not know all");
            Run(StepMs);
        }

        return Now - start;
    }
}

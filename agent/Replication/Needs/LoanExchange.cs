using System.Collections.Concurrent;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Workflows;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Needs;

/// <summary>
/// Tells each lending site what this site has made with its resources, so that it can warn of their deletion also while this site is
/// away. Two sites exchange all that they have borrowed from each other, after each change and after a start of either.
/// </summary>
internal sealed class LoanExchange : AgentServer
{
    /// <summary>Most borrowers that a lending site is told of; the newest count.</summary>
    private const int LoansToldMax = 2_048;

    /// <summary>Bytes of what a lending site is told.</summary>
    private const int LoansToldSizeMax = 1024 * 1024;

    private static readonly AgentCall<string, string> Exchange = new(new("cheops.loans", LoansToldSizeMax), "/")
    {
        ServesAnyPath = true,
        Request = Codec.Utf8,
        Response = Codec.Utf8,

        // A site learns only of its own resources, and its loans count only for the services that it may read.
        Right = CallRights.AnySite,
        Limits = new(LoansToldSizeMax, Bounds.ResponseTimeMaxMs),
        Feature = PeerFeature.Loans,
        Compresses = true,
    };

    private readonly ReplicationContext _context;
    private readonly LoanBook _loans, _lent;
    private readonly WorkQueue<string> _queue;

    // By site: what it is to know, and what it was told last, with the session of its agent.
    private readonly ConcurrentDictionary<string, string> _due = new(), _sent = new(), _sessions = new();
    private Borrower[]? _seenLoans, _seenLent;

    public LoanExchange(ReplicationContext context, LoanBook loans, LoanBook lent)
        : base(Exchange.Endpoint, context.Mesh)
    {
        _context = context;
        _loans = loans;
        _lent = lent;
        _queue = context.NewQueue<string>(ExchangeAsync, new Backoff(Bounds.HeartbeatMs, Bounds.NeedPauseMaxMs), isConcurrent: true);
    }

    public void Tick()
    {
        var (loans, lent) = (_loans.All(), _lent.All());
        if (loans != _seenLoans || lent != _seenLent)
        {
            (_seenLoans, _seenLent) = (loans, lent);
            var sites = new HashSet<string>(_due.Keys);
            foreach (var one in (Borrower[])[.. loans, .. lent]) sites.Add(one.Loan.Site);
            foreach (var site in sites) _due[site] = BorrowedFrom(site);
        }

        var behind = new List<string>();
        foreach (var (name, text) in _due)
        {
            // A link that is made on demand shows neither the features nor the session of the site's agent while it is idle.
            if (_context.Mesh.Sites.Named(name) is { State: SiteState.Up } site && (site.IsIdle || site.Has(PeerFeature.Loans))
                && (_sent.GetValueOrDefault(name) != text || (!site.IsIdle && _sessions.GetValueOrDefault(name) != SessionOf(name))))
            {
                behind.Add(name);
            }
        }

        _queue.Sync(behind);
        _queue.Tick();
    }

    /// <inheritdoc/>
    protected override CallRoute[] Routes() => [Exchange.HandledBy(HandleExchange)];

    private CallReply<string> HandleExchange(string site, string loans)
    {
        Take(site, loans);
        return BorrowedFrom(site);
    }

    // A refusal would be the same next time, so only a lost call is repeated.
    private async Task<WorkResult> ExchangeAsync(string site)
    {
        var text = _due[site];
        var session = SessionOf(site);
        if ((await _context.Agents.SendAsync(site, Exchange.With(text))).ThrowIfLost().Value is { } loans) Take(site, loans);
        _sent[site] = text;
        _sessions[site] = session;
        return WorkResult.Done;
    }

    private string SessionOf(string site) => $"{_context.Mesh.Sites.Named(site)?.Session}";

    private string BorrowedFrom(string site)
    {
        var borrowers = Array.FindAll(_loans.All(), one => one.Loan.Site == site);
        return LoanBook.Write(borrowers.AsSpan(Math.Max(0, borrowers.Length - LoansToldMax)));
    }

    private void Take(string site, string text)
    {
        var grant = _context.Mesh.GrantTo(site);
        var received = LoanBook.Read(text, LoansToldMax);
        _lent.Replace(site, Array.FindAll(received.All(), one => grant.Of(one.Loan.Service) >= Access.Read && IsSegment(one.Id)
            && _context.Profiles.For(one.Service).Resources.GetValueOrDefault(one.Resource) is { } kind
            && Lending.MayBorrow(kind, one.Loan)));

        // The id goes into the path of a read.
        static bool IsSegment(string id) => id.Length <= Bounds.NeededIdLengthMax && Uri.UnescapeDataString(id) is var plain
            && plain is not ("" or "." or "..") && !plain.Contains('/') && id.All(static c => c is > ' ' and <= '~' and not ('?' or '#'));
    }
}

using System.Collections.Concurrent;
using System.Text;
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
internal sealed class LoanExchange : AgentService
{
    /// <summary>Most borrowers that a lending site is told of; the newest count.</summary>
    private const int LoansToldMax = 2_048;

    /// <summary>Bytes of what a lending site is told.</summary>
    private const int LoansToldSizeMax = 1024 * 1024;

    public const string LinkService = "cheops.loans";

    private readonly ReplicationContext _context;
    private readonly LoanBook _loans, _lent;
    private readonly AgentClient _client;
    private readonly WorkQueue<string> _queue;

    // By site: what it is to know, and what it was told last, with the session of its agent.
    private readonly ConcurrentDictionary<string, string> _due = new(), _told = new(), _sessions = new();
    private Borrower[]? _seenLoans, _seenLent;

    public LoanExchange(ReplicationContext context, LoanBook loans, LoanBook lent)
        : base(LinkService, LoansToldSizeMax)
    {
        (_context, _loans, _lent) = (context, loans, lent);
        _client = new(LinkService, new(LoansToldSizeMax, Bounds.ResponseTimeMaxMs), context.Mesh, context.Deadlines)
        {
            Compresses = true,
        };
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
                && (_told.GetValueOrDefault(name) != text || (!site.IsIdle && _sessions.GetValueOrDefault(name) != SessionOf(name))))
            {
                behind.Add(name);
            }
        }

        _queue.Sync(behind);
        _queue.Tick();
    }

    /// <inheritdoc/>
    protected override Task<AgentResponse> HandleAsync(AgentRequest request)
    {
        if (request.Body is { } body) Take(request.Site, body);
        return Task.FromResult(request.Body is null ? new(400) : AgentResponse.Text(200, BorrowedFrom(request.Site)));
    }

    // A refusal would be the same next time, so only a lost call is repeated.
    private async Task<WorkResult> ExchangeAsync(string site)
    {
        var (text, session) = (_due[site], SessionOf(site));
        var response = await _client.PostAsync(site, "/", Encoding.UTF8.GetBytes(text));
        if (response.Status == 200) Take(site, response.Body);
        (_told[site], _sessions[site]) = (text, session);
        return WorkResult.Done;
    }

    private string SessionOf(string site) => $"{_context.Mesh.Sites.Named(site)?.Session}";

    private string BorrowedFrom(string site)
    {
        var borrowers = Array.FindAll(_loans.All(), one => one.Loan.Site == site);
        return LoanBook.Write(borrowers.AsSpan(Math.Max(0, borrowers.Length - LoansToldMax)));
    }

    private void Take(string site, ReadOnlyMemory<byte> text)
    {
        var (grant, told) = (_context.Mesh.GrantTo(site), LoanBook.Read(Encoding.UTF8.GetString(text.Span), LoansToldMax));
        _lent.Replace(site, Array.FindAll(told.All(), one => grant.Of(one.Loan.Service) >= Access.Read && IsSegment(one.Id)
            && _context.Profiles.For(one.Service).Resources.GetValueOrDefault(one.Resource) is { } kind
            && Lending.MayBorrow(kind, one.Loan)));

        // The id goes into the path of a read.
        static bool IsSegment(string id) => id.Length <= Bounds.NeededIdLengthMax && Uri.UnescapeDataString(id) is var plain
            && plain is not ("" or "." or "..") && !plain.Contains('/') && id.All(static c => c is > ' ' and <= '~' and not ('?' or '#'));
    }
}

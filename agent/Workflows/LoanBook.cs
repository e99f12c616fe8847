using System.Collections.Immutable;
using System.Text;

namespace Cheops.Agent.Workflows;

/// <summary>Something that another site's service gave while a thing was made here, such as the image of a server.</summary>
/// <param name="Service">The service.</param>
/// <param name="Resource">Its kind.</param>
/// <param name="Id">Its id, as it stands in paths.</param>
/// <param name="Site">The site.</param>
public readonly record struct Loan(string Service, string Resource, string Id, string Site);

/// <summary>One loan, with the resource that was made with it.</summary>
public sealed class Borrower(string service, string resource, string id, Loan loan)
{
    /// <summary>The resource's service.</summary>
    public string Service => service;

    /// <summary>Its kind.</summary>
    public string Resource => resource;

    /// <summary>Its id at its own site, as it stands in paths.</summary>
    public string Id => id;

    /// <summary>What it was made with.</summary>
    public Loan Loan => loan;
}

/// <summary>
/// Which things here were made with something of another site, and where that is: it says where, and nothing of who may have it. Bounded:
/// the oldest are forgotten first. Safe from any thread.
/// </summary>
/// <remarks>A second book has what other sites have borrowed from this one. In it a loan's site is the borrower's.</remarks>
/// <param name="capacity">Most things that are remembered.</param>
public sealed class LoanBook(int capacity = LoanBook.LoanCountMax)
{
    /// <summary>
    /// Most things of this site that are known to have been made with something of another one; the oldest are forgotten first.
    /// </summary>
    internal const int LoanCountMax = 10_000;

    private const string Version = "1";
    private const int Fields = 4;

    private readonly Lock _lock = new();
    private readonly Dictionary<(string Service, string Resource, string Id), ImmutableArray<Loan>> _loans = [];
    private readonly Queue<(string Service, string Resource, string Id)> _order = new();
    private volatile bool _any;

    // Made when they are asked for, and dropped at each change.
    private Borrower[]? _all;
    private Dictionary<string, List<Borrower>>? _byLoan;

    /// <summary>Told after each change.</summary>
    public Action? Changed { get; set; }

    /// <summary>Whether there are any.</summary>
    public bool Any => _any;

    /// <summary>What a thing was made with; empty for nothing of other sites.</summary>
    public ImmutableArray<Loan> Of(string service, string resource, string id)
    {
        lock (_lock) return _loans.GetValueOrDefault((service, resource, id), []);
    }

    /// <summary>Every loan, the oldest borrower first. The array stays the same one until the book changes.</summary>
    public Borrower[] All()
    {
        lock (_lock)
        {
            if (_all is not null) return _all;
            var all = new List<Borrower>();
            foreach (var made in _order.Distinct())
            {
                foreach (var loan in _loans.GetValueOrDefault(made, [])) all.Add(new(made.Service, made.Resource, made.Id, loan));
            }

            return _all = [.. all];
        }
    }

    /// <summary>What was made with one resource, the oldest first.</summary>
    public IReadOnlyList<Borrower> With(string service, string resource, string id)
    {
        lock (_lock)
        {
            if (_byLoan is null)
            {
                _byLoan = [];
                foreach (var one in All())
                {
                    var key = KeyOf(one.Loan.Service, one.Loan.Resource, one.Loan.Id);
                    if (!_byLoan.TryGetValue(key, out var borrowers)) _byLoan[key] = borrowers = [];
                    borrowers.Add(one);
                }
            }

            return _byLoan.TryGetValue(KeyOf(service, resource, id), out var found) ? found : Array.Empty<Borrower>();
        }

        static string KeyOf(string service, string resource, string id) => $"{service}\t{resource}\t{id}";
    }

    /// <summary>Notes what a thing was made with.</summary>
    public void Add(string service, string resource, string id, ImmutableArray<Loan> loans)
    {
        lock (_lock)
        {
            if (Of(service, resource, id).AsSpan().SequenceEqual(loans.AsSpan())) return;
            Put((service, resource, id), loans);
        }

        Changed?.Invoke();
    }

    /// <summary>Takes what a site says that it has borrowed, in place of what it has said before.</summary>
    public void Replace(string site, Borrower[] borrowers)
    {
        lock (_lock)
        {
            var before = Array.FindAll(All(), one => one.Loan.Site == site);
            if (before.Length + borrowers.Length == 0) return;
            foreach (var one in before) Put(MadeOf(one), Of(one.Service, one.Resource, one.Id).Remove(one.Loan));
            foreach (var one in borrowers) Put(MadeOf(one), Of(one.Service, one.Resource, one.Id).Add(one.Loan with { Site = site }));
            foreach (var one in before)
            {
                if (Of(one.Service, one.Resource, one.Id).IsEmpty) _loans.Remove(MadeOf(one));
            }

            _any = _loans.Count > 0;
        }

        Changed?.Invoke();

        static (string, string, string) MadeOf(Borrower one) => (one.Service, one.Resource, one.Id);
    }

    /// <summary>The thing is gone.</summary>
    public void Remove(string service, string resource, string id)
    {
        lock (_lock)
        {
            if (!_loans.Remove((service, resource, id))) return;
            (_any, _all, _byLoan) = (_loans.Count > 0, null, null);
        }

        Changed?.Invoke();
    }

    private void Put((string Service, string Resource, string Id) made, ImmutableArray<Loan> loans)
    {
        if (!_loans.ContainsKey(made)) _order.Enqueue(made);
        _loans[made] = loans;

        // The queue also names things that are gone; those make room without anything being forgotten.
        while (_order.Count > capacity) _loans.Remove(_order.Dequeue());
        (_any, _all, _byLoan) = (_loans.Count > 0, null, null);
    }

    /// <summary>
    /// All of it as text: a line for each thing, its service, kind and id, then the same with the site for each loan; between tabs.
    /// </summary>
    public string Write() => Write(All());

    /// <summary>The same for some of <see cref="All"/>, in their order.</summary>
    public static string Write(ReadOnlySpan<Borrower> borrowers)
    {
        var text = new StringBuilder(Version);
        Borrower? last = null;
        foreach (var one in borrowers)
        {
            if (last?.Id != one.Id || last.Resource != one.Resource || last.Service != one.Service)
                text.Append($"\n{one.Service}\t{one.Resource}\t{one.Id}");
            text.Append($"\t{one.Loan.Service}\t{one.Loan.Resource}\t{one.Loan.Id}\t{one.Loan.Site}");
            last = one;
        }

        return text.Append('\n').ToString();
    }

    /// <summary>Reads what <see cref="Write()"/> gave; what a newer agent wrote in another way is left out.</summary>
    public static LoanBook Read(string text, int capacity = LoanCountMax)
    {
        var book = new LoanBook(capacity);
        var lines = text.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        if (lines is not [Version, ..]) return book;
        foreach (var line in lines.Skip(1))
        {
            var words = line.Split('\t');
            if (words.Length < 3 + Fields || (words.Length - 3) % Fields != 0) continue;
            book.Put((words[0], words[1], words[2]),
                [.. words.Skip(3).Chunk(Fields).Select(loan => new Loan(loan[0], loan[1], loan[2], loan[3]))]);
        }

        return book;
    }
}

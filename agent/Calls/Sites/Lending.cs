using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Workflows;
using Cheops.Proto.Http;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Calls.Sites;

/// <summary>
/// Sees at the calls that are made which things come to be here with something of another site: 1. a service that answers a scoped
/// request reads it there; 2. the thing is made, or changed; 3. when it is changed later, the service will ask for the same again, and
/// so may the user's client.
/// </summary>
/// <param name="book">Remembers.</param>
/// <remarks>
/// A resource that is no replica is known as a borrower only if its create's response has a <c>Location</c>. A loan lasts until the
/// borrower is deleted through an agent, so a server that was rebuilt from another image still counts.
/// </remarks>
internal sealed class Lending(LoanBook book)
{
    /// <summary>Most things of other sites that are remembered with one of this site.</summary>
    private const int LoansOfOneMax = 16;

    /// <summary>1. Another site has answered.</summary>
    public static void AnsweredThere(in PlannedRequest request, string there, int status)
    {
        // What the client itself asks for, nothing is made of.
        if (status != 200 || request.Workflow is not { } workflow || workflow.Service == request.Profile.Name) return;
        if (request.Exchange.Request.Method != HttpMethod.Get) return;
        if (request.Question is { } question && !question.Target.Span.SequenceEqual(request.Exchange.Target)) return;
        if (NamedBy(request.Exchange.Path, request.Profile) is { } named)
            Borrow(workflow, [new Loan(request.Service, named.Resource.Name, named.Id, there)]);
    }

    /// <summary>Adds loans to those of a workflow. Of two sites that gave one resource, the later counts.</summary>
    public static void Borrow(Workflow workflow, ImmutableArray<Loan> loans)
    {
        foreach (var loan in loans) ImmutableInterlocked.Update(ref workflow.Loans, With, loan);

        static ImmutableArray<Loan> With(ImmutableArray<Loan> before, Loan one)
        {
            for (var at = 0; at < before.Length; at++)
            {
                if (before[at] with { Site = one.Site } == one) return before.SetItem(at, one);
            }

            return (before.Length < LoansOfOneMax ? before : before.RemoveAt(0)).Add(one);
        }
    }

    /// <summary>2. The instance here has answered a client.</summary>
    public void AnsweredHere(in PlannedRequest request, ResponseHead answer)
    {
        if (request is not { Workflow: { Loans.IsEmpty: false } workflow, Question: null } || !IsChange(request.Exchange)) return;
        var location = answer.TryGet(KnownField.Location, out var line) ? answer.Value(line) : default;
        if (answer.Status is >= 200 and < 300)
            Changed(workflow, request.Service, request.Profile, request.Exchange.Request.MethodBytes, request.Exchange.Path, location);
    }

    /// <summary>2. The instance here has accepted a change.</summary>
    /// <param name="workflow">The change's workflow.</param>
    /// <param name="method">The request's method.</param>
    /// <param name="path">The request's path.</param>
    /// <param name="location">The response's <c>Location</c>; empty for none.</param>
    public void Changed(
        Workflow workflow, string service, ServiceProfile profile, ReadOnlySpan<byte> method, ReadOnlySpan<byte> path,
        ReadOnlySpan<byte> location)
    {
        if (!method.SequenceEqual("DELETE"u8))
        {
            // What a service changes on the way, such as a volume that it attaches, has borrowed nothing by that.
            var made = method.SequenceEqual("POST"u8) ? MadeBy(location, profile) : null;
            if (made is null && workflow.Service == profile.Name) made = NamedBy(path, profile);
            if (made is var (kind, id)) Made(workflow, service, kind, id);
        }
        else if (profile.Paths.Match(path) is { Kind: PathKind.Item } gone)
        {
            book.Remove(service, gone.Resource!.Name, Encoding.ASCII.GetString(gone.Id));
        }
    }

    /// <summary>2. A workflow has made or changed a resource, which keeps those of its loans that its kind can refer to.</summary>
    public void Made(Workflow workflow, string service, ResourceProfile kind, string id)
    {
        ImmutableArray<Loan> used = [.. workflow.Loans.Where(loan => MayBorrow(kind, loan))];
        if (!used.IsEmpty) book.Add(service, kind.Name, id, used);
    }

    public static bool MayBorrow(ResourceProfile kind, Loan loan) =>
        kind.References.Any(reference => reference.Service == loan.Service && reference.Resource == loan.Resource);

    /// <summary>3. What the thing was made with that a request changes; empty for nothing of other sites.</summary>
    public ImmutableArray<Loan> OfChanged(Exchange exchange, string service, ServiceProfile profile) =>
        book.Any && IsChange(exchange) ? Of(exchange.Path, service, profile) : [];

    /// <summary>3. The same for a path with this site's ids.</summary>
    public ImmutableArray<Loan> Of(ReadOnlySpan<byte> path, string service, ServiceProfile profile) =>
        book.Any && NamedBy(path, profile) is { } named ? book.Of(service, named.Resource.Name, named.Id) : [];

    /// <summary>The site that gave what a request reads; null for none.</summary>
    /// <remarks>
    /// A service gets it only for the thing that it works on. Otherwise it would make something new of it, and nobody would know.
    /// </remarks>
    public string? LenderOf(in PlannedRequest request)
    {
        var (exchange, loans) = (request.Exchange, request.Workflow?.Loans ?? []);
        if (!request.MayBeElsewhere || (loans.IsEmpty && !book.Any)) return null;
        if (exchange.Request.Method is not (HttpMethod.Get or HttpMethod.Head)) return null;
        if (NamedBy(exchange.Path, request.Profile) is not { } named) return null;
        foreach (var loan in loans)
        {
            if (loan.Service == request.Service && loan.Resource == named.Resource.Name && loan.Id == named.Id) return loan.Site;
        }

        var isOfService = (request.Workflow is { } workflow && workflow.Service != request.Profile.Name)
            || new HeadFields(exchange.Request).HasAny(request.Profile.Correlation.Match);
        return !isOfService && book.With(request.Service, named.Resource.Name, named.Id) is [.., var last] ? last.Loan.Site : null;
    }

    private static bool IsChange(Exchange exchange) =>
        exchange.Request.Method is not (HttpMethod.Get or HttpMethod.Head or HttpMethod.Options);

    private static (ResourceProfile Resource, string Id)? NamedBy(ReadOnlySpan<byte> path, ServiceProfile profile) =>
        profile.Paths.Match(path) is { Kind: PathKind.Item or PathKind.Action } match
            ? (match.Resource!, Encoding.ASCII.GetString(match.Id))
            : null;

    // The answer names it by a URL, which may have the scope of the request in its path.
    private static (ResourceProfile Resource, string Id)? MadeBy(ReadOnlySpan<byte> location, ServiceProfile profile)
    {
        if (location.IndexOf("://"u8) is > 0 and var scheme)
            location = location[(scheme + 3)..].IndexOf((byte)'/') is >= 0 and var path ? location[(scheme + 3 + path)..] : default;
        if (location.IsEmpty) return null;
        if (ScopePrefix.Split(location, out _, out var rest) == ScopePrefixResult.Found) location = location[rest..];
        return profile.Paths.Match(TargetParts.PathOf(location)) is { Kind: PathKind.Item } match
            ? (match.Resource!, Encoding.ASCII.GetString(match.Id))
            : null;
    }
}

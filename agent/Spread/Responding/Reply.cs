using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Spread.Asking;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Spread.Responding;

/// <summary>A header by which a response tells how it came about: <c>Cheops-Plan</c>, or a <c>Warning</c>.</summary>
internal readonly record struct ResponseNote(bool IsPlan, string Value)
{
    /// <summary>Whether it tells what the index knows, and is therefore sent only to a user whom the service admits.</summary>
    public bool IsForAdmitted { get; init; }

    public static ResponseNote Plan(string trail) => new(IsPlan: true, trail);

    /// <summary>A warning from the site <paramref name="by"/>.</summary>
    public static ResponseNote Warning(string by, string text) => new(IsPlan: false, WarningHeader.Of(by, text));

    /// <summary>The warnings that name the sites which are missing from a list, a search or the like.</summary>
    public static IEnumerable<ResponseNote> OfMissing(SiteObservations sites, string here, string from) =>
        sites.Warnings(here, from).Select(static value => new ResponseNote(IsPlan: false, value));

    /// <summary>The warning that other sites have another resource at the same path.</summary>
    public static ResponseNote AnotherAt(string chosen, string others) =>
        Warning(chosen, $"this resource is from {chosen}. Another one of the same name exists at {others}");
}

/// <summary>
/// What a pure choice gives the client: a site's response, a problem, or a document. <see cref="ReadResponder"/> sends it.
/// </summary>
internal sealed class Reply
{
    private Reply(IEnumerable<ResponseNote> notes) => Notes = notes;

    /// <summary>The site whose response the client gets; null for none.</summary>
    public SiteObservation? Relayed { get; private init; }

    public Problem? Problem { get; private init; }

    /// <summary>The body, where there is neither a site's response nor a problem.</summary>
    public ReadOnlyMemory<byte> Json { get; private init; }

    public IEnumerable<ResponseNote> Notes { get; }

    public static Reply Relay(SiteObservation site, params IEnumerable<ResponseNote> notes) => new(notes) { Relayed = site };

    public static Reply Refuse(Problem problem) => new([]) { Problem = problem };

    /// <summary>The refusal of a request that needs the sites which are missing.</summary>
    public static Reply SitesMissing(SiteObservations sites, string trail) =>
        Refuse(SpreadProblems.SitesMissing(sites.WhoIsMissing(), trail));

    public static Reply Document(ReadOnlyMemory<byte> json, ResponseNote note) => new([note]) { Json = json };
}

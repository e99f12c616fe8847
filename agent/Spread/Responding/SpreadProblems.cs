using Cheops.Agent.Spread.Pages;
using Cheops.Proto;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Spread.Responding;

/// <summary>The problems of requests to several sites as one place. <c>Exchange</c> adds site and service.</summary>
internal static class SpreadProblems
{
    public static Problem SitesMissing(string missing, string trail) => new()
    {
        Kind = "sites-missing",
        Title = "Not all sites of the scope respond",
        Status = 503,
        Detail = missing,
        Stage = Stage.Forward,
        RetrySafe = true,
        Members = [("plan", trail)],
    };

    public static Problem NotGoneYet(string site, string siteWithReason) =>
        SitesMissing($"the resource is deleted here, but not yet at {siteWithReason}", site) with { RetryAfter = 1 };

    public static Problem TooOld(string detail) => new()
    {
        Kind = "version-too-old",
        Title = "The version is too old",
        Status = 410,
        Detail = $"{detail}. Request the list again from its start",
        Stage = Stage.Forward,
        RetrySafe = true,
    };

    public static Problem NoWatch(string sites, string why) => new()
    {
        Kind = "no-joined-watch",
        Title = "The sites cannot be watched together",
        Status = 422,
        Detail = $"{why}. Name one of {sites} in the scope",
        Stage = Stage.Plan,
        RetrySafe = true,
        Members = [("operator", "%")],
    };

    public static Problem PartlyDeleted(string done, string failed, string trail) => new()
    {
        Kind = "partly-deleted",
        Title = "Not all sites have executed the deletion",
        Status = 502,
        Detail = $"the deletion was executed at {done}, but not at {failed}. Retry the request",
        Stage = Stage.Forward,
        RetrySafe = false,
        Members = [("plan", trail)],
    };

    public static Problem Several(string sites, string name) => new()
    {
        Kind = "several-resources",
        Title = "Several sites have a resource of this name",
        Status = 409,
        Detail = $"{sites} each have their own {name}, so nothing was changed. Name one site in the scope",
        Stage = Stage.Plan,
        RetrySafe = true,
    };

    public static Problem Away(string site, string why) => new()
    {
        Kind = "site-away",
        Title = "The resource's site does not respond",
        Status = 503,
        Detail = $"the resource exists only at {site}, and nothing was changed. {why}",
        Stage = Stage.Forward,
        RetrySafe = true,
    };

    public static Problem NameTaken(string name, string site) => new()
    {
        Kind = "name-taken",
        Title = "The name is taken",
        Status = 409,
        Detail = $"{name} already exists at {site}, whose resources are also shown at this site. Choose another name",
        AlreadyExists = true,
        Stage = Stage.Plan,
        RetrySafe = true,
        Members = [("refusedAt", site)],
    };

    public static Problem BadContinuation() => new()
    {
        Kind = "bad-continuation",
        Title = "The continuation token is not valid",
        Status = 400,
        Detail = "the request's token or marker does not come from a list of several sites, or is longer than "
            + $"{Bounds.ListContinuationSizeMax} bytes. Request the list again from its start",
        Stage = Stage.Parse,
        RetrySafe = true,
    };

    public static Problem NotJoined(string detail) => new()
    {
        Kind = "not-joined",
        Title = "The sites' lists cannot be joined",
        Status = 422,
        Detail = detail,
        Stage = Stage.Respond,
        RetrySafe = true,
    };

    public static Problem SavesJoinedList(string detail) => new()
    {
        Kind = "joined-list-saved",
        Title = "A joined list cannot be saved",
        Status = 422,
        Detail = detail,
        Stage = Stage.Plan,
        RetrySafe = true,
    };

    public static Problem OfList(IOException failure) => failure switch
    {
        NotJoinedException => NotJoined(failure.Message),
        PageRefusedException { Status: 429 } => Broken(failure.Message) with { Status = 429 },
        _ => Broken(failure.Message),
    };

    public static Problem Broken(string detail) => new()
    {
        Kind = "answer-invalid",
        Title = "The sites' responses cannot be joined",
        Status = 502,
        Detail = detail,
        Stage = Stage.Respond,
        RetrySafe = true,
    };
}

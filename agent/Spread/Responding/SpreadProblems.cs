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
        Title = "Not all sites of the scope answer",
        Status = 503,
        Detail = missing,
        Stage = Stage.Forward,
        RetrySafe = true,
        Members = [("plan", trail)],
    };

    public static Problem NotGoneYet(string site, string why) =>
        SitesMissing($"it is gone here, but {site} has yet to delete it: {why}", site) with { RetryAfter = 1 };

    public static Problem TooOld(string detail) => new()
    {
        Kind = "version-too-old",
        Title = "The version is too old",
        Status = 410,
        Detail = $"{detail}; list anew",
        Stage = Stage.Forward,
        RetrySafe = true,
    };

    public static Problem NoWatch(string sites, string why) => new()
    {
        Kind = "no-joined-watch",
        Title = "Several sites cannot be watched together so",
        Status = 422,
        Detail = $"{why}: name one of {sites} in the scope",
        Stage = Stage.Plan,
        RetrySafe = true,
        Members = [("operator", "%")],
    };

    public static Problem PartlyDeleted(string done, string failed, string trail) => new()
    {
        Kind = "partly-deleted",
        Title = "Not all sites have executed the deletion",
        Status = 502,
        Detail = $"it was deleted at {done}, and not at {failed}; send the request again",
        Stage = Stage.Forward,
        RetrySafe = false,
        Members = [("plan", trail)],
    };

    public static Problem Several(string sites) => new()
    {
        Kind = "several-resources",
        Title = "Several sites have a resource of this name",
        Status = 409,
        Detail = $"{sites} each have one of their own, and nothing was changed; name the site in the scope",
        Stage = Stage.Plan,
        RetrySafe = true,
    };

    public static Problem Away(string site, string why) => new()
    {
        Kind = "site-away",
        Title = "The site that has it is away",
        Status = 503,
        Detail = $"it is at {site} alone, and nothing was changed. {why}",
        Stage = Stage.Forward,
        RetrySafe = true,
    };

    public static Problem NameTaken(string name, string site) => new()
    {
        Kind = "name-taken",
        Title = "The name is taken",
        Status = 409,
        Detail = $"{name} already exists at {site}, and people see what is there as one place with this site",
        AlreadyExists = true,
        Stage = Stage.Plan,
        RetrySafe = true,
        Members = [("refusedAt", site)],
    };

    public static Problem BadContinuation() => new()
    {
        Kind = "bad-continuation",
        Title = "The list does not go on there",
        Status = 400,
        Detail = "what the request goes on after is not what a list of several sites was ended with, "
            + $"at most {Bounds.ListContinuationSizeMax} bytes; begin anew",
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

    public static Problem OfList(IOException failure) => failure switch
    {
        NotJoinedException => NotJoined(failure.Message),
        PageRefusedException { Status: 429 } => Broken(failure.Message) with { Status = 429 },
        _ => Broken(failure.Message),
    };

    public static Problem Broken(string detail) => new()
    {
        Kind = "answer-invalid",
        Title = "The sites' answers cannot be made one",
        Status = 502,
        Detail = detail,
        Stage = Stage.Respond,
        RetrySafe = true,
    };
}

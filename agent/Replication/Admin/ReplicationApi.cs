using System.Collections.Immutable;
using Cheops.Agent.Api;
using Cheops.Agent.Progress;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Needs;
using Cheops.Proto.Operations;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Replication.Admin;

/// <summary>Routes the API's requests about replication, and turns exceptions into its errors.</summary>
internal sealed class ReplicationApi(
    string site,
    Func<Task> awaitReports,
    LongCommands longCommands,
    Transfers transfers,
    ReplicantCommands replicants,
    SiteRepairCommand siteRepair,
    DescribeCommand describe,
    CheckCommand check,
    SiteCommands sites,
    DeepAddition deep,
    ResetCommand reset,
    AtRisk atRisk,
    ModeCommand mode,
    OperationCommands operations,
    ConflictCommands conflicts,
    GroupCommands groups) : IApiSection
{
    /// <inheritdoc/>
    public ImmutableArray<string> Paths => ReplicationPaths.All;

    /// <inheritdoc/>
    public ValueTask<ApiAnswer> AnswerAsync(ApiRequest request)
    {
        var path = request.Path.Split('/', StringSplitOptions.RemoveEmptyEntries)[2..];
        var command = request.Method != HttpMethod.Post || !request.MayChange ? null : path switch
        {
            ["replicants", "check"] => "check",
            ["replicants", "mend"] or ["replicants", _, "repair" or "mend"] => "repair",
            ["replicants", _, "sites"] => request.Parameter("remove").Length > 0 ? "remove-site" : "add-site",
            _ => null,
        };
        if (command is null) return new(RouteAsync(path, request, null));

        // Two runs of add-site would each read the data, and each act on a failure. A repair or a check has to read anew.
        var subject = path is [_, var name, _] ? Uri.UnescapeDataString(name) : request.Parameter("name");
        return new(longCommands.RunAsync(
            request, command, subject, progress => RouteAsync(path, request, progress), isShared: command == "add-site"));
    }

    // Exactly the long commands have a progress.
    private async Task<ApiAnswer> RouteAsync(string[] path, ApiRequest request, CommandProgress? progress)
    {
        try
        {
            progress?.Transfers = transfers;
            if (request.Parameter("look") != "0") await awaitReports();
            return (path, request.Method is HttpMethod.Get or HttpMethod.Head) switch
            {
                (["conflicts"], true) => conflicts.List(request),
                (["conflicts", "preview"], true) => await conflicts.PreviewAsync(null, request),
                (["conflicts", var id, "preview"], true) => await conflicts.PreviewAsync(id, request),
                (["conflicts", var id], true) => conflicts.Show(id, request),
                (["groups"], true) => groups.List(),

                // Reverse proxies decode the slashes of a name that is part of the path.
                (["replicants"], true) when request.Parameter("name") is { Length: > 0 } name => await describe.RunAsync(name, request),
                (["replicants"], true) => await replicants.ListAsync(request),
                (["replicants", "at-risk"], true) => atRisk.List(request.Parameter("service"), request.Limit()),
                (["replicants", var name], true) => await describe.RunAsync(Uri.UnescapeDataString(name), request),
                (["operations"], true) => operations.List(request),
                (["operations", var id], true) => await operations.ShowAsync(id, request),
                _ when request.Method != HttpMethod.Post => NotFound(request.Path),
                _ when !request.MayChange => ApiAnswer.Failure(
                    site,
                    403,
                    "not-from-elsewhere",
                    "Changes are accepted only from the agent's own machine",
                    $"run the command at {site}, against the API's own address"),
                (["operations", "retry"], _) when request.Flag("all") => await operations.RetryAllAsync(request),
                (["operations", var id, "retry"], _) => await operations.ResolveAsync(id, Resolve.Retry, request),
                (["operations", var id, "skip"], _) => await operations.ResolveAsync(id, Resolve.Skip, request),
                (["operations", var id, "done"], _) => await operations.ResolveAsync(id, Resolve.Done, request),
                (["replicants", "check"], _) => await check.RunAsync(request, progress!),
                (["replicants", var name, "sites"], _) when request.Flag("deep") =>
                    await deep.RunAsync(Uri.UnescapeDataString(name), request, progress!),
                (["replicants", var name, "sites"], _) => await sites.ChangeAsync(Uri.UnescapeDataString(name), request, progress!),
                (["replicants", var name, "mode"], _) => await mode.ChangeAsync(Uri.UnescapeDataString(name), request),
                (["replicants", "mend"], _) => await siteRepair.RunAsync(null, request, progress!),
                (["replicants", var name, "mend"], _) => await RepairAsync(Uri.UnescapeDataString(name), request, progress!),
                (["replicants", var name, "repair"], _) => await replicants.RepairAsync(Uri.UnescapeDataString(name), request, progress!),
                (["replicants", var name, "reset"], _) => await reset.RunAsync(Uri.UnescapeDataString(name), request),
                (["replicants", var name, "divide"], _) => await replicants.DivideAsync(Uri.UnescapeDataString(name), request),
                (["replicants", var name, "confirm"], _) => await replicants.ConfirmAsync(Uri.UnescapeDataString(name), request),
                (["groups", var id, "lead", var to], _) => await groups.LeadAsync(id, Uri.UnescapeDataString(to)),
                (["conflicts", "restore" or "dismiss"], _) => await conflicts.EndAsync(null, path[^1] == "restore"),
                (["conflicts", var id, "restore" or "dismiss"], _) => await conflicts.EndAsync(id, path[^1] == "restore"),
                (["removed-sites", var name], _) => await groups.RemoveSiteAsync(Uri.UnescapeDataString(name), request),
                _ => NotFound(request.Path),
            };
        }
        catch (GroupException e) when (e.Error == GroupError.NotAllowed)
        {
            return ApiAnswer.Failure(site, 403, "not-allowed", TitleFor(path), e.Message);
        }
        catch (GroupException e) when (e.Error == GroupError.TooOld && path is [.., "mode"])
        {
            return ApiAnswer.Failure(site, 503, "upgrade-first", TitleFor(path), e.Message);
        }
        catch (GroupException e)
        {
            progress?.IsUnfinished = e.Error is GroupError.NoMajority or GroupError.Unknown or GroupError.Busy or GroupError.NotFounded;
            return e.Error == GroupError.Full
                ? ApiAnswer.Failure(site, 507, "disk-full", "There is no room to record the operation", e.Message)
                : ApiAnswer.Failure(site, 503, "group-unavailable", "The replicas' sites cannot agree now", e.Message);
        }
        catch (OperationCanceledException)
        {
            progress?.IsUnfinished = true;
            const string Detail =
                "a site or its service has not responded in time. The change may still take effect: check before you retry";
            return ApiAnswer.Failure(site, 504, "not-recorded", "The change is not recorded yet", Detail);
        }
        catch (CommandException e) when (request.Method != HttpMethod.Post)
        {
            return ApiAnswer.Failure(site, e.Status, "no-replicant", "The name does not identify a replicant", e.Message);
        }
        catch (CommandException e)
        {
            progress?.IsUnfinished = e.IsTransient;

            // Released versions give this type to the errors of all these commands, and scripts may test it.
            return ApiAnswer.Failure(site, e.Status, "not-moved", TitleFor(path), e.Message);
        }
        catch (IOException e)
        {
            return ApiAnswer.Failure(site, 503, "not-moved", TitleFor(path), e.Message);
        }
    }

    /// <summary>Runs <c>repair</c> for the operator of another site, who has named this one as right.</summary>
    public Task<ApiAnswer> RepairForOtherAsync(ReplicantKey key, bool recreates, CommandProgress progress)
    {
        var query = ImmutableDictionary<string, string>.Empty.Add("service", key.Service).Add("stuck", recreates ? "recreate" : "");
        return RouteAsync(
            ["replicants", Uri.EscapeDataString(key.DisplayPath()), "repair"], new(HttpMethod.Post, "", query, MayChange: true), progress);
    }

    private Task<ApiAnswer> RepairAsync(string name, ApiRequest request, CommandProgress progress) =>
        (request.Parameter("site"), request.Parameter("from")) switch
        {
            ("", var from) when from == site => replicants.RepairAsync(name, request, progress),
            ("", not "") => siteRepair.FromAsync(name, request, progress),
            (not "", "") => siteRepair.RunAsync(name, request, progress),
            _ => throw new CommandException(400, "give either site=SITE (the site to repair) or from=SITE (the site to copy from)"),
        };

    private static string TitleFor(string[] path) => path switch
    {
        ["conflicts", ..] => "The conflict is not resolved",
        ["replicants", "check"] => "The replicant is not checked",
        ["replicants", "mend"] => "The site is not repaired",
        ["replicants", _, "repair" or "mend"] => "The replicant is not repaired",
        ["replicants", _, "reset"] => "The replica is not reset",
        ["replicants", _, "mode"] => "The operator is not changed",
        ["replicants", _, "divide"] => "The shares are not changed",
        ["replicants", _, "confirm"] => "The replica is not confirmed",
        _ => "The replicant is not moved",
    };

    private ApiAnswer NotFound(string path) => ApiAnswer.Failure(
        site, 404, "not-found", "The path does not exist", $"{path} is not a path of the agent's API");
}

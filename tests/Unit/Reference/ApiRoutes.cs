using Cheops.Agent.Api.Contracts;

namespace Cheops.Tests.Unit.Reference;

/// <summary>The routes of the agent's API. <see cref="OpenApiTests"/> holds them to what an agent serves.</summary>
internal static class ApiRoutes
{
    public const string V1 = "/_cheops/v1/";

    private static readonly ApiParameter Service = Text("service", "Selects one service.");
    private static readonly ApiParameter AtSite = Text("site", "The site at which to resolve. The default is this site.");
    private static readonly ApiParameter Stuck = Text("stuck", "`recreate` deletes and recreates a replica that cannot be changed.");
    private static readonly ApiParameter Async = Flag("async", "Responds at once with 202, and runs the command in the background.");
    private static readonly ApiParameter Limit = new("limit", "integer", "The most elements in a list: 1,000 by default, up to 100,000.");

    private static readonly ApiParameter Unlimited =
        Flag("unlimited", "With `async`: lifts the time limits. Follow the command at least every 15 s, or it starts nothing more.");

    private static readonly ApiParameter Look =
        new("look", "integer", "0 responds at once from the agent's records, without a request to any service or site. Use it to poll.");

    private static readonly ApiResult Started = new(202, "Started with `async=1`.", typeof(CommandAcceptedResponse));

    private static readonly ApiResult[] Explanations =
    [
        new(200, "The plan.", typeof(ExplainResponse)) { TextType = "text/plain" },
        new(422, "The scope is refused, or malformed.", typeof(ExplainResponse), typeof(ScopeMistakeResponse)) { TextType = "text/plain" },
    ];

    /// <summary>A route with a fixed word stands before one that has a variable in its place.</summary>
    public static readonly ApiRoute[] All =
    [
        new("GET", "/", "The dashboard", [new(200, "The page.") { TextType = "text/html" }]),
        new("GET", "/healthz", "Whether the agent runs", [new(200, "The agent runs.") { TextType = "text/plain" }]),
        new(
            "GET", "/readyz", "Whether the agent accepts requests",
            [new(200, "Ready.", typeof(ReadyResponse)), new(503, "Not ready, with the reason.", typeof(ReadyResponse))]),
        new("GET", "/metrics", "Prometheus metrics", [new(200, "The metrics, in the text format 0.0.4.") { TextType = "text/plain" }]),
        new("GET", V1 + "status", "The status and its alerts (cheops status)", Ok<StatusResponse>())
        {
            Description = "Sends no request to any service or site.",
        },
        new("GET", V1 + "sites", "The sites, with their services and links (cheops sites)", Ok<SitesResponse>()),
        new(
            "GET", V1 + "explain", "The plan of a scope (cheops scope explain)",
            Explanations,
            Text("scope", "The scope.", isRequired: true),
            Text("service", "The service that a client would address.", isRequired: true),
            Text("format", "`text` for plain text.")),
        new(
            "GET", V1 + "replicants", "List replicants (cheops replicants)",
            [new(200, "The list. With `name`, one replicant.", typeof(ReplicantsResponse), typeof(ReplicantResponse))], Service,
            Text("search", "Selects replicants whose service, path or local id contains this text, ignoring case."),
            Text("name", "Gives the replicant with this path. Use it behind a proxy that decodes slashes."), Limit, Look),
        new(
            "GET", V1 + "replicants/at-risk", "Resources that depend on a site that is down (cheops replicants at-risk)",
            Ok<AtRiskResponse>(), Service, Limit),
        new("GET", V1 + "replicants/{path}", "One replicant (cheops replicants PATH)", Ok<ReplicantResponse>(), Service, Limit, Look),
        new(
            "POST", V1 + "replicants/check", "Compare replicas (cheops replicants check)",
            [new(200, "Checked.", typeof(CheckResponse)), Started],
            Text("name", "Checks only the replicant with this path."), Service, Limit, Async, Unlimited),
        new(
            "POST", V1 + "replicants/mend", "Repair a site (cheops replicants repair --site)",
            [new(200, "The result.", typeof(SiteRepairResponse)), Started],
            Text("site", "The site to repair.", isRequired: true), Service, Async, Unlimited),
        new(
            "POST", V1 + "replicants/{path}/repair", "Give the other sites this site's state (cheops replicants repair)",
            [new(200, "Repaired.", typeof(RepairResponse)), Started], Service, Stuck, Async, Unlimited),
        new(
            "POST", V1 + "replicants/{path}/mend", "Repair one replicant (cheops replicants repair --site, --from)",
            [new(200, "The result for `site`, or for `from`.", typeof(SiteRepairResponse), typeof(RepairResponse)), Started],
            Text("site", "The site to repair. Give either this or `from`."),
            Text("from", "The site whose replica is right."), Service, Stuck, Async, Unlimited),
        new(
            "POST", V1 + "replicants/{path}/sites", "Add or remove a site (cheops replicants add-site, remove-site)",
            [new(200, "Done.", typeof(SiteChangeResponse)),
                new(202, "Not finished yet, or started with `async=1`.", typeof(SiteChangeResponse), typeof(CommandAcceptedResponse))],
            Text("add", "The site to add. For a resource that is no replicant yet, several with commas."),
            Text("remove", "The site to remove. Give either this or `add`."),
            Flag("deep", "With `add`: adds the dependencies too."),
            Text("taken", "With `add`: `replace` overwrites a different resource of the same name at that site."),
            Text("replica", "With `remove`: `keep` (the default) or `delete`."),
            Flag("wait", "Waits longer for the change to finish."), Service, Async, Unlimited),
        new(
            "POST", V1 + "replicants/{path}/mode", "Change the operator (cheops replicants mode)",
            [new(200, "Done.", typeof(ModeResponse)), new(202, "The change continues.", typeof(ModeResponse))],
            Text("operator", "`&`, `&&` or `&~`, percent-encoded.", isRequired: true),
            Flag("force", "Does not compare the replicas."), Service),
        new(
            "POST", V1 + "replicants/{path}/divide", "Change the shares (cheops replicants divide)",
            Ok<DivideResponse>(),
            Text("weights", "Such as `Site1=4,Site2=2`.", isRequired: true), Service),
        new(
            "POST", V1 + "replicants/{path}/confirm", "Confirm this site's replica (cheops replicants confirm)",
            Ok<ConfirmResponse>(), Service),
        new(
            "POST", V1 + "replicants/{path}/reset", "Discard a site's own fields (cheops replicants reset)",
            Ok<ResetResponse>(),
            Text("site", "The site."), Service),
        new(
            "GET", V1 + "operations", "List unfinished operations (cheops operations)",
            Ok<OperationsResponse>(),
            Flag("all", "Includes recently finished operations."),
            Flag("unresolved", "Selects operations that have failed or are in doubt, and moves with a `problem`."), Limit, Look),
        new(
            "GET", V1 + "operations/{id}", "One operation (cheops operations ID)",
            Ok<OperationInfo>(),
            new ApiParameter("wait", "number", "Waits up to so many seconds, 50 at most, for the operation to finish.")),
        new(
            "POST", V1 + "operations/retry", "Retry all operations of a site (cheops operations retry --all)",
            Ok<RetryAllResponse>(),
            Flag("all", "Must be 1.") with { IsRequired = true }, AtSite, Limit),
        new("POST", V1 + "operations/{id}/retry", "Retry an operation (cheops operations retry)", Ok<OperationInfo>(), AtSite),
        new(
            "POST", V1 + "operations/{id}/skip", "Skip an operation, or cancel a move (cheops operations skip)",
            [new(200, "The operation, or the result for a move.", typeof(OperationInfo), typeof(MoveSkipResponse))], AtSite),
        new(
            "POST", V1 + "operations/{id}/done", "Mark an operation as executed (cheops operations done)",
            Ok<OperationInfo>(), AtSite,
            Text("localId", "For a create: the id that the site's service gave the resource.")),
        new("GET", V1 + "groups", "List groups (cheops groups)", Ok<GroupsResponse>(), Look),
        new("POST", V1 + "groups/{id}/lead/{site}", "Make a site the leader (cheops replicants lead)", Ok<LeadResponse>()),
        new("GET", V1 + "conflicts", "List conflicts (cheops conflicts)", Ok<ConflictsResponse>(), Limit, Look),
        new("GET", V1 + "conflicts/preview", "What a restore of all conflicts would remove and set", Ok<RestorePreviewResponse>()),
        new("GET", V1 + "conflicts/{id}", "One conflict (cheops conflicts ID)", Ok<ConflictInfo>()),
        new("GET", V1 + "conflicts/{id}/preview", "What a restore would remove and set", Ok<RestorePreviewResponse>()),
        new("POST", V1 + "conflicts/restore", "Restore all lost changes (cheops conflicts restore --all)", Ok<ConflictsEndedResponse>()),
        new("POST", V1 + "conflicts/dismiss", "Dismiss all conflicts (cheops conflicts dismiss --all)", Ok<ConflictsEndedResponse>()),
        new("POST", V1 + "conflicts/{id}/restore", "Restore a lost change (cheops conflicts restore)", Ok<ConflictsEndedResponse>()),
        new("POST", V1 + "conflicts/{id}/dismiss", "Dismiss a conflict (cheops conflicts dismiss)", Ok<ConflictsEndedResponse>()),
        new(
            "POST", V1 + "removed-sites/{site}", "Remove a site (cheops sites remove)",
            Ok<SiteRemovalResponse>(),
            Flag("force", "As `--force`: removes even a site that is up."),
            Text("key", "The beginning of a key. It selects one of several machines that have the same name.")),
        new(
            "POST", V1 + "stolen-sites", "Shut a stolen site out (cheops sites remove --stolen)",
            Ok<TheftResponse>(),
            Text("site", "The stolen site.", isRequired: true),
            Text("key", "The beginning of a key. It selects one of several machines that have had the same name."),
            Text("keep", "As `--keep`."),
            Text("listing", "The `listing` of a dry run. Only what that has listed is kept."),
            Flag("preview", "As `--dry-run`: only lists.")),
        new("GET", V1 + "incidents", "List open incidents (cheops incidents)", Ok<IncidentsResponse>()),
        new("POST", V1 + "incidents/dismiss", "Dismiss all incidents (cheops incidents dismiss --all)", Ok<IncidentsEndedResponse>()),
        new("POST", V1 + "incidents/{id}/dismiss", "Dismiss an incident (cheops incidents dismiss)", Ok<IncidentsEndedResponse>()),
        new("GET", V1 + "progress", "List the long commands that are running", Ok<CommandsResponse>()),
        new(
            "GET", V1 + "progress/{id}", "The progress or result of a long command",
            Ok<ProgressResponse>(),
            new ApiParameter("follow", "integer", "For administrators: waits up to so many ms, 2,000 at most, for the result.")),
        new(
            "GET", V1 + "invitations", "List this site's invitations (cheops invites)",
            Ok<InvitationsResponse>(),
            Text("site", "Adds a `warning` if the invitation of this site may admit further sites.")),
        new(
            "POST", V1 + "invitations", "Invite a site (cheops invite)",
            Ok<InviteResponse>(),
            Text("site", "The new site's name. With `count`, a pattern.", isRequired: true),
            new("seconds", "integer", "How long the invitation is valid: 1 day by default, 31 days at most."),
            Text("address", "The addresses at which the new site reaches this one, with commas."),
            Flag("again", "Invites a site that is a member already."),
            new("count", "integer", "How many sites may join."),
            Text("labels", "The new site's labels, as `KEY=VALUE,…`.")),
        new(
            "POST", V1 + "withdrawn-invitations", "Withdraw an invitation (cheops invites withdraw)",
            Ok<WithdrawResponse>(),
            Text("site", "The invited site.", isRequired: true)),
        new(
            "POST", V1 + "reopened-invitations", "Reopen a closed invitation (cheops invites reopen)",
            Ok<InvitationsResponse>(),
            Text("site", "The invited site.", isRequired: true),
            Text("id", "The beginning of the invitation's id. It selects one of several that have the same name.")),
        new(
            "POST", V1 + "joined", "Join a mesh (cheops join)",
            [new(200, "Joined.", typeof(JoinResponse)), Started],
            Text("address", "As `--address`, with commas between several."), Async, Unlimited)
        {
            Body = "The invitation.",
        },
        new(
            "POST", V1 + "left", "Leave the mesh (cheops leave)",
            Ok<LeaveResponse>(),
            Flag("force", "Leaves even if no other site can be told.")),
        new(
            "POST", V1 + "renewed", "Renew the certificates of the links (cheops mesh renew)",
            Ok<RenewResponse>(),
            Flag("key", "Replaces the keys too, as `--new-key`.")),
        new(
            "POST", V1 + "ping", "Test the link to a site (cheops ping)",
            Ok<PingResponse>(),
            Text("site", "The other site.", isRequired: true),
            new("rate", "integer", "0 measures no rate.")),
        new(
            "POST", V1 + "labels", "Label sites (cheops sites label)",
            Ok<LabelsResponse>(),
            Text("labels", "The labels, as `KEY=VALUE,…`.", isRequired: true))
        {
            Body = "The sites, with white space between them.",
        },
        new("GET", V1 + "fleets", "List fleets (cheops fleets)", Ok<FleetsResponse>()),
        new(
            "GET", V1 + "fleets/{name}", "One fleet (cheops fleets NAME)", Ok<FleetInfo>(),
            Text("site", "The site to ask instead, whose `here` has its service's text. Only for those who may give commands."),
            Text("view", "`all` names every site and the whole history. With `polled`, which sites are down may be a minute old."))
        {
            Description = "An admin site asks the fleet's author.",
        },
        new("GET", V1 + "fleets/{name}/overrides", "List a fleet's overrides (cheops fleets override)", Ok<OverridesResponse>())
        {
            IsConfidential = true,
        },
        FleetChange("override", "Set or remove overrides"),
        FleetChange("set", "Change a fleet's settings, or create it"),
        FleetChange("pause", "Pause a fleet"),
        FleetChange("resume", "End a fleet's pause"),
        FleetChange("pin", "Hold sites at their edition"),
        FleetChange("unpin", "Let pinned sites follow again"),
        FleetChange("drop-hook", "Stop keeping a sync hook"),
        FleetChange("delete", "Delete a fleet"),
        new("POST", V1 + "fleets/{name}/proceed", "Let a roll-out proceed (cheops fleets proceed)", Ok<FleetInfo>()),
        new("POST", V1 + "fleets/{name}/take", "Make this site the author (cheops fleets take)", Ok<FleetTakenResponse>()),
        new(
            "POST", V1 + "tries", "Begin to try a profile (cheops profile try)",
            Ok<TryResponse>(),
            Text("scope", "The scope whose requests are watched.", isRequired: true))
        {
            Description = "A run ends by itself after 30 s without a call.",
        },
        new("POST", V1 + "tries/{id}", "The requests of a run since the last call", Ok<TryResponse>()),
        new("POST", V1 + "tries/{id}/end", "End a run, and get its profile lines and notes", Ok<TryResponse>()),
        new(
            "POST", V1 + "only-values", "Read this site's own fields (cheops backup)",
            Ok<OnlyValuesResponse>(),
            Text("after", "The member `next` of the previous page."))
        {
            Description = "Changes nothing.",
        },
    ];

    public static ApiRoute? Find(string method, string path) => Array.Find(All, route => route.Matches(method, path));

    private static ApiRoute FleetChange(string verb, string summary) =>
        new("POST", $"{V1}fleets/{{name}}/{verb}", $"{summary} (cheops fleets {verb})", Ok<FleetChangedResponse>())
        {
            JsonBody = typeof(FleetChangeRequest),
        };

    private static ApiResult[] Ok<T>() => [new(200, "Success.", typeof(T))];

    private static ApiParameter Text(string name, string description, bool isRequired = false) =>
        new(name, "string", description, isRequired);

    private static ApiParameter Flag(string name, string description) => new(name, "boolean", description);
}

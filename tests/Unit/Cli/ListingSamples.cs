namespace Cheops.Tests.Unit.Cli;

/// <summary>The responses of a site in trouble, and what the commands print of them.</summary>
public static class ListingSamples
{
    public static Dictionary<string, string> Responses => new()
    {
        ["/sites"] = """
            {"site": "Site1", "sites": [{"name": "Site1", "self": true, "state": "up", "services": {"shop": "2.0"}}, {"name": "Site10",
            "self": false, "state": "down", "heardSecondsAgo": 200, "reason": "connection refused", "services": {"shop": ""}},
            {"name": "Site2", "self": false, "state": "up", "through": "Site3", "heardSecondsAgo": 1, "roundTripMs": 12.5,
            "roundTripSecondsAgo": 1, "services": {"shop": "", "tags": ""}, "notAnswering": {"tags": "timeout"}}]}
            """,
        ["/replicants"] = """
            {"site": "Site1", "more": true, "replicants": [{"service": "shop", "resource": "orders",
            "path": "/v1/orders/96dfdcd2-f33e-4c7f-bf10-f8871c646b97", "metaId": "96dfdcd2-f33e-4c7f-bf10-f8871c646b97", "operator": "&",
            "createdAt": "2026-01-01T11:00:00+00:00", "replicas": {"Site1": {"localId": "96dfdcd2-f33e-4c7f-bf10-f8871c646b97",
            "pendingOperations": 0, "state": "known"}, "Site2": {"localId": "17", "pendingOperations": 0, "state": "known",
            "failedOperations": 1}}}, {"service": "shop", "resource": "items", "path": "/v1/items/tea", "metaId": "tea",
            "operator": "&~", "createdAt": "2026-01-01T11:00:00+00:00", "replicas": {"Site1": {"localId": "tea", "pendingOperations": 0,
            "state": "known"}, "Site2": {"localId": "tea", "pendingOperations": 0, "state": "known"}}}, {"service": "shop",
            "resource": "items", "path": "/v1/items/mate", "metaId": "mate", "operator": "&", "createdAt": "2026-01-01T11:00:00+00:00",
            "replicas": {"Site1": {"localId": "mate", "pendingOperations": 0, "state": "known"}, "Site10": {"localId": "mate",
            "pendingOperations": 4, "state": "known"}}}]}
            """,
        ["/replicants/96dfdcd2"] = """
            {"site": "Site1", "service": "shop", "resource": "orders", "path": "/v1/orders/96dfdcd2-f33e-4c7f-bf10-f8871c646b97",
            "metaId": "96dfdcd2-f33e-4c7f-bf10-f8871c646b97", "operator": "+", "createdAt": "2026-01-01T11:00:00+00:00",
            "replicas": {"Site1": {"localId": "96dfdcd2-f33e-4c7f-bf10-f8871c646b97", "pendingOperations": 0, "state": "known",
            "ownFields": ["note"]}, "Site2": {"localId": "17", "pendingOperations": 0, "state": "differs", "detail": "count",
            "foundAt": "2026-01-01T11:30:00+00:00"}}, "shares": {"count": {"Site1": 4, "Site2": 2}}, "needs": [{"service": "stock",
            "path": "/v1/items/a b", "site": "Site10", "away": true}], "neededBy": [], "moreNeededBy": false, "operations": [],
            "moreOperations": false}
            """,
        ["/replicants/at-risk"] = """
            {"site": "Site1", "more": false, "resources": [{"service": "shop", "path": "/v1/orders/96dfdcd2-f33e-4c7f-bf10-f8871c646b97",
            "reliesOn": [{"service": "stock", "path": "/v1/items/tea", "site": "Site10"}]}]}
            """,
        ["/replicants/check"] = """
            {"site": "Site1", "more": false, "replicants": [{"service": "shop",
            "path": "/v1/orders/96dfdcd2-f33e-4c7f-bf10-f8871c646b97", "sites": {"Site1": {"state": "same"},
            "Site2": {"state": "differs", "detail": "count"}}}]}
            """,
        ["/operations"] = """
            {"site": "Site1", "more": false, "operations": [{"id": "3c60906a55a14a539d0f0f6f3c1bdbbb", "kind": "update",
            "service": "shop", "request": "PUT /v1/items/mate", "decider": "Site1", "decision": "accepted",
            "at": "2026-01-01T11:30:00+00:00", "finished": false, "sites": {"Site1": {"step": "applied"},
            "Site10": {"step": "pending"}}}, {"id": "c2c6cc6055a14a539d0f0f6f3c1bd45d", "kind": "update", "service": "shop",
            "request": "PUT /v1/orders/96dfdcd2-f33e-4c7f-bf10-f8871c646b97", "decider": "Site1", "decision": "accepted",
            "at": "2026-01-01T11:00:00+00:00", "finished": true, "sites": {"Site1": {"step": "applied"}, "Site2": {"step": "failed",
            "status": 422, "answer": "too \u001b[2Jdear"}}}]}
            """,
        ["/groups"] = """
            {"site": "Site1", "groups": [{"id": "38499eb26724905523a09300c841c01d", "sites": ["Site1", "Site2"], "awake": true,
            "term": 2, "commitIndex": 9, "appliedIndex": 9, "divergedOperations": 0, "witness": null, "leader": "Site1",
            "openOperations": 0, "members": {"Site1": {"pendingOperations": 0, "oldestSeconds": 0}, "Site2": {"pendingOperations": 0,
            "oldestSeconds": 0, "failedOperations": 1}}}, {"id": "3849aaaa6724905523a09300c841c01d", "sites": ["Site1", "Site10"],
            "awake": true, "term": 2, "commitIndex": 9, "appliedIndex": 9, "divergedOperations": 0, "witness": "Site2",
            "leader": "Site1", "openOperations": 4, "members": {"Site1": {"pendingOperations": 0, "oldestSeconds": 0},
            "Site10": {"pendingOperations": 4, "oldestSeconds": 200, "lagEntries": 7}, "Site2": {"pendingOperations": 0,
            "oldestSeconds": 0, "lagEntries": 0}}}]}
            """,
        ["/conflicts"] = """
            {"site": "Site1", "more": false, "conflicts": [{"id": "5c1e0a7b93d2", "service": "shop", "path": "/v1/items/tea",
            "kind": "field", "field": "price", "reason": "", "lost": {"value": "4", "user": "ann", "site": "Site2",
            "at": "2026-01-01T11:00:00+00:00"}, "kept": {"value": "5", "user": "", "site": "Site1", "at": "2026-01-01T11:30:00+00:00"}}]}
            """,
        ["/invitations"] = """
            {"invitations": [{"site": "Site5", "state": "open", "until": "2026-01-01T12:30:30+00:00"}, {"site": "Site4", "state": "used",
            "until": "2026-01-01T11:30:00+00:00"}]}
            """,
    };

    /// <summary>As the release before terminal tables prints them. Scripts read this.</summary>
    public static TheoryData<string, string> Piped => new()
    {
        {
            "sites",
            """
            SITE    STATE  ROUND TRIP           HEARD      SERVICES    AGENT  REASON
            Site1   up     -                    this site  shop 2.0    -      -
            Site10  down   -                    3 min ago  shop        -      connection refused
            Site2   up     12.5 ms (1.0 s ago)  1.0 s ago  shop, tags  -      through Site3; tags does not respond: timeout

            """
        },
        {
            "replicants",
            """
            SERVICE  RESOURCE  PATH                                             REPLICAS
            shop     orders    /v1/orders/96dfdcd2-f33e-4c7f-bf10-f8871c646b97  Site1; Site2=17
            shop     items     /v1/items/tea                                    Site1; Site2
            shop     items     /v1/items/mate                                   Site1; Site10 (4 pending)
            (there are more replicants than these: --limit N shows more of them)

            """
        },
        {
            "replicants at-risk",
            """
            SERVICE  RESOURCE                                         RELIES ON            AWAY
            shop     /v1/orders/96dfdcd2-f33e-4c7f-bf10-f8871c646b97  stock /v1/items/tea  Site10

            """
        },
        {
            "replicants check",
            """
            REPLICANT                                        SITE   STATE    DETAIL
            /v1/orders/96dfdcd2-f33e-4c7f-bf10-f8871c646b97  Site2  differs  count
            1 checked, 1 not in sync

            """
        },
        {
            "operations",
            "OPERATION                         AT                    REQUEST                                              "
            + "DECIDED           SITES\n"
            + "3c60906a55a14a539d0f0f6f3c1bdbbb  2026-01-01 11:30:00Z  PUT /v1/items/mate                                   "
            + "accepted (Site1)  Site1=applied; Site10=pending\n"
            + "c2c6cc6055a14a539d0f0f6f3c1bd45d  2026-01-01 11:00:00Z  PUT /v1/orders/96dfdcd2-f33e-4c7f-bf10-f8871c646b97  "
            + "accepted (Site1)  Site1=applied; Site2=failed (422: too  [2Jdear)\n"
        },
        {
            "groups",
            """
            GROUP           WITNESS     LEADER  STATE  TERM  COMMITTED  APPLIED  OPEN  DIVERGED  PROBLEM
            Site1 & Site2   no witness  Site1   awake  2     9          9        0     0         -
            Site1 & Site10  Site2       Site1   awake  2     9          9        4     0         -

            """
        },
        {
            "conflicts",
            """
            5c1e0a7b93d2  shop  /v1/items/tea  price
              lost  2026-01-01 11:00:00Z  Site2  ann  4
              kept  2026-01-01 11:30:00Z  Site1  -    5

            """
        },
        {
            "invites",
            """
            SITE   STATE  GOOD UNTIL
            Site5  open   2026-01-01 12:30 UTC
            Site4  used   2026-01-01 11:30 UTC

            """
        },
    };

    public static TheoryData<string, string> OnTerminal => new()
    {
        {
            "sites",
            """
            SITE     STATE   LINK            ROUND TRIP   HEARD       SERVICES
            Site1    up      this site       -            -           shop
            Site2    up      through Site3   12.5 ms      1s ago      shop, tags
              tags does not respond: timeout
            Site10   down    none            -            3m20s ago   shop
              connection refused

            To see why there is no link to Site10:
              cheops ping Site10

            """
        },
        {
            "replicants",
            """
            SERVICE   PATH                        SITES            READY   AGE   STATUS
            shop      /v1/items/mate              Site1 & Site10   1/2     60m   Site10 down
            shop      /v1/items/tea               Site1 &~ Site2   2/2     60m
            shop      /v1/orders/96dfdcd2..6b97   Site1 & Site2    1/2     60m   Site2 failed
            There are more replicants than these: --limit N shows more.

            Not ready: 2 of 3 replicants. For details and what to do:
              cheops replicants /v1/orders/96dfdcd2..6b97 -s shop

            """
        },
        {
            "replicants at-risk",
            """
            SERVICE   RESOURCE                    DEPENDS ON            DOWN
            shop      /v1/orders/96dfdcd2..6b97   stock /v1/items/tea   Site10

            A replica here ends the risk. When Site10 is up, run there:
              cheops replicants add-site /v1/items/tea Site1 -s stock

            """
        },
        {
            "replicants check",
            """
            SERVICE   PATH                        SITE    STATE
            shop      /v1/orders/96dfdcd2..6b97   Site2   differs
              count

            If this site's replica is right, give the others the same:
              cheops replicants repair /v1/orders/96dfdcd2..6b97 -s shop

            1 checked, 1 not in sync

            """
        },
        {
            "operations",
            """
            OPERATION        STATE     AT       DONE   AGE   REQUEST
            c2c6cc60..d45d   failed    Site2    1/2    60m   PUT /v1/orders/96dfdcd2-f33e-4c7f-bf10-f8871c646b97
              Site2: 422: too  [2Jdear
            3c60906a..dbbb   pending   Site10   1/2    30m   PUT /v1/items/mate

            Look at the service at Site2, then resolve c2c6cc60..d45d:
              execute it again:   cheops operations retry c2c6cc60..d45d --site Site2
              leave it out:       cheops operations skip c2c6cc60..d45d --site Site2
              it was executed:    cheops operations done c2c6cc60..d45d --site Site2

            """
        },
        {
            "groups",
            """
            GROUP            MEMBER   ROLE      PROGRESS
            Site1 & Site2    Site1    leader    up to date
                             Site2    member    1 failed
              no witness: a change needs both sites
            Site1 & Site10   Site1    leader    up to date
                             Site10   member    down, 4 pending for 3m20s, log 7 behind
                             Site2    witness   up to date

            To see the unfinished operations:
              cheops operations

            """
        },
        {
            "conflicts",
            """
            CONFLICT       AGE   SERVICE   PATH            FIELD
            5c1e0a7b93d2   60m   shop      /v1/items/tea   price
              lost: 4 (at Site2 by ann)
              kept: 5 (at Site1)

            To restore the lost change:
              cheops conflicts restore 5c1e0a7b93d2
            To discard it:
              cheops conflicts dismiss 5c1e0a7b93d2

            """
        },
        {
            "invites",
            """
            SITE    STATE   EXPIRES
            Site4   used    -
            Site5   open    in 30m

            """
        },
        {
            "replicants 96dfdcd2",
            """
            Path:       /v1/orders/96dfdcd2-f33e-4c7f-bf10-f8871c646b97
            Service:    shop
            Resource:   orders
            Operator:   +
            Age:        60m
            Ready:      1/2

            Sites:
              SITE    STATE     PENDING   ID                                     SHARE
              Site1   ready     0         96dfdcd2-f33e-4c7f-bf10-f8871c646b97   count=4
                own fields: note
              Site2   differs   0         17                                     count=2
                differs: count

            Operations: none

            Depends on:
              stock   /v1/items/a b   borrowed from Site10, which is down

            Dependents: none

            If this site's replica is right, give Site2 the same:
              cheops replicants repair /v1/orders/96dfdcd2-f33e-4c7f-bf10-f8871c646b97 -s shop
            A dependency is at Site10, which is down. To copy it here, run there once it is up:
              cheops replicants add-site '/v1/items/a b' Site1 -s stock

            """
        },
    };
}

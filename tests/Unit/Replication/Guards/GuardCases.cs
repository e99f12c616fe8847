namespace Cheops.Tests.Unit.Replication.Guards;

/// <summary>The table of guards. A row holds for every operator, unless it names that one's own result.</summary>
internal static class GuardCases
{
    private const string Tea = "/v1/items/tea";
    private const string Price = """{"price":9}""";
    private const string Whole = """{"name":"tea","count":4,"price":9}""";
    private const string Mate = """{"name":"mate","count":4}""";
    private const string Bob = "Authorization: Bearer bob";
    private const string Session = "Authorization: Session ann";

    private static readonly Expected OtherTenant = new(422, "another tenant's resource");
    private static readonly Expected Locked = new(422, "a lock belongs to one site");
    private static readonly Expected NoAction = new(422, "which is an action");
    private static readonly Expected NotItsScope = new(409, "belongs to the fleet till");
    private static readonly Expected TeaChanged = new(200, "", $"Site1 ~{Tea}, Site2 ~{Tea}");
    private static readonly Expected TeaDeleted = new(200, "", $"Site1 -{Tea}, Site2 -{Tea}");

    public static Dictionary<string, GuardCase> All { get; } =
        new[] { Tenants(), TenantsOfUsers(), EqualTenants(), Users(), Paths(), SiteBound(), Profile(), Scopes() }
            .SelectMany(cases => cases).ToDictionary();

    private static Dictionary<string, GuardCase> Tenants() => new()
    {
        ["DELETE in another tenant"] = new($"DELETE {Tea}?namespace=test", OtherTenant),
        ["PUT in another tenant"] = new($"PUT {Tea}?namespace=test {Whole}", OtherTenant),
        ["PATCH in another tenant"] = new($"PATCH {Tea}?namespace=test {Price}", OtherTenant),
        ["POST in another tenant"] = new($"POST /v1/items?namespace=empty {Whole}", OtherTenant),
        ["action in another tenant"] = new($"POST {Tea}/sell?namespace=test", OtherTenant) { Except = [(Column.Fleet, NoAction)] },
        ["DELETE with a tenant's header"] = new($"DELETE {Tea}", OtherTenant) { Header = "X-Shop-Namespace: test" },
        ["PATCH with a tenant's header"] = new($"PATCH {Tea} {Price}", OtherTenant) { Header = "X-Shop-Namespace: test" },
        ["only in another tenant"] = new($"PATCH {Tea}?namespace=test {Price}", OtherTenant)
        {
            Scope = "only(Site1)",
            Except = [(Column.Strong, new(422, "behaves as one copy")), (Column.Divided, new(422, "is divided"))],
        },
        ["another tenant without a scope"] =
            new($"DELETE {Tea}?namespace=test", new(200, "executed at Site1 alone", $"Site1 -test{Tea}")) { Scope = "" },
        ["another tenant without a scope at the second site"] =
            new($"PATCH {Tea}?namespace=test {Price}", new(200, "executed at Site2 alone", $"Site2 ~test{Tea}"))
            {
                Scope = "",
                At = "Site2",
            },
        ["collection in another tenant"] = new("DELETE /v1/items?namespace=test", new(200, "", $"Site1 -test{Tea}"))
        {
            Scope = "",
            Except = [(Column.Fleet, NotItsScope)],
        },
        ["parameter that chooses no tenant"] = new($"DELETE {Tea}?env=prod", TeaDeleted),
        ["tenant by an unknown parameter"] = new($"DELETE {Tea}?shelf=test", new(200, "", $"Site1 -test{Tea}, Site2 -test{Tea}"))
        {
            Except = [(Column.Fleet, new(422, "still exists at Site1", $"Site1 -test{Tea}"))],
        },
        ["tenant by an unknown header"] = new($"DELETE {Tea}", new(200, "", $"Site1 -test{Tea}, Site2 -test{Tea}"))
        {
            Header = "X-Shelf: test",
            Except = [(Column.Fleet, new(422, "still exists at Site1", $"Site1 -test{Tea}"))],
        },
        ["unknown header beside a field that changes by itself"] =
            new($"DELETE {Tea}", new(200, "", $"Site1 -test{Tea}, Site2 -test{Tea}"))
            {
                Given = """POST /v1/items {"name":"tea","count":4,"hasSensor":true}""",
                Header = "X-Shelf: test",
                Except = [(Column.Fleet, new(422, "still exists at Site1", $"Site1 -test{Tea}"))],
            },
        ["change by an unknown parameter"] =
            new($"PATCH {Tea}?shelf=test {Price}", new(200, "", $"Site1 ~test{Tea}, Site2 ~test{Tea}"))
            {
                Except = [(Column.Fleet, new(200, "the other sites get no change", $"Site1 ~test{Tea}"))],
            },
        ["DELETE of one field"] = new($"DELETE {Tea}?field=price", TeaChanged)
        {
            Except = [(Column.Fleet, new(422, "still exists at Site1", $"Site1 ~{Tea}"))],
        },
        ["number that the default tenant has too"] = new(
            """POST /v1/orders?namespace=test {"count":4}""",
            new(201, "not in the default tenant", "Site1 +test/v1/orders/1, Site2 +test/v1/orders/1"))
        {
            Own = """POST /v1/orders {"count":7}""",
            Except = [(Column.Fleet, new(422, "another tenant's", "Site1 +test/v1/orders/1"))],
        },
    };

    private static Dictionary<string, GuardCase> TenantsOfUsers()
    {
        const string Prod = "X-Tenant: prod", Test = "X-Tenant: test";
        return new()
        {
            ["DELETE by a user of another tenant"] = new($"DELETE {Tea}", OtherTenant) { Header = Test },
            ["DELETE by a user of a third tenant"] = new($"DELETE {Tea}", OtherTenant) { GivenHeader = Prod, Header = Test },
            ["PUT without the create's tenant"] = new($"PUT {Tea} {Whole}", OtherTenant) { GivenHeader = Prod },
            ["POST by a user of a third tenant"] =
                new($"POST /v1/items {Whole}", OtherTenant) { GivenHeader = Prod, Header = "X-Tenant: empty" },
            ["user of a third tenant at the second site"] =
                new($"PATCH {Tea} {Price}", new(200, "executed at Site2 alone", $"Site2 ~test{Tea}"))
                {
                    GivenHeader = Prod,
                    Header = Test,
                    Scope = "",
                    At = "Site2",
                },
            ["collection of a third tenant's user"] = new("DELETE /v1/items", new(200, "", $"Site1 -test{Tea}"))
            {
                GivenHeader = Prod,
                Header = Test,
                Scope = "",
                Except = [(Column.Fleet, NotItsScope)],
            },
            ["collection with two values that show the same"] = new("DELETE /v1/items", TeaDeleted with { Says = "both reads are equal" })
            {
                GivenHeader = "X-Organization: acme",
                Header = "X-Organization: other",
                Scope = "",
                Except = [(Column.Fleet, NotItsScope)],
            },
            ["DELETE in the create's tenant"] =
                new($"DELETE {Tea}", new(200, "", $"Site1 -prod{Tea}, Site2 -prod{Tea}")) { GivenHeader = Prod, Header = "x-tenant: prod" },
            ["number that a third tenant has too"] =
                new("""POST /v1/orders {"count":4}""", new(201, "", "Site1 +test/v1/orders/1, Site2 +test/v1/orders/1"))
                {
                    Given = """POST /v1/orders {"count":8}""",
                    GivenHeader = Prod,
                    Header = Test,
                },
            ["header that chooses no tenant"] = new($"DELETE {Tea}", TeaDeleted) { Header = "X-Organization: acme" },
            ["two values that show the same"] = new($"PATCH {Tea} {Price}", TeaChanged with { Says = "both reads are equal" })
            {
                GivenHeader = "X-Organization: acme",
                Header = "X-Organization: other",
            },
        };
    }

    private static Dictionary<string, GuardCase> EqualTenants()
    {
        const string Alone = "executed at Site1 alone";
        Expected deleted = new(200, Alone, $"Site1 -test{Tea}"), changed = new(200, Alone, $"Site1 ~test{Tea}");
        return new()
        {
            ["DELETE of an equal resource"] = new($"DELETE {Tea}?namespace=test", deleted) { HasTwin = true },
            ["DELETE of a user's equal resource"] = new($"DELETE {Tea}", deleted) { HasTwin = true, Header = "X-Tenant: test" },
            ["DELETE of an equal resource without the create's tenant"] =
                new($"DELETE {Tea}", deleted) { HasTwin = true, GivenHeader = "X-Tenant: prod", Header = "X-Tenant: test" },
            ["PATCH of an equal resource"] = new($"PATCH {Tea}?namespace=test {Price}", changed) { HasTwin = true },
            ["PUT of a user's equal resource"] = new($"PUT {Tea} {Whole}", changed) { HasTwin = true, Header = "X-Tenant: test" },
            ["filter that the changed replica no longer passes"] =
                new($$"""PATCH {{Tea}}?env=prod {"env":"test"}""", TeaChanged)
                {
                    Given = """POST /v1/items {"name":"tea","count":4,"env":"prod"}""",
                },
            ["collection with a user's equal resource"] = new("DELETE /v1/items", deleted with { Status = 204 })
            {
                HasTwin = true,
                Header = "X-Tenant: test",
                Scope = "",
                Except = [(Column.Fleet, NotItsScope)],
            },
        };
    }

    private static Dictionary<string, GuardCase> Users()
    {
        const string Key = """POST /v1/keys {"name":"main","count":4}""";
        const string Keypad = """POST /v1/keypads {"name":"main","count":4}""";
        return new()
        {
            ["DELETE of another user's namesake"] =
                new("DELETE /v1/keys/main", new(200, null, "Site1 -bob/v1/keys/main")) { Given = Key, Own = Key, Header = Bob },
            ["another user's namesake without a scope"] =
                new($"PATCH /v1/keys/main {Price}", new(200, null, "Site1 ~bob/v1/keys/main"))
                {
                    Given = Key,
                    Own = Key,
                    Header = Bob,
                    Scope = "",
                },
            ["another user's namesake without an identity"] = new("DELETE /v1/keypads/main", new(200, "", "Site1 -bob/v1/keypads/main"))
            {
                Given = Keypad,
                Own = Keypad,
                Header = Bob,
                Except = [(Column.Fleet, new(409, "is another user's"))],
            },
            ["create of another user's name"] = new(Key, new(422, "another user's replicant")) { Given = Key, Header = Bob },
        };
    }

    private static Dictionary<string, GuardCase> Paths() => new()
    {
        ["rename"] = new($$"""PATCH {{Tea}} {"rename":"chai"}""", new(422, "would rename tea")),
        ["MOVE"] = new($"MOVE {Tea}", new(422, "keeps its path")) { Header = "Destination: /v1/items/chai" },
        ["MOVE onto a replica"] = new("MOVE /v1/items/chai", new(422, "only one of its sites"))
        {
            Header = $"Destination: {Tea}",
            Scope = "",
        },
        ["LOCK"] = new($"LOCK {Tea}", new(422, "its own lock token")),
        ["another spelling"] = new("DELETE /v1/items/TEA", TeaDeleted) { Except = [(Column.Divided, new(422, "another spelling"))] },
        ["another spelling without a scope"] =
            new("DELETE /v1/items/TEA", TeaDeleted) { Scope = "", Except = [(Column.Fleet, NotItsScope)] },
    };

    private static Dictionary<string, GuardCase> SiteBound() => new()
    {
        ["issued token"] = new($"PATCH {Tea}?state={TenantShop.IssuedToken} {Price}", new(422, "was issued by shop at Site1")),
        ["issued token with a default scope"] =
            new($"POST /v1/items?state={TenantShop.IssuedToken} {Mate}", new(422, "was issued by shop at Site1"))
            {
                Scope = "",
                HasDefaultScope = true,
                Except = [(Column.Divided, new(201, "", "Site1 +/v1/items/mate")), (Column.Fleet, new(201, "", "Site1 +/v1/items/mate"))],
            },
        ["site's token"] = new($"PATCH {Tea} {Price}", new(422, "siteTokens"))
        {
            Header = Session,

            // An edition has the user's name, and Site2 has no stand-in for it.
            Except = [(Column.Fleet, new(200, "follow in waves", $"Site1 ~{Tea}"))],
        },
        ["site's token for a collection"] = new("DELETE /v1/items", new(422, "siteTokens"))
        {
            Header = Session,
            Scope = "",
            Except = [(Column.Fleet, NotItsScope)],
        },
        ["site's token for a verbatim resource"] = new("PUT /v1/files/a {}", new(422, "siteTokens"))
        {
            Header = Session,
            Except =
            [
                (Column.Mergeable, new(422, "cannot be merged")), (Column.Divided, new(200, "", "Site1 +/v1/files/a")),
                (Column.Fleet, new(422, "byte for byte")),
            ],
        },
        ["place of data"] = new($$"""PUT {{Tea}}/stores {"url":"file://disk"}""", new(422, "valid at Site1 alone"))
        {
            Except = [(Column.Fleet, NoAction)],
        },
    };

    private static Dictionary<string, GuardCase> Profile() => new()
    {
        ["refused change"] = new($"PATCH {Tea}?lock {Price}", Locked),
        ["refused create"] = new($"POST /v1/items?lock {Mate}", Locked),
        ["refused deletion of a collection"] =
            new("DELETE /v1/items?lock", Locked) { Scope = "", Except = [(Column.Fleet, NotItsScope)] },
        ["refused verbatim resource"] = new("PUT /v1/files/a?lock {}", Locked)
        {
            Except =
            [
                (Column.Mergeable, new(422, "cannot be merged")), (Column.Divided, new(200, "", "Site1 +/v1/files/a")),
                (Column.Fleet, new(422, "byte for byte")),
            ],
        },
        ["refused dry run"] = new($"POST /v1/items?lock&dryRun=All {Mate}", Locked),
        ["dry run in another tenant"] = new($"PATCH {Tea}?dryRun=All&namespace=test {Price}", OtherTenant)
        {
            // The dry run of a divided resource is joined like a read, and meets no step of a write.
            Except = [(Column.Divided, new(200))],
        },
        ["dry run"] = new($"PATCH {Tea}?dryRun=All {Price}", new(200)),
        ["verbatim resource with a default scope"] = new("PUT /v1/files/a {}", new(200, "", "Site1 +/v1/files/a, Site2 +/v1/files/a"))
        {
            Scope = "",
            HasDefaultScope = true,
            Except =
            [
                (Column.Mergeable, new(422, "cannot be merged")), (Column.Divided, new(200, null, "Site1 +/v1/files/a")),
                (Column.Fleet, new(200, null, "Site1 +/v1/files/a")),
            ],
        },
        ["open task"] = new($"PATCH /v1/jobs/one {Price}", new(202, "task may", "Site1 ~/v1/jobs/one, Site2 ~/v1/jobs/one"))
        {
            Given = """POST /v1/jobs {"name":"one","count":4}""",
        },
    };

    private static Dictionary<string, GuardCase> Scopes() => new()
    {
        ["change with the scope"] = new($"PATCH {Tea} {Price}", TeaChanged),
        ["change without a scope"] = new($"PATCH {Tea} {Price}", TeaChanged) { Scope = "", Except = [(Column.Fleet, NotItsScope)] },
        ["deletion without a scope at the second site"] =
            new($"DELETE {Tea}", TeaDeleted) { Scope = "", At = "Site2", Except = [(Column.Fleet, NotItsScope)] },
        ["replacement without a scope"] = new($"PUT /v1/rules {Whole}", new(201, "", "Site1 ~/v1/rules/tea, Site2 ~/v1/rules/tea"))
        {
            Given = """PUT /v1/rules {"name":"tea","count":4,"price":3}""",
            Scope = "",
            Except = [(Column.Fleet, NotItsScope)],
        },
        ["write below a replica at one site"] =
            new($"POST {Tea}/notes {Mate}", new(201, "below a replicant", $"Site1 +{Tea}/notes/mate")) { Scope = "" },
    };
}

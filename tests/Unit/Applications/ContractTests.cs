using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Applications;
using Cheops.Agent.Applications.Kubernetes;
using Cheops.Agent.Applications.OpenStack;
using Cheops.Agent.Applications.Rest;
using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Agent.Interception;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Http;
using Cheops.Proto.Problems;

namespace Cheops.Tests.Unit.Applications;

/// <summary>What generic code relies on in every implementation of each interface of an application.</summary>
public sealed class ContractTests
{
    private static readonly ApplicationCatalog Catalog = KnownApplications.Catalog;

    private static readonly ApplicationRules[] All =
    [
        RestApplication.Plain, KubernetesApplication.AddTo(RestApplication.Plain), OpenStackApplication.AddTo(RestApplication.Plain),
        Catalog.DefaultRules, .. Catalog.Applications.Select(one => one.Rules).OfType<ApplicationRules>(),
    ];

    // Bodies of no application, which no part may understand or fail on.
    private static readonly string[] Foreign = ["", "<html>", "7", "[1]", "{}", """{"status":7,"metadata":[],"kind":{}}""", "{\"a\":"];

    private static readonly FieldPath Field = FieldConventions.Path("metadata.owners");
    private static readonly IWatchFormat?[] WatchFormats = [.. Catalog.WatchFormats.Select(one => one.Format)];

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static void Each<T>(IEnumerable<T?> parts, Action<T> check) where T : class
    {
        var present = parts.OfType<T>().ToArray();
        Assert.NotEmpty(present);
        Assert.All(present, check);
    }

    private sealed class Service(int status, string body) : IServiceClient
    {
        public Task<ServiceResponse> CallAsync(ServiceRequest request, CancellationToken cancellation) =>
            Task.FromResult(new ServiceResponse(status, Bytes(body)));
    }

    [Fact]
    public void Conventions_find_a_plain_id_and_a_plain_list() => Each(All.Select(rules => rules.Fields), fields =>
    {
        Assert.Equal("id", fields.Ids[0].Text);
        Assert.Contains("items", fields.Lists);
    });

    [Fact]
    public void Resource_rules_see_nothing_in_foreign_bodies() => Each(All.Select(rules => rules.Resources), rules =>
    {
        Assert.True(Termination.IsTerminating(rules, Bytes("""{"order":{"status":"Deleting"}}""")));
        foreach (var body in Foreign.Select(Bytes))
        {
            Assert.False(Termination.IsTerminating(rules, body));
            Assert.False(Termination.IsGone(rules, body));
            Assert.Equal(body, rules.WithoutControllerFields(body, body).ToArray());
        }
    });

    [Theory]
    [InlineData("""{"metadata":{"deletionTimestamp":"2030-01-01T00:00:00Z"}}""")]
    [InlineData("""{"server":{"status":"ACTIVE","OS-EXT-STS:task_state":"deleting"}}""")]
    public void A_service_without_a_profile_gets_the_guesses_that_the_plain_rules_lack(string body)
    {
        Assert.True(Termination.IsTerminating(ProfileLoader.Combine([], out _).For("shop").Rules.Resources, Bytes(body)));
        Assert.False(Termination.IsTerminating(RestApplication.Plain.Resources, Bytes(body)));
    }

    // Identities are stored, so their order must never change.
    [Fact]
    public void The_default_tries_its_fields_in_a_fixed_order()
    {
        var fields = Catalog.DefaultRules.Fields;
        Assert.Equal("id uuid metadata.name", string.Join(' ', fields.Ids));
        Assert.Equal("metadata.uid created_at createdAt", string.Join(' ', fields.Identities));
        Assert.Equal("metadata.creationTimestamp created_at createdAt created", string.Join(' ', fields.CreationTimes));
    }

    [Fact]
    public void Write_rules_merge_objects_and_read_no_meaning_into_foreign_errors() => Each(All.Select(rules => rules.Writes), rules =>
    {
        var resource = Bytes("""{"a":1,"b":{"c":[1,2]}}""");
        foreach (var type in (string[])["", "application/json", "application/merge-patch+json", "application/apply-patch+yaml"])
        {
            Assert.True(Representation.Covers(rules, resource, resource, type));
            Assert.True(Representation.Covers(rules, resource, Bytes("""{"a":1,"d":null}"""), type));
            Assert.False(Representation.Covers(rules, resource, Bytes("""{"a":2}"""), type));
        }

        Assert.False(rules.ResetsOmittedFields("application/merge-patch+json"));
        if (rules.DeletionConfirmed() is { } confirmation) Assert.IsType<JsonObject>(JsonNode.Parse(confirmation));
        if (rules.DeleteBody(Field, "/a?b=c", "u\"1") is { } body) Assert.Equal("u\"1", JsonFields.Read(Field, body));
        Assert.DoesNotContain(Foreign, error => rules.IsAlreadyExists(error) || rules.MayLackCapacity(error, isNamedByClient: false));
        Assert.True(rules.MayLackCapacity("Quota exceeded", isNamedByClient: true));
        Assert.False(rules.MayLackCapacity("it already exists", isNamedByClient: true));
    });

    [Fact]
    public void Binary_formats_leave_json_alone() => Each(All.Select(rules => rules.BinaryFormat), format =>
    {
        Assert.DoesNotContain(Bytes("{[\" \t\r\n-0123456789tfn"), format.MayStartWith);
        foreach (var body in Foreign.Select(Bytes))
        {
            Assert.False(format.Recognizes(body));
            Assert.Null(format.ReadHead(body));
            Assert.Null(format.WithId(body, "a"));
            Assert.Null(format.WithIdentity(body, "a"));
            Assert.Null(format.Fit(body, body, new BodyChanges([Field])));
            Assert.False(format.Search([new FieldValue(Field, "a")]).Feed(body));
        }
    });

    [Fact]
    public void Owner_rules_keep_a_body_that_names_none() => Each(All.Select(rules => rules.Owners), rules =>
    {
        foreach (var (body, isPatch) in from text in Foreign from isPatch in (bool[])[false, true] select (Bytes(text), isPatch))
        {
            Assert.Empty(rules.In(Field, body, isPatch));
            Assert.False(rules.ArePatched(Field, body));
            Assert.Equal(body, rules.Put(Field, body, body, isPatch, default, _ => "here").ToArray());
        }

        Assert.All(rules.PathsOf(new OwnerReference("v1", "Box", "b", "1"), "c"), path => Assert.Matches("^/.+/b$", path));
    });

    [Fact]
    public void Status_rules_keep_a_foreign_representation() => Each(All.Select(rules => rules.Status), rules =>
    {
        const string Order = """{"id":7,"status":"open"}""";
        var whole = JsonNode.Parse(Order)!;
        rules.AddShare(whole, JsonNode.Parse(Order));
        rules.AddShare(whole, null);
        rules.HoldUnfinished(whole);
        Assert.Equal(Order, whole.ToJsonString());
        Assert.Null(rules.CombineCells("tea", "tea"));
        Assert.NotEqual("7", rules.PlaceholderCell(JsonElement.Parse("{}"), "7"));
    });

    [Fact]
    public async Task Discovery_keeps_a_served_collection_and_invents_no_other()
    {
        foreach (var discovery in All.Select(rules => rules.Discovery).OfType<IApiDiscovery>())
        {
            const string Collection = "/apis/g/v1/boxes";
            Assert.Equal(Collection, await discovery.FindServedAsync(Collection, 8..10, _ => Responds(200)));
            Assert.Equal(Collection, await discovery.FindServedAsync(Collection, 8..10, _ => Task.FromResult<ServiceResponse?>(null)));
            Assert.Null(await discovery.FindServedAsync(Collection, 8..10, _ => Responds(404)));
            Assert.StartsWith(Collection, discovery.KindProbe(Collection), StringComparison.Ordinal);
        }

        static Task<ServiceResponse?> Responds(int status) => Task.FromResult<ServiceResponse?>(new(status, default));
    }

    [Fact]
    public async Task A_front_proxy_recognizes_its_own_headers_and_believes_no_foreign_response()
    {
        foreach (var proxy in All.Select(rules => rules.FrontProxy).OfType<IFrontProxy>())
        {
            var (headers, user) = (new FieldLines(), new UserIdentity("ann", ["devs"]) { Uid = "1", Extra = [new("a:b", "c")] });
            proxy.AddUser(headers, user);
            proxy.AddAttributes(headers, user);
            var edits = new HeadEdits();
            proxy.RemoveUserHeaders(edits);
            Assert.Contains("ann", Encoding.ASCII.GetString(headers.Written), StringComparison.Ordinal);
            foreach (var name in HeaderLines.Names(headers.Written))
            {
                Assert.True(proxy.IsUserHeader(name.ToLowerInvariant()));
                var isRemovedByName = edits.RemovedNames.Any(removed => Ascii.EqualsIgnoreCase(removed, name));
                Assert.True(isRemovedByName || (edits.Removed & KnownFields.Resolve(Bytes(name)).Bit()) != 0, name);
            }

            Assert.False(proxy.IsUserHeader("Authorization"));
            await Assert.ThrowsAsync<IOException>(() => proxy.FindUserAsync(new Service(200, "<html>"), "shop", "t", default));
        }
    }

    [Fact]
    public async Task An_identity_provider_keeps_the_users_token_and_believes_no_foreign_response()
    {
        foreach (var provider in All.Select(rules => rules.Identity).OfType<IIdentityProvider>())
        {
            // A header that is not known as a credential would be recorded in clear.
            Assert.True(CredentialNames.Has(provider.TokenHeader));
            var delegated = provider.Delegate(Bytes($"{provider.TokenHeader}: user\r\n"), Bytes($"{provider.TokenHeader}: own\r\n"));
            Assert.Equal("user", HeaderLines.ValueOf(delegated.Span, provider.TokenHeader));
            Assert.Null(provider.WhyNotDelegated("PUT", "/orders/7", Bytes("{}")));
            Assert.False(await provider.AcceptsAsync(new Service(401, ""), "t", default));
            Assert.Empty(await provider.FindProjectAsync(new Service(401, ""), "t", default));
            await Assert.ThrowsAsync<IOException>(() => provider.FindProjectAsync(new Service(200, "<html>"), "t", default));
        }
    }

    [Fact]
    public void A_credential_format_refuses_a_foreign_file_without_quoting_it() => Each(Catalog.CredentialFormats, format =>
    {
        foreach (var text in (string[])["", "hunter2", "PASSWORD=hunter2"])
        {
            Assert.False(format.TryRead(text, out _, out var mistake));
            Assert.NotEmpty(mistake);
            Assert.DoesNotContain("hunter2", mistake, StringComparison.Ordinal);
        }
    });

    [Fact]
    public void An_error_format_writes_all_members_of_a_problem() => Each(Catalog.ErrorFormats.Select(one => one.Format), format =>
    {
        var problem = new Problem { Kind = "k", Title = "t", Status = 409, Detail = "d", Stage = Stage.Plan, RetrySafe = true };
        var body = Encoding.UTF8.GetString(format.Write(problem with { Site = "Site1", Members = [("target", "Site2")] }).Span);
        if (body.StartsWith('"'))
        {
            Assert.Equal("t: d (Cheops at Site1: 409 k)", JsonSerializer.Deserialize<string>(body));
            return;
        }

        if (format.MediaType.EndsWith("xml", StringComparison.Ordinal))
            body = System.Xml.Linq.XElement.Parse(body).Element("Problem")!.Value;
        else
            Assert.EndsWith("json", format.MediaType, StringComparison.Ordinal);
        Assert.Equal(
            "urn:cheops:problem:k t d Site1 plan Site2",
            string.Join(' ', "type title detail site stage target".Split(' ').Select(name => ResponseText.TextIn(body, name))));
    });

    [Fact]
    public void A_watch_format_reads_the_versions_and_events_that_it_writes() => Each(WatchFormats, format =>
    {
        var joint = JointVersion.None.With("Site1", new SiteVersion(Shown.All, 5)).ToString();
        var exact = format.ExactQuery(joint).Split('&').Select(one => (one.Split('=')[0], one.Split('=')[1]));
        Assert.Equal(new RequestedVersion(joint, IsSpecific: true, IsExact: true), format.VersionIn(exact));
        Assert.Equal(RequestedVersion.None, format.VersionIn([("limit", "1")]));
        Assert.True(format.NamesJointVersion(Bytes($"/boxes?{format.ExactQuery(joint)}")));
        Assert.False(format.NamesJointVersion(Bytes($"/boxes?{format.ExactQuery("15")}")));
        var options = format.ReadOptions([.. format.ChangesQuery(5).Split('&'), "color=red"]);
        Assert.Equal(("5", true, false), (options.Version.Text, options.WantsBookmarks, options.BeginsWithState));
        Assert.Equal(["color=red"], options.OtherParameters.ToArray());

        var writer = format.CreateWriter(null, null);
        var change = Written(output => writer.Write("Site1", format.OfElement("{}"u8, Bytes("{}"), null), "Site1", "7", output));
        var bookmark = Written(output => writer.WriteBookmark("{}"u8, "8", endsState: false, output));
        Assert.Equal((WatchEventKind.Changed, 7), (change.Kind, change.Version));
        Assert.Equal((WatchEventKind.Bookmark, 8), (bookmark.Kind, bookmark.Version));
        Assert.Equal(WatchEventKind.Expired, Written(output => writer.WriteExpired("too old", output)).Kind);
        Assert.Equal(WatchEventKind.Changed, format.OfResource(change.Resource).Kind);
        Assert.Null(format.Read(Bytes("{}")));

        var sent = Written(output => writer.Write("Site1", change, "Site1", joint, output)).Resource;
        var (filter, own) = (format.CreateVersionFilter("Site1"), new ArrayBufferWriter<byte>());
        filter.Feed(sent.Span, own);
        filter.Complete(own);
        Assert.Equal((sent.Length, 5), (own.WrittenCount, ElementFields.NumberAt(own.WrittenSpan, format.VersionField.AsSpan())));

        WatchEvent Written(Action<IBufferWriter<byte>> write)
        {
            var output = new ArrayBufferWriter<byte>();
            write(output);
            return format.Read(output.WrittenMemory)!;
        }
    });
}

using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Api;

/// <summary>The API's records: their shape, how they are read, and what other readers get of them.</summary>
public sealed class ContractTests
{
    private const string Secret = "hush";

    private static readonly Type[] Records =
    [
        .. typeof(ApiBody).Assembly.GetTypes().Where(type => type.Namespace == typeof(ApiBody).Namespace && !type.IsAbstract
            && (type.IsSubclassOf(typeof(ApiBody)) || type.Name.EndsWith("Info", StringComparison.Ordinal))),
    ];

    [Fact]
    public void Every_body_is_in_the_context()
    {
        var bodies = Records.Select(Activator.CreateInstance).OfType<ApiBody>().ToArray();
        Assert.NotEmpty(bodies);
        Assert.All(bodies, body => Assert.StartsWith("{", ApiJson.Print(body), StringComparison.Ordinal));
    }

    // The generator ignores the initializer of an init-only property, and each struct costs the executable a set of generic types.
    [Fact]
    public void Properties_have_setters_and_few_kinds_of_structs()
    {
        Type[] structs =
            [typeof(bool), typeof(bool?), typeof(long), typeof(long?), typeof(double), typeof(double?), typeof(DateTimeOffset)];
        Assert.All(Records.SelectMany(record => record.GetProperties(BindingFlags.Public | BindingFlags.Instance)), property =>
        {
            Assert.DoesNotContain(typeof(IsExternalInit), property.SetMethod!.ReturnParameter.GetRequiredCustomModifiers());
            if (property.PropertyType.IsValueType) Assert.Contains(property.PropertyType, structs);
        });
    }

    [Fact]
    public void Missing_members_have_their_defaults_and_unknown_ones_are_passed_over()
    {
        var status = ApiJson.TryRead<StatusResponse>("""{"later":{"a":[null]},"alerts":[{"name":"A","later":1}]}""")!;
        Assert.Equal("", status.Summary);
        Assert.Empty(status.Waiting);
        var alert = Assert.Single(status.Alerts);
        Assert.Equal(("A", null, 0), (alert.Name, alert.Peer, alert.Commands.Length));
    }

    [Theory]
    [InlineData("")]
    [InlineData("null")]
    [InlineData("[]")]
    [InlineData("{}")]
    [InlineData("""{"sites":[""")]
    [InlineData("""{"sites":[]} more""")]
    [InlineData("""{"sites":null}""")]
    [InlineData("""{"sites":[null]}""")]
    [InlineData("""{"sites":[],"site":"\ud800"}""")]
    [InlineData("""{"sites":[],"time":"then"}""")]
    [InlineData("""{"sites":[{"name":"A","self":true,"state":null,"services":{}}]}""")]
    [InlineData("""{"sites":[{"name":"A","self":true,"state":"up","services":{"shop":null}}]}""")]
    [InlineData("""{"sites":[{"name":"A","self":true,"state":"up","services":{},"unreachable":[null]}]}""")]
    [InlineData("""{"sites":[{"name":"A","self":true,"state":"up","services":{},"heardSecondsAgo":"long"}]}""")]
    public void A_malformed_body_is_no_record(string body) => Assert.Null(ApiJson.TryRead<SitesResponse>(body));

    [Fact]
    public void A_list_is_redacted_and_written_element_by_element()
    {
        var (made, written) = (0, 0);
        var operations = Enumerable.Range(0, 3).Select(_ =>
        {
            made++;
            return new OperationInfo { Problem = Secret };
        });
        var list = new OperationsResponse { Operations = operations };
        Confidential.Redact(list);
        Assert.Equal(0, made);
        list.Operations = list.Operations.Select(operation =>
        {
            Assert.Equal((++written, Confidential.Hidden), (made, operation.Problem));
            return operation;
        });
        ApiJson.Write(list);
        Assert.Equal((3, 3), (made, written));
    }

    [Fact]
    public void Only_a_reader_who_may_change_something_gets_values()
    {
        var reader = new ApiRequest(HttpMethod.Get, "/", [], MayChange: true);
        Assert.All(WithSecrets(), body => Assert.Contains(Secret, TextFor(body, reader), StringComparison.Ordinal));
        foreach (var other in (ApiRequest?[])[null, reader with { MayChange = false }])
            Assert.All(WithSecrets(), body => Assert.DoesNotContain(Secret, TextFor(body, other), StringComparison.Ordinal));
    }

    [Fact]
    public void The_words_of_a_move_are_not_taken_for_a_query() => Assert.Contains(
        "move /a?b to Site2",
        TextFor(new OperationInfo { Request = "move /a?b to Site2", HasOwnWords = true }, null),
        StringComparison.Ordinal);

    private static string TextFor(ApiBody body, ApiRequest? reader) => Encoding.UTF8.GetString(ApiAnswer.Json(200, body, reader).Body.Span);

    private static ApiBody[] WithSecrets()
    {
        static Dictionary<string, ReplicaInfo> Replicas() => new() { ["A"] = new() { Detail = Secret, OwnFields = [Secret] } };
        static NeedInfo Need() => new() { Path = Secret, IsPathConfidential = true };
        static ConflictInfo Conflict() => new() { Lost = new() { Value = Secret }, Kept = new() { Value = Secret } };
        static ProgressResponse Progress() => new() { Reason = Secret, Response = Secret };
        static OperationInfo Operation() =>
            new() { Request = $"PUT /a?{Secret}", Problem = Secret, Sites = { ["A"] = new() { Answer = Secret, Waits = Secret } } };

        return
        [
            new ReplicantsResponse { Replicants = [new() { Replicas = Replicas() }] },
            new ReplicantResponse { Replicas = Replicas(), Needs = [Need()], NeededBy = [Need()], Operations = [Operation()] },
            new CheckResponse { Replicants = [new() { Sites = { ["A"] = new() { Detail = Secret } } }] },
            new RepairResponse { Sites = { ["A"] = new() { Detail = Secret } } },
            new OperationsResponse { Operations = [Operation()] },
            Operation(),
            new ConflictsResponse { Conflicts = [Conflict()] },
            Conflict(),
            new RestorePreviewResponse { Conflicts = [new() { Removes = [Secret], Sets = [Secret], Note = Secret }] },
            new CommandsResponse { Commands = [Progress()] },
            Progress(),
        ];
    }
}

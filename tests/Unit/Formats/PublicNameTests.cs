using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;
using System.Text;
using Cheops.Agent.Api;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Health;
using Cheops.Agent.Hosting;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Requests;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;
using Cheops.Proto.Scopes;
using Cheops.Store.Contents;
using Cheops.Tests.Unit.Architecture;
using Microsoft.Extensions.Logging;

namespace Cheops.Tests.Unit.Formats;

/// <summary>The names by which programs tell errors, metrics and events of the log apart.</summary>
public sealed class PublicNameTests
{
    private readonly Transcript _golden = new();

    [Fact]
    public void Each_problem_of_replication_keeps_its_type_title_and_status()
    {
        var (id, key, result) = (new OperationId(7), new ReplicantKey("shop", "/v1/tags", "red"), new ServiceResult(409, "", "why"));
        Add("not replicable", ReplicationProblems.NotReplicable("why"));
        foreach (var error in Enum.GetValues<GroupError>())
            Add($"not committed, error {(int)error}", ReplicationProblems.NotReplicated(new(error, "why"), id));
        Add("perhaps committed", ReplicationProblems.NotReplicated(new(GroupError.Unknown, "why", false), id));
        Add("undecided", ReplicationProblems.Undecided(id, "why", 504));
        Add("refused beforehand", ReplicationProblems.RefusedInPreflight(new("Site2", 409, "why", true)));
        Add("not adopted", ReplicationProblems.NotAdopted("why"));
        Add("another resource", ReplicationProblems.NameConflict(key, new("Site2", default, Detail: "size"), "'command'", "at Site1"));
        Add("not executed", ReplicationProblems.NotExecuted(id, result));
        Add("no replica", ReplicationProblems.NoReplicaHere("why"));
        Add("replica lost", ReplicationProblems.ReplicaLost("why"));
        Add("old agent", ReplicationProblems.UpgradeFirst("why"));
        Add("unconfirmed", ReplicationProblems.Unconfirmed(id, result));
        Add("accepted elsewhere", ReplicationProblems.DecidedElsewhere(id, Decision.Accepted, "Site2", 201, false));
        Add("refused elsewhere", ReplicationProblems.DecidedElsewhere(id, Decision.Refused, "Site2", 422, true));
        Add("refused elsewhere with 401", ReplicationProblems.DecidedElsewhere(id, Decision.Refused, "Site2", 401, true));
        Add("not executed elsewhere", ReplicationProblems.DecidedElsewhere(id, Decision.NotExecuted, "Site2", 503, false));
        Add("body too large", ReplicationProblems.BodyNotStored(new(ContentError.TooLarge, "why")));
        Add("no room for the body", ReplicationProblems.BodyNotStored(new(ContentError.Full, "why")));
        Add("malformed body", ReplicationProblems.BadBody(new(HttpRefusal.InvalidChunkSize)));
        Add("no such body", ReplicationProblems.NoContent("Site1", "hash"));
        _golden.Check("problems");

        void Add(string title, Problem problem) => _golden.Add(
            title + (problem.AlreadyExists ? "; exists already" : "") + (problem.RetryAfter > 0 ? $"; after {problem.RetryAfter} s" : ""),
            Encoding.UTF8.GetString((problem with { Site = "Site1", Service = "shop" }).ToJson().Span).TrimEnd());
    }

    // Whoever renames a member has to keep its word by a mapping, and to pin the mapping here in place of the names.
    [Fact]
    public void Members_of_enums_whose_names_are_printed_keep_their_names()
    {
        Add<GroupError>("'reason' of a group's errors");
        Add<PlanRefusalKind>("'reason' of a refused plan, and 'kind' in explain");
        Add<ScopeErrorKind>("'kind' of a scope's error in explain");
        Add<HttpRefusal>("the label 'reason' of cheops_http_refusals_total");
        Add<Decision>("'decision' of an operation in camel case, and in errors in lower case");
        Add<OperationKind>("'kind' of an operation, in lower case");
        Add<SiteState>("'state' of a site in sites, explain and errors, in lower case");
        _golden.Add("'stage' of an error", string.Join(' ', Enum.GetValues<Stage>().Select(Problem.NameOf)));
        _golden.Check("enum-words");

        void Add<T>(string where)
            where T : struct, Enum => _golden.Add(where, string.Join(' ', Enum.GetNames<T>()));
    }

    [Fact]
    public void Metrics_keep_their_names_types_and_labels()
    {
        var time = new Microsoft.Extensions.Time.Testing.FakeTimeProvider();
        var metrics = new MetricsWriter();
        InterceptionMetrics.Write(metrics, []);
        ProcessMetrics.Write(metrics, "0.1.0", "Site1", time.GetUtcNow());
        CollaborationMetrics.Write(metrics, new PlanCounters(), new CallCounters(time), null);
        SiteMetrics.Write(metrics, [], time.GetUtcNow());
        Gauges.Write(metrics, new Vitals("Site1", time.GetUtcNow(), TimeSpan.Zero) { Readiness = new(true, ["shop"], false) });
        var lines = Encoding.UTF8.GetString(metrics.Written.Span).Split('\n');
        _golden.AddSet("types", lines.Where(line => line.StartsWith("# TYPE ", StringComparison.Ordinal)).Select(line => line[7..]));
        _golden.AddSet("samples", lines.Where(line => line.StartsWith("cheops_", StringComparison.Ordinal)));

        // The metrics of links and pools are written only by an agent that runs, so their names are taken from its text constants.
        _golden.AddSet("all names that begin with cheops_", TextConstants().Where(text => !text.EndsWith('_')
            && text.StartsWith("cheops_", StringComparison.Ordinal) && text.All(one => one == '_' || char.IsAsciiLetterLower(one))));
        _golden.Check("metrics");
    }

    [Fact]
    public void Events_of_the_log_keep_their_ids_names_and_levels()
    {
        const BindingFlags All = BindingFlags.DeclaredOnly | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Static
            | BindingFlags.Instance;
        _golden.AddSet("id, name, level (None: chosen for each event), members", Product.AgentTypes
            .SelectMany(type => type.GetMethods(All))
            .SelectMany(method => method.GetCustomAttributes<LoggerMessageAttribute>(), (method, one) =>
                $"{one.EventId,4} {one.EventName} {one.Level} {string.Join(' ', MembersOf(method))}"));
        _golden.AddSet("notices of replication", Product.AgentTypes
            .Where(type => type.IsSubclassOf(typeof(Notice)) && !type.IsAbstract).Select(type => type.Name));
        _golden.AddSet("alerts", AlertRules.All.Select(rule => $"{rule.Name} {rule.Severity} {rule.Topic}"));
        _golden.Check("log-events");

        static IEnumerable<string?> MembersOf(MethodInfo method) => method.GetParameters()
            .Where(one => one.ParameterType != typeof(ILogger) && one.ParameterType != typeof(LogLevel)).Select(one => one.Name);
    }

    private static IEnumerable<string> TextConstants() => Product.Agent.SelectMany(TextConstants).Distinct();

    private static IEnumerable<string> TextConstants(Assembly assembly)
    {
        using var image = new PEReader(File.OpenRead(assembly.Location));
        var reader = image.GetMetadataReader();
        for (var text = MetadataTokens.UserStringHandle(1); !text.IsNil; text = reader.GetNextHandle(text))
            yield return reader.GetUserString(text);
    }
}

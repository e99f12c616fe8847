using System.Collections.Immutable;
using Cheops.Agent.Hosting;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Status;
using Cheops.Proto.Operations;
using Cheops.Tests.Unit.Architecture;
using Cheops.Tests.Unit.Replication;

namespace Cheops.Tests.Unit.Support;

/// <summary>The log's lines for the events of replication.</summary>
public sealed class ReplicationLogTests
{
    private static readonly OperationView Change = new(
        new Operation
        {
            Id = new OperationId(1),
            Kind = OperationKind.Update,
            RetrySafety = RetrySafety.Idempotent,
            Origin = "Site1",
            Replicant = new ReplicantKey("shop", "/v1/tags", "red"),
            Resource = "tags",
            Method = "PUT",
            Target = "/v1/tags/red",
        },
        1,
        "Site1",
        ["Site1", "Site2"]);

    // One value for each type that a notice has among its parameters.
    private static readonly object[] Samples =
    [
        Change, Change.Id, Change.Key, Change.Sites, "a text", 409, 7L, true, TimeSpan.FromMinutes(1), new IOException("an error"),
        ImmutableArray.Create(("Site2", 1, 2)), Division.Parse("Site1=1, Site2=1; spec.replicas=4")!, new GroupId(7),
    ];

    private static Notice SampleOf(Type type)
    {
        var constructor = type.GetConstructors().Single();
        var arguments = constructor.GetParameters().Select(parameter => Samples.FirstOrDefault(parameter.ParameterType.IsInstanceOfType)
            ?? throw new InvalidOperationException($"add a sample for {type.Name}.{parameter.Name}"));
        return (Notice)constructor.Invoke([.. arguments]);
    }

    [Fact]
    public void Every_type_of_notice_has_a_line_of_its_own()
    {
        var lines = Product.AgentTypes
            .Where(type => type.IsSubclassOf(typeof(Notice)) && !type.IsAbstract)
            .ToDictionary(type => type.Name, type => ReplicationLog.LineFor(SampleOf(type), "Site1"));

        // A notice without a line is logged by the name of its type.
        Assert.NotEmpty(lines);
        Assert.All(lines, line => Assert.DoesNotContain(line.Key, line.Value, StringComparison.Ordinal));
        Assert.Distinct(lines.Values);
    }

    [Fact]
    public void Notices_are_logged_and_other_events_are_not()
    {
        var (context, lines) = (ExecutionBench.ContextOf("Site1", ProfileLoader.Combine([], out _), null!), new List<string>());
        ReplicationLog.Subscribe(context, (name, line) => lines.Add($"{name}: {line}"));
        context.Events.Publish(new OperationDecided(Change, null));
        context.Events.Publish(new OperationWaiting(Change, "it is busy"));
        Assert.Equal([$"OperationWaiting: operation {Change.Id} on {Change.Key} waits at Site1: it is busy. The agent will retry"], lines);
    }

    [Fact]
    public void A_refusal_in_a_fleet_names_no_list_of_operations()
    {
        var copy = new Operation
        {
            Id = Change.Id,
            Kind = OperationKind.Create,
            RetrySafety = RetrySafety.Idempotent,
            Operator = Operation.OfFleet,
            Origin = "Site1",
            Replicant = Change.Key,
            Resource = "tags",
            Method = "POST",
            Target = "/v1/tags",
        };
        var line = ReplicationLog.LineFor(new OperationRefused(new(copy, 0, "Site1", ["Site2"]), 409, IsInDoubt: false), "Site2");
        Assert.Contains("'cheops fleets'", line, StringComparison.Ordinal);
        Assert.DoesNotContain("cheops operations", line, StringComparison.Ordinal);
    }
}

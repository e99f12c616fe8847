using System.Collections.Immutable;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Proto.Operations;
using CsCheck;

namespace Cheops.Tests.Unit.Replication;

/// <summary>What a repair at Site1 plans, for every trigger and whatever the other sites have.</summary>
public sealed class RepairPlannerTests
{
    private const string Self = "Site1";
    private const int Cases = 500;

    private static readonly ReplicantKey Key = new("shop", "/v1/tags", "red");

    // A refused read ends every plan, so it is the rarest condition.
    private static readonly Gen<ReplicaCondition> Conditions = Gen.Int[0, 10].Select(number => number switch
    {
        < 2 => ReplicaCondition.Unknown,
        < 4 => ReplicaCondition.Missing,
        < 6 => ReplicaCondition.Same,
        < 10 => ReplicaCondition.Differs,
        _ => ReplicaCondition.Refused,
    });

    private static readonly Gen<Situation> Situations = Gen.Select(
        Gen.Select(Conditions, Gen.Int[0, 3], Gen.Bool, Gen.Bool).Array[1, 4],
        Gen.Bool,
        (sites, saysReplace) => new Situation(
            [.. sites.Select((site, at) => new Other($"Site{at + 2}", site.Item1, site.Item2 > 0, site.Item3, site.Item4))], saysReplace));

    private sealed record Other(string Site, ReplicaCondition Condition, bool IsReplica, bool IsRecorded, bool HasRefusedChange)
    {
        public bool HasResource => Condition is ReplicaCondition.Same or ReplicaCondition.Differs;

        public bool HasDifferingReplica => Condition == ReplicaCondition.Differs && IsReplica;

        public bool HasAnotherResource => Condition == ReplicaCondition.Differs && !IsReplica;

        public ReplicaObservation Observation =>
            HasResource ? new(Site, Condition, IsReplica, $"seen-{Site}", $"uid-{Site}") : new(Site, Condition);
    }

    private sealed record Situation(ImmutableArray<Other> Others, bool SaysReplace)
    {
        public ReplicantRecord Record { get; } = RecordAt([Self, .. Others.Where(other => other.IsRecorded).Select(other => other.Site)]);

        public RepairPlan Plan(RepairTrigger trigger) => RepairPlanner.Plan(
            Self,
            Record,
            [.. Others.Select(other => other.Observation)],
            RepairPolicy.Of(trigger),
            SaysReplace,
            [.. Others.Where(other => other.HasRefusedChange).Select(other => other.Site)]);

        public override string ToString() => $"--replace={SaysReplace}\n{string.Join('\n', Others)}";
    }

    public static TheoryData<string> Triggers => [.. Enum.GetNames<RepairTrigger>()];

    private static ReplicantRecord RecordAt(params string[] sites) => new()
    {
        Key = Key,
        Resource = "tags",
        Group = default,
        CreatedBy = new OperationId(1),
        LocalIds = sites.ToImmutableSortedDictionary(site => site, site => $"recorded-{site}"),
        Identities = sites.ToImmutableSortedDictionary(site => site, site => $"recorded-uid-{site}"),
    };

    [Theory]
    [InlineData(nameof(RepairTrigger.RepairCommand), true, "Site2 Site3")]
    [InlineData(nameof(RepairTrigger.AdoptCommand), true, "Site3")]
    [InlineData(nameof(RepairTrigger.AdoptCommand), false, null)]
    [InlineData(nameof(RepairTrigger.ScopedWrite), true, null)]
    public void Only_an_operator_who_replaces_a_resource_ties_and_overwrites_it(string trigger, bool saysReplace, string? overwritten)
    {
        var record = RecordAt(Self, "Site2");
        var request = new RepairRequest(Enum.Parse<RepairTrigger>(trigger), null!, record) { ReplacesOthers = saysReplace };
        ImmutableArray<ReplicaObservation> seen =
        [
            new("Site2", ReplicaCondition.Differs, IsReplica: true, "2"),
            new("Site3", ReplicaCondition.Differs, IsReplica: false, "3"),
            new("Site4", ReplicaCondition.Same, IsReplica: false, "4"),
        ];
        var plan = RepairPlanner.Plan(Self, request, record, seen, whyNeverCopied: "");
        Assert.Equal(overwritten, plan.Refusal is null ? string.Join(' ', plan.Overwritten.Select(site => site.Site)) : null);
        Assert.Equal(overwritten is null ? "" : "Site3 Site4", string.Join(' ', plan.Tied));
    }

    [Fact]
    public void A_container_that_a_site_had_before_is_unconfirmed_unless_its_agent_is_old()
    {
        var before = RecordAt(Self, "Site2");
        var plan = new RepairPlan(RecordAt(Self, "Site2", "Site3", "Site4")) { Tied = ["Site3", "Site4"] };
        plan = RepairPlanner.WithUnconfirmed(plan, before, RepairPlanner.SitesThatHadIt(Self, plan, [], hadSelf: false), ["Site4"]);
        Assert.Equal(["Site3"], plan.Record.LocalIds.Keys.Where(plan.Record.IsUnconfirmedAt));
        Assert.Equal("Site4", plan.TakenOver);
    }

    // These two restate the table of who may repair what, so that a change of RepairPolicy fails here.
    // The planner is told the wrong site as it is told the refusing ones.
    private static bool MayOverwrite(RepairTrigger trigger, Other other) =>
        trigger == RepairTrigger.RepairCommand
        || (trigger is RepairTrigger.RefusedChange or RepairTrigger.ReturnCommand or RepairTrigger.SiteCommand or RepairTrigger.Drift
            && other.HasRefusedChange);

    private static bool MayReplace(RepairTrigger trigger, Situation situation) =>
        situation.SaysReplace && trigger is RepairTrigger.AdoptCommand or RepairTrigger.RepairCommand or RepairTrigger.ReturnCommand;

    [Theory]
    [MemberData(nameof(Triggers))]
    public void Differing_replicas_are_overwritten_exactly_when_the_trigger_allows_it_for_each_of_them(string name)
    {
        var trigger = Enum.Parse<RepairTrigger>(name);
        Situations.Sample(
            situation =>
            {
                var plan = situation.Plan(trigger);
                var differing = situation.Others.Where(other => other.HasDifferingReplica).ToArray();
                var isAllowed = plan.Refusal is null && differing.Length > 0 && differing.All(other => MayOverwrite(trigger, other));
                Assert.Equal(isAllowed, plan.Overwrites);
                Assert.DoesNotContain(differing, other => plan.CopyTo.Contains(other.Site));
            },
            Cases);
    }

    [Theory]
    [MemberData(nameof(Triggers))]
    public void Another_resource_of_the_name_is_replaced_only_by_a_command_that_says_so(string name)
    {
        var trigger = Enum.Parse<RepairTrigger>(name);
        Situations.Sample(
            situation =>
            {
                var (plan, mayReplace) = (situation.Plan(trigger), MayReplace(trigger, situation));
                if (plan.Refusal is not null) return;
                Assert.Equal(mayReplace ? NameConflictPolicy.Replace : NameConflictPolicy.AdoptIfEqual, plan.OnConflict);
                foreach (var other in situation.Others.Where(other => other.HasAnotherResource))
                {
                    Assert.True(mayReplace);
                    Assert.Contains(other.Site, plan.CopyTo);
                }
            },
            Cases);
    }

    [Theory]
    [MemberData(nameof(Triggers))]
    public void Every_site_either_ends_as_a_holder_or_gets_a_copy(string name) => Situations.Sample(
        situation =>
        {
            var plan = situation.Plan(Enum.Parse<RepairTrigger>(name));
            if (plan.Refusal is not null) return;
            Assert.Equal($"recorded-{Self}", plan.Record.LocalIds[Self]);
            Assert.Equal(plan.Record.LocalIds.Keys, plan.Record.Identities.Keys);
            foreach (var other in situation.Others)
            {
                var localId = other switch
                {
                    { HasResource: true, HasAnotherResource: false } => other.Observation.LocalId,
                    { Condition: ReplicaCondition.Unknown, IsRecorded: true } => situation.Record.LocalIds[other.Site],
                    _ => null,
                };
                Assert.Equal(localId, plan.Record.LocalIds.GetValueOrDefault(other.Site));
                Assert.Equal(localId is null, plan.CopyTo.Contains(other.Site));
            }

            var hasNewHolder = plan.Record.LocalIds.Keys.Except(situation.Record.LocalIds.Keys).Any();
            Assert.Equal(hasNewHolder || !plan.CopyTo.IsEmpty, plan.RecordsAdoption);
        },
        Cases);

    [Theory]
    [MemberData(nameof(Triggers))]
    public void A_failure_is_void_only_at_a_site_that_is_equal_or_is_overwritten(string name) => Situations.Sample(
        situation =>
        {
            var plan = situation.Plan(Enum.Parse<RepairTrigger>(name));
            var equal = situation.Others.Where(other => other.Condition == ReplicaCondition.Same).Select(other => other.Site);
            if (plan.Overwrites) Assert.Equal(plan.Record.LocalIds.Keys, plan.UpToDate.Order(StringComparer.Ordinal));
            else Assert.Empty(plan.UpToDate.Except(equal));
        },
        Cases);

    [Theory]
    [MemberData(nameof(Triggers))]
    public void A_forbidden_read_or_another_resource_of_the_name_is_a_refusal_and_a_refusal_plans_nothing(string name)
    {
        var trigger = Enum.Parse<RepairTrigger>(name);
        Situations.Sample(
            situation =>
            {
                var plan = situation.Plan(trigger);
                int? status = situation.Others.Any(other => other.Condition == ReplicaCondition.Refused) ? 403
                    : situation.Others.Any(other => other.HasAnotherResource) && !MayReplace(trigger, situation) ? 409
                    : null;
                Assert.Equal(status, plan.Refusal?.Status);
                if (status is null) return;
                Assert.Same(situation.Record, plan.Record);
                Assert.Equal((false, false, 0, 0), (plan.RecordsAdoption, plan.Overwrites, plan.CopyTo.Length, plan.UpToDate.Length));
            },
            Cases);
    }

    // The refused operations are written as kind:user, and numbered from 1.
    [Theory]
    [InlineData("", 1, nameof(RefusalRemedy.None))]
    [InlineData("Create:ann", 1, nameof(RefusalRemedy.Copy))]
    [InlineData("Create:ann Update:bob", 2, nameof(RefusalRemedy.Copy))]
    [InlineData("Create:", 1, nameof(RefusalRemedy.None))]
    [InlineData("Create: Update:bob", 2, nameof(RefusalRemedy.None))]
    [InlineData("Update:bob", 1, nameof(RefusalRemedy.Retry))]
    [InlineData("Update:bob", 2, nameof(RefusalRemedy.Overwrite))]
    [InlineData("Update:bob", null, nameof(RefusalRemedy.Overwrite))]
    [InlineData("Update:bob Update:bob", 2, nameof(RefusalRemedy.Overwrite))]
    [InlineData("Update:ann Update:bob", 2, nameof(RefusalRemedy.None))]
    [InlineData("Delete:ann", 1, nameof(RefusalRemedy.None))]
    [InlineData("Update:ann Delete:ann", 2, nameof(RefusalRemedy.None))]
    public void A_remedy_undoes_no_later_change_and_uses_no_other_users_rights(string refused, int? last, string remedy)
    {
        var operations = refused.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select((written, at) => new Operation
        {
            Id = new OperationId((UInt128)at + 1),
            Kind = Enum.Parse<OperationKind>(written.Split(':')[0]),
            User = written.Split(':')[1],
            RetrySafety = RetrySafety.Idempotent,
            Origin = Self,
            Replicant = Key,
            Resource = "tags",
            Method = "PUT",
            Target = Key.ItemPath(),
        });
        var chosen = RepairPlanner.RemedyFor(
            [.. operations.Select((operation, at) => new OperationView(operation, at + 1, Self, [Self, "Site2"]))],
            last is { } number ? new OperationId((UInt128)number) : null);
        Assert.Equal(remedy, chosen.ToString());
    }
}

using System.Runtime.CompilerServices;
using Cheops.Agent.Replication;
using Cheops.Agent.Replication.Writes;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.Verbatim;
using Cheops.Proto.Scopes;
using Cheops.Tests.Unit.Architecture;
using Cheops.Tests.Unit.Formats;

namespace Cheops.Tests.Unit.Replication;

/// <summary>The lists of steps: how a policy derives its own, and what each operator has.</summary>
public sealed class WritePhasesTests : RecordedSites
{
    private static readonly WritePhases Two = WritePhases.Empty.With(Phase.Route, new First()).With(Phase.Admit, new Second());

    private WriteParts Parts => WritePartsOf(Sites["Site1"].Replication!);

    private VerbatimParts Verbatim => new(Parts.Context, Parts.Groups, Parts.Index, Parts.Instance, Parts.Credentials, Parts.Blobs, null!);

    private WritePhases Common => CommonPhases.Of(new WriteSteps(Parts, Verbatim, decide: null!));

    [Fact]
    public void Each_policy_has_every_common_step_or_a_reason_for_it() => Assert.All(Parts.Policies.All, policy =>
    {
        var own = Common.For(policy);
        var whole = StepsOf(own).Where(listed => listed.Narrowing is null).Select(listed => listed.Step.GetType());
        Assert.Empty(StepsOf(Common).Select(listed => listed.Step.GetType()).Except(whole).Except(own.Omissions.Select(one => one.Step)));
    });

    [Fact]
    public void A_new_common_step_reaches_every_operator_in_any_phase() => Assert.All(Enum.GetValues<Phase>(), phase => Assert.All(
        Parts.Policies.All, policy => Assert.Contains(Common.With(phase, new Third()).For(policy)[phase], listed => listed.Step is Third)));

    [Fact]
    public void A_policy_that_makes_its_lists_anew_is_refused() => Assert.Throws<InvalidOperationException>(() => Two.For(new Anew()));

    [Fact]
    public void No_step_is_left_out_narrowed_or_replaced_without_a_reason()
    {
        Assert.Throws<ArgumentException>(() => Two.Without<First>(" "));
        Assert.Throws<ArgumentException>(() => Two.Narrowing<First>(_ => false, ""));
        Assert.Throws<ArgumentException>(() => Two.Replacing(new First(), ""));
    }

    [Fact]
    public void Each_step_of_the_pipeline_is_listed_in_the_phase_of_its_folder()
    {
        var prefix = $"{typeof(WritePipeline).Namespace}.";
        var declared = Product.AgentTypes.Where(type =>
            type.IsClass && type.IsAssignableTo(typeof(IWriteStep)) && type.FullName!.StartsWith(prefix, StringComparison.Ordinal));
        var listed = StepsOf(Common).Select(one => $"{prefix}{(one.Phase == Phase.RouteDryRun ? Phase.DryRun : one.Phase)}.{NameOf(one)}");

        Assert.NotEmpty(declared);
        Assert.Empty(declared.Select(type => type.FullName).Except(listed));
    }

    [Fact]
    public void A_step_that_is_added_before_another_joins_that_ones_phase()
    {
        var phases = Two.Before<Second>(new Third());

        Assert.Equal(["First"], phases[Phase.Route].Select(NameOf));
        Assert.Equal(["Third", "Second"], phases[Phase.Admit].Select(NameOf));
        Assert.Equal(["Second"], Two[Phase.Admit].Select(NameOf));
    }

    [Fact]
    public void A_phase_cannot_list_a_step_twice() => Assert.Throws<InvalidOperationException>(() => Two.With(Phase.Route, new First()));

    [Fact]
    public void A_step_that_is_not_listed_cannot_be_left_out() =>
        Assert.Throws<InvalidOperationException>(() => Two.Without<Third>("unused"));

    [Theory]
    [InlineData(true, true, true)]
    [InlineData(true, false, false)]
    [InlineData(false, true, false)]
    public void A_narrowed_step_runs_only_where_both_conditions_hold(bool own, bool ofPolicy, bool applies)
    {
        var phases = Two.Replacing(new First(own), "its own condition").Narrowing<First>(_ => ofPolicy, "that of the policy");
        Assert.Equal(applies, Assert.Single(phases[Phase.Route]).AppliesTo(null!));
    }

    private static ListedStep[] StepsOf(WritePhases phases) => [.. Enum.GetValues<Phase>().SelectMany(phase => phases[phase])];

    private static string NameOf(ListedStep listed) => listed.Step.GetType().Name;

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_writes")]
    private static extern ref WriteParts WritePartsOf(SiteReplication replication);

    private abstract class Idle(bool applies = true) : IWriteStep
    {
        public bool AppliesTo(WriteContext write) => applies;

        public ValueTask<WriteOutcome?> RunAsync(WriteContext write) => default;
    }

    private sealed class First(bool applies = true) : Idle(applies);

    private sealed class Anew() : OperatorPolicy(ReplicationOperator.Eventual, null!)
    {
        public override WritePhases PhasesFrom(WritePhases common) => WritePhases.Empty.With(Phase.Route, new First());
    }

    private sealed class Second : Idle;

    private sealed class Third : Idle;
}

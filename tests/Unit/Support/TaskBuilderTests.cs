using System.Reflection;

namespace Cheops.Tests.Unit.Support;

/// <summary>raft/AsyncTaskMethodBuilder.cs is compiled into this assembly too, and builds the methods here.</summary>
public sealed class TaskBuilderTests
{
    private readonly AsyncLocal<string> _local = new();

    [Theory]
    [InlineData(typeof(Agent.Hosting.Agent))]
    [InlineData(typeof(TaskBuilderTests))]
    public void The_compiler_takes_our_builder(Type owner) => Assert.Equal(
        [owner.Assembly],
        owner.GetNestedTypes(BindingFlags.NonPublic).SelectMany(machine => machine.GetFields()).Select(field => field.FieldType)
            .Where(type => type.Name == "AsyncTaskMethodBuilder").Select(type => type.Assembly).Distinct());

    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    public async Task A_method_keeps_its_context_to_itself(int waits)
    {
        _local.Value = "caller";
        var call = CallAsync(waits);
        Assert.Equal("caller", _local.Value);
        Assert.Equal("called", await call);
    }

    [Fact]
    public async Task A_method_keeps_its_context_to_itself_while_the_flow_is_suppressed()
    {
        _local.Value = "caller";
        Task<string> call;
        using (ExecutionContext.SuppressFlow())
        {
            call = CallAsync(waits: 0);
            Assert.Equal(("caller", true), (_local.Value, ExecutionContext.IsFlowSuppressed()));
        }

        Assert.Equal(("caller", "called"), (_local.Value, await call));
    }

    [Fact]
    public async Task A_method_keeps_its_synchronization_context_to_itself()
    {
        var before = SynchronizationContext.Current;
        var call = ChangeAsync();
        Assert.Same(before, SynchronizationContext.Current);
        await call;

        static async Task ChangeAsync()
        {
            SynchronizationContext.SetSynchronizationContext(new SynchronizationContext());
            await Task.Yield();
        }
    }

    [Theory]
    [InlineData(0, TaskStatus.Faulted)]
    [InlineData(3, TaskStatus.Faulted)]
    [InlineData(0, TaskStatus.Canceled)]
    [InlineData(3, TaskStatus.Canceled)]
    public async Task The_task_has_what_was_thrown(int waits, TaskStatus status)
    {
        Exception thrown = status == TaskStatus.Canceled ? new OperationCanceledException() : new IOException();
        var call = CallAsync(waits, thrown);
        Assert.Same(thrown, await Assert.ThrowsAnyAsync<Exception>(() => call));
        Assert.Equal(status, call.Status);
    }

    private async Task<string> CallAsync(int waits, Exception? thrown = null)
    {
        _local.Value = "called";
        for (var i = 0; i < waits; i++) await Task.Yield();
        return thrown is null ? _local.Value : throw thrown;
    }
}

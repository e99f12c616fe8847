using System.Diagnostics;
using System.Reflection;
using Xunit.Abstractions;
using Xunit.Sdk;

// It is made when the tests run, and never serialized.
#pragma warning disable xUnit3001

namespace Cheops.Tests.Unit.Running;

/// <summary>A fact or a theory whose tests run in <see cref="SimulatedTime"/>. All else is left to the case that xunit has found.</summary>
internal sealed class SimulatedTestCase(IXunitTestCase found) : Xunit.LongLivedMarshalByRefObject, IXunitTestCase
{
    public Exception InitializationException => found.InitializationException;

    public IMethodInfo Method => found.Method;

    public int Timeout => found.Timeout;

    public string DisplayName => found.DisplayName;

    public string SkipReason => found.SkipReason;

    public ISourceInformation SourceInformation { get => found.SourceInformation; set => found.SourceInformation = value; }

    public ITestMethod TestMethod => found.TestMethod;

    public object[] TestMethodArguments => found.TestMethodArguments;

    public Dictionary<string, List<string>> Traits => found.Traits;

    public string UniqueID => found.UniqueID;

    public void Serialize(IXunitSerializationInfo info) => throw new NotSupportedException();

    public void Deserialize(IXunitSerializationInfo info) => throw new NotSupportedException();

    public Task<RunSummary> RunAsync(
        IMessageSink diagnosticMessageSink, IMessageBus messageBus, object[] constructorArguments, ExceptionAggregator aggregator,
        CancellationTokenSource cancellationTokenSource) => found switch
        {
            ExecutionErrorTestCase =>
                found.RunAsync(diagnosticMessageSink, messageBus, constructorArguments, aggregator, cancellationTokenSource),
            XunitTheoryTestCase => new TheoryRunner(
                found, constructorArguments, diagnosticMessageSink, messageBus, aggregator, cancellationTokenSource).RunAsync(),
            _ => new FactRunner(found, constructorArguments, messageBus, aggregator, cancellationTokenSource).RunAsync(),
        };

    private sealed class FactRunner(
        IXunitTestCase found, object[] made, IMessageBus bus, ExceptionAggregator errors, CancellationTokenSource stop)
        : XunitTestCaseRunner(found, found.DisplayName, found.SkipReason, made, found.TestMethodArguments, bus, errors, stop)
    {
        protected override XunitTestRunner CreateTestRunner(
            ITest test, IMessageBus bus, Type type, object[] made, MethodInfo method, object[] arguments, string skip,
            IReadOnlyList<BeforeAfterTestAttribute> around, ExceptionAggregator errors, CancellationTokenSource stop) =>
            new TestRunner(test, bus, type, made, method, arguments, skip, around, new ExceptionAggregator(errors), stop);
    }

    // For a theory whose rows are known only when it runs.
    private sealed class TheoryRunner(
        IXunitTestCase found, object[] made, IMessageSink diagnostics, IMessageBus bus, ExceptionAggregator errors,
        CancellationTokenSource stop)
        : XunitTheoryTestCaseRunner(found, found.DisplayName, found.SkipReason, made, diagnostics, bus, errors, stop)
    {
        protected override XunitTestRunner CreateTestRunner(
            ITest test, IMessageBus bus, Type type, object[] made, MethodInfo method, object[] arguments, string skip,
            IReadOnlyList<BeforeAfterTestAttribute> around, ExceptionAggregator errors, CancellationTokenSource stop) =>
            new TestRunner(test, bus, type, made, method, arguments, skip, around, new ExceptionAggregator(errors), stop);
    }

    private sealed class TestRunner(
        ITest test, IMessageBus bus, Type type, object[] made, MethodInfo method, object[] arguments, string skip,
        IReadOnlyList<BeforeAfterTestAttribute> around, ExceptionAggregator errors, CancellationTokenSource stop)
        : XunitTestRunner(test, bus, type, made, method, arguments, skip, around, errors, stop)
    {
        protected override Task<decimal> InvokeTestMethodAsync(ExceptionAggregator aggregator)
        {
            var watch = Stopwatch.StartNew();
            aggregator.Run(() => new SimulatedTime().Run(() => base.InvokeTestMethodAsync(aggregator), TimeSpan.Zero));
            return Task.FromResult((decimal)watch.Elapsed.TotalSeconds);
        }
    }
}

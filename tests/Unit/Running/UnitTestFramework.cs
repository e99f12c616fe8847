using System.Reflection;
using Xunit.Abstractions;
using Xunit.Sdk;

[assembly: TestFramework("Cheops.Tests.Unit.Running.UnitTestFramework", "Cheops.Tests.Unit")]
[assembly: Cheops.Tests.OnThePool]

namespace Cheops.Tests.Unit.Running;

/// <summary>Each test of the class runs in a <see cref="SimulatedTime"/> of its own, from its constructor to its disposal.</summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class InSimulatedTimeAttribute : Attribute;

/// <summary>
/// The tests of the class wait for real timers. They run when all others are over, since a test that computes would make their
/// timers late, and several at once, since they mostly wait. By the trait <c>Timers=real</c>, scripts/test keeps them from its compilers.
/// </summary>
[AttributeUsage(AttributeTargets.Class)]
[TraitDiscoverer("Cheops.Tests.Unit.Running.RealTimeTrait", "Cheops.Tests.Unit")]
internal sealed class InRealTimeAttribute : Attribute, ITraitAttribute;

/// <summary>The trait of <see cref="InRealTimeAttribute"/>.</summary>
public sealed class RealTimeTrait : ITraitDiscoverer
{
    public IEnumerable<KeyValuePair<string, string>> GetTraits(IAttributeInfo traitAttribute) => [new("Timers", "real")];
}

/// <summary>xunit, with <see cref="InSimulatedTimeAttribute"/> and <see cref="InRealTimeAttribute"/>.</summary>
public sealed class UnitTestFramework(IMessageSink diagnostics) : XunitTestFramework(diagnostics)
{
    private const int RealTimeAtOnce = 8;

    protected override ITestFrameworkExecutor CreateExecutor(AssemblyName assemblyName) =>
        new Executor(assemblyName, SourceInformationProvider, DiagnosticMessageSink);

    private static bool Has<T>(IXunitTestCase test)
        where T : Attribute => test.TestMethod.TestClass.Class.ToRuntimeType().IsDefined(typeof(T), inherit: true);

    private sealed class Executor(AssemblyName name, ISourceInformationProvider sources, IMessageSink diagnostics)
        : XunitTestFrameworkExecutor(name, sources, diagnostics)
    {
        protected override async void RunTestCases(
            IEnumerable<IXunitTestCase> testCases, IMessageSink executionMessageSink, ITestFrameworkExecutionOptions executionOptions)
        {
            var tests = testCases.Select(test => Has<InSimulatedTimeAttribute>(test) ? new SimulatedTestCase(test) : test).ToArray();
            using var runner = new Runner(TestAssembly, tests, DiagnosticMessageSink, executionMessageSink, executionOptions);
            await runner.RunAsync();
        }
    }

    private sealed class Runner(
        ITestAssembly assembly, IXunitTestCase[] tests, IMessageSink diagnostics, IMessageSink sink, ITestFrameworkExecutionOptions options)
        : XunitTestAssemblyRunner(assembly, tests, diagnostics, sink, options)
    {
        protected override async Task<RunSummary> RunTestCollectionsAsync(
            IMessageBus messageBus, CancellationTokenSource cancellationTokenSource)
        {
            var inRealTime = TestCases.ToLookup(Has<InRealTimeAttribute>);
            TestCases = inRealTime[false];
            var summary = await base.RunTestCollectionsAsync(messageBus, cancellationTokenSource);
            TestCases = inRealTime[true];
            using var turns = new SemaphoreSlim(RealTimeAtOnce);
            var collections = OrderTestCollections().Select(one => new CollectionRunner(
                one.Item1, one.Item2, DiagnosticMessageSink, messageBus, TestCaseOrderer, new ExceptionAggregator(Aggregator),
                cancellationTokenSource, turns));
            summary.Aggregate(await SumAsync(collections.Select(runner => runner.RunAsync())));
            return summary;
        }
    }

    private static async Task<RunSummary> SumAsync(IEnumerable<Task<RunSummary>> runs)
    {
        var sum = new RunSummary();
        foreach (var one in await Task.WhenAll(runs)) sum.Aggregate(one);
        return sum;
    }

    private sealed class CollectionRunner(
        ITestCollection collection, IEnumerable<IXunitTestCase> tests, IMessageSink diagnostics, IMessageBus bus, ITestCaseOrderer order,
        ExceptionAggregator errors, CancellationTokenSource stop, SemaphoreSlim turns)
        : XunitTestCollectionRunner(collection, tests, diagnostics, bus, order, errors, stop)
    {
        protected override Task<RunSummary> RunTestClassAsync(
            ITestClass testClass, IReflectionTypeInfo @class, IEnumerable<IXunitTestCase> testCases) => new ClassRunner(
                testClass, @class, testCases, DiagnosticMessageSink, MessageBus, TestCaseOrderer, new ExceptionAggregator(Aggregator),
                CancellationTokenSource, CollectionFixtureMappings, turns).RunAsync();
    }

    // Runs the methods of a class beside each other, as far as there are turns.
    private sealed class ClassRunner(
        ITestClass testClass, IReflectionTypeInfo type, IEnumerable<IXunitTestCase> tests, IMessageSink diagnostics, IMessageBus bus,
        ITestCaseOrderer order, ExceptionAggregator errors, CancellationTokenSource stop, IDictionary<Type, object> fixtures,
        SemaphoreSlim turns)
        : XunitTestClassRunner(testClass, type, tests, diagnostics, bus, order, errors, stop, fixtures)
    {
        protected override Task<RunSummary> RunTestMethodsAsync() =>
            SumAsync(TestCases.GroupBy(test => test.TestMethod, TestMethodComparer.Instance).Select(method => Task.Run(async () =>
            {
                await turns.WaitAsync();
                try
                {
                    if (CancellationTokenSource.IsCancellationRequested) return new RunSummary();
                    var arguments = CreateTestClassConstructorArguments();
                    return await RunTestMethodAsync(method.Key, (IReflectionMethodInfo)method.Key.Method, method, arguments);
                }
                finally
                {
                    turns.Release();
                }
            })));
    }
}

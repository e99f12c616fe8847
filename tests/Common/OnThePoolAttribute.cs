using System.Reflection;
using Xunit.Sdk;

namespace Cheops.Tests;

/// <summary>Lets a test's awaits go on in the thread pool. Where it finds no context, xunit starts a thread for each of them.</summary>
[AttributeUsage(AttributeTargets.Assembly)]
internal sealed class OnThePoolAttribute : BeforeAfterTestAttribute
{
    public override void Before(MethodInfo methodUnderTest)
    {
        if (SynchronizationContext.Current is null) SynchronizationContext.SetSynchronizationContext(new SynchronizationContext());
    }
}

using System.Security.Cryptography;
using Cheops.Agent.Workflows;

namespace Cheops.Agent.Hosting;

/// <summary>Draws the ids of workflows, many at a time: the random generator's cost is mostly that of the call.</summary>
internal static class WorkflowIds
{
    private const int Size = 16, Count = 64;

    [ThreadStatic]
    private static byte[]? Drawn;

    [ThreadStatic]
    private static int Left;

    public static WorkflowId Next()
    {
        if (Left == 0) (Drawn, Left) = (RandomNumberGenerator.GetBytes(Size * Count), Count);
        return WorkflowId.FromBytes(Drawn.AsSpan(--Left * Size, Size));
    }
}

using System.Reflection;
using Cheops.Agent.Cli;

namespace Cheops.Tests.Unit.Architecture;

/// <summary>The assemblies that make up the executable. A test that reflects over the product takes them from here.</summary>
internal static class Product
{
    private static readonly Assembly Executable = typeof(CommandLine).Assembly;

    /// <summary>All of ours that the executable references, directly or not, and itself.</summary>
    public static readonly Assembly[] Assemblies = [.. WithReferences(Executable).Distinct()];

    /// <summary>Those whose source is in <c>agent/</c>.</summary>
    public static readonly Assembly[] Agent =
        [.. Assemblies.Where(one => one == Executable || one.FullName!.StartsWith("Cheops.Agent.", StringComparison.Ordinal))];

    public static IEnumerable<Type> AgentTypes => Agent.SelectMany(one => one.GetTypes());

    private static IEnumerable<Assembly> WithReferences(Assembly assembly) => assembly.GetReferencedAssemblies()
        .Where(name => name.Name!.StartsWith("Cheops.", StringComparison.Ordinal))
        .SelectMany(name => WithReferences(Assembly.Load(name))).Append(assembly);
}

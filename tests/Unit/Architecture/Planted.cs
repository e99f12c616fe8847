namespace Cheops.Tests.Unit.Architecture;

// Types for AssemblyReaderTests. Each one with "Names" in its name refers to a target in one way only.
[AttributeUsage(AttributeTargets.All)]
internal sealed class TargetAttribute : Attribute;

internal interface ITarget;

internal class Target
{
    public static readonly int Number = Environment.ProcessorCount;

    public static int Count() => Number;

    internal sealed class Inner;
}

internal sealed class TargetException : Exception;

internal static class Targets
{
    public static readonly Target[] None = [];

    public static Target? Find() => null;

    public static bool TryFind(out Target? target) => (target = Find()) is not null;
}

[AttributeUsage(AttributeTargets.All)]
internal sealed class OfTypeAttribute(Type type) : Attribute
{
    public Type Type => type;
}

internal sealed class NamesBase : Target;

internal sealed class NamesInterface : ITarget;

internal sealed class NamesConstraint<T>
    where T : Target;

[Target]
internal sealed class NamesAttribute;

[OfType(typeof(Target))]
internal sealed class NamesAttributeArgument;

internal static class NamesField
{
    public static readonly IEnumerable<Target>? All = Targets.None;
}

internal interface INamesParameter
{
    void Take(Target.Inner target);
}

internal static class NamesLocal
{
    public static bool Run() => Targets.TryFind(out _);
}

internal static class NamesMethod
{
    public static int Run() => Target.Count();
}

internal static class NamesStaticField
{
    public static int Run() => Target.Number;
}

internal static class NamesTypeToken
{
    public static Type Run() => typeof(Target);
}

internal static class NamesTypeArgument
{
    public static object Run() => Array.Empty<Target>();
}

internal static class NamesInLambda
{
    public static Func<Task<int>> Run() => async () =>
    {
        await Task.Yield();
        return Target.Count();
    };
}

internal static class NamesCaught
{
    public static int Run(Func<int> action)
    {
        try
        {
            return action();
        }
        catch (TargetException)
        {
            return 0;
        }
    }
}

internal static class HasLiterals
{
    public const string Constant = "a constant";

    public static string Text() => "a string";

    public static ReadOnlySpan<byte> Bytes() => "some bytes"u8;
}

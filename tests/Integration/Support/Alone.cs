namespace Cheops.Tests.Integration.Support;

/// <summary>Tests that depend on the whole process, such as on what it allocates or on its descriptors. They run alone.</summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class Alone
{
    public const string Name = "alone";
}

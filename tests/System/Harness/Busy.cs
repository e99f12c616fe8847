namespace Cheops.Tests.System.Harness;

/// <summary>
/// Tests that keep the processors or the disk busy. They run alone: beside them, agents of other tests would miss heartbeats.
/// </summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class Busy
{
    public const string Name = "busy";
}

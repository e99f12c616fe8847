namespace Cheops.Agent.Profiles;

/// <summary>What a kind of resource may have. Code that looks for one of these matches no path of a service whose kinds lack it.</summary>
[Flags]
internal enum PathFeatures
{
    None = 0,

    /// <summary>A kind takes every path that no template fits (<see cref="PathKind.Convention"/>).</summary>
    Convention = 1,

    /// <inheritdoc cref="ResourceProfile.HasSeveralPaths"/>
    SeveralPaths = 2,

    /// <summary>A template ends in a slash.</summary>
    TrailingSlash = 4,

    /// <inheritdoc cref="ResourceProfile.ReadAt"/>
    ReadAt = 8,

    /// <inheritdoc cref="ResourceProfile.RecordedAs"/>
    RecordedAs = 16,

    /// <summary>A kind has paths of its own, and is no convention.</summary>
    Templates = 32,

    /// <summary>A request may stand for another: a query makes a list of an item's path, ids have slashes, or a PUT is a POST.</summary>
    Aliases = 64,

    /// <inheritdoc cref="ResourceProfile.View"/>
    Views = 128,

    /// <inheritdoc cref="PathTemplate.Suffix"/>
    Suffix = 256,
}

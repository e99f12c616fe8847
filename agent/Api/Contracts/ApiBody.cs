namespace Cheops.Agent.Api.Contracts;

/// <summary>
/// A record that is a whole body. The agent writes it and the commands read it, both through <see cref="ApiJson"/>. The names and the
/// order of its properties are those of the JSON, which is public: scripts read it. The summaries of records and properties
/// are the descriptions in <c>docs/reference/openapi.json</c>.
/// </summary>
/// <remarks>
/// Records are plain classes with setters. For an init-only property or a constructor's parameter, the generator passes null when the
/// member is missing, whatever its initializer says; and older agents leave members out. C#'s <c>record</c> would add equality and
/// printing for each to the executable.
/// </remarks>
internal abstract class ApiBody;

namespace Cheops.Tests.Unit.Reference;

/// <summary>A parameter of the query.</summary>
internal sealed record ApiParameter(string Name, string Type, string Description, bool IsRequired = false);

/// <summary>A response that is no problem document.</summary>
/// <param name="Status">Its status code.</param>
/// <param name="Description">When it is given.</param>
/// <param name="Bodies">The records that its JSON may be.</param>
internal sealed record ApiResult(int Status, string Description, params Type[] Bodies)
{
    /// <summary>The media type of a body that is no JSON.</summary>
    public string? TextType { get; init; }
}

/// <summary>One method at one path.</summary>
/// <param name="Method"><c>GET</c> or <c>POST</c>.</param>
/// <param name="Path">The whole path, with its variables in braces.</param>
/// <param name="Summary">What it does.</param>
/// <param name="Results">Its responses, except errors.</param>
/// <param name="Query">Its parameters.</param>
internal sealed record ApiRoute(string Method, string Path, string Summary, ApiResult[] Results, params ApiParameter[] Query)
{
    public string Description { get; init; } = "";

    /// <summary>What the request's body has; empty for none.</summary>
    public string Body { get; init; } = "";

    /// <summary>The record of a body in JSON; null for none.</summary>
    public Type? JsonBody { get; init; }

    /// <summary>Whether a read needs the right to give commands.</summary>
    public bool IsConfidential { get; init; }

    public bool Matches(string method, string path) => method == Method && path.Split('/') is var given && Path.Split('/') is var own
        && given.Length == own.Length && own.Zip(given).All(pair => pair.First == pair.Second || pair.First.StartsWith('{'));
}

using Cheops.Proto.Problems;

namespace Cheops.Agent.Applications.OpenStack;

/// <summary>Errors as <c>{"error": {"code", "message", …}}</c>, which OpenStack's clients print.</summary>
internal sealed class OpenStackErrors : IErrorFormat
{
    /// <inheritdoc/>
    public string MediaType => "application/json";

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Write(Problem problem) => ProblemDocument.Write(json =>
    {
        // Clients take the document's first member for the error, so there must be no other.
        json.WriteStartObject("error");
        json.WriteNumber("code", problem.Status);
        json.WriteString("message", ProblemDocument.MessageOf(problem));
        ProblemDocument.WriteMembers(json, problem);
        json.WriteEndObject();
    });
}

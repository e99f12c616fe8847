using System.Text;
using Cheops.Proto.Http;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Applications.Gitea;

/// <summary>Errors as <c>{"message": …}</c>, which the clients of Gitea's API print. Git prints only plain text.</summary>
internal sealed class GiteaErrors : IErrorFormat
{
    private static readonly PlainErrors ForGit = new();

    /// <inheritdoc/>
    public string MediaType => "application/json";

    /// <inheritdoc/>
    public IErrorFormat For(RequestHead request) =>
        request.TryGet("user-agent"u8, out var line) && request.Value(line).StartsWith("git/"u8) ? ForGit : this;

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Write(Problem problem) => ProblemDocument.Write(json =>
    {
        json.WriteString("message", ProblemDocument.MessageOf(problem));
        ProblemDocument.WriteMembers(json, problem);
    });

    private sealed class PlainErrors : IErrorFormat
    {
        public string MediaType => "text/plain; charset=utf-8";

        public ReadOnlyMemory<byte> Write(Problem problem) => Encoding.UTF8.GetBytes($"{ProblemDocument.MessageOf(problem)}\n");
    }
}

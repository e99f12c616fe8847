using System.Buffers;
using System.Text;
using Cheops.Agent.Translation.Json;
using Cheops.Proto.Http;
using Cheops.Proto.Problems;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Applications.Alertmanager;

/// <summary>Errors as one JSON string, as Alertmanager writes its own.</summary>
internal sealed class AlertmanagerErrors : IErrorFormat
{
    /// <inheritdoc/>
    public string MediaType => "application/json";

    /// <inheritdoc/>
    /// <remarks>
    /// amtool, like every client that is generated in Go, prints an error's text only with a status that the API declares for the request.
    /// That is 400 for a POST and 500 for the rest. A POST that may have been executed keeps its status: 400 would deny that.
    /// </remarks>
    public int StatusFor(RequestHead request, Problem problem)
    {
        var client = request.TryGet("user-agent"u8, out var line) ? request.Value(line) : default;
        if (!client.StartsWith("Go-http-client/"u8) && !client.StartsWith("amtool"u8)) return problem.Status;
        return request.Method != HttpMethod.Post ? 500 : problem.RetrySafe ? 400 : problem.Status;
    }

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Write(Problem problem)
    {
        var text = $"{ProblemDocument.MessageOf(problem)} (Cheops at {problem.Site}: {problem.Status} {problem.Kind})";
        var body = new ArrayBufferWriter<byte>(text.Length + 16);
        JsonText.Write(Encoding.UTF8.GetBytes(text), body);
        return body.WrittenMemory;
    }
}

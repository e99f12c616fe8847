using Cheops.Proto.Http;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Applications.Registry;

/// <summary>Errors as <c>{"errors": [{"code", "message"}]}</c>, which the clients of registries print.</summary>
internal sealed class RegistryErrors : IErrorFormat
{
    /// <inheritdoc/>
    public string MediaType => "application/json";

    /// <inheritdoc/>
    public bool IsExpectedBy(RequestHead request) =>
        request.TryGet("docker-distribution-api-version"u8, out _)
        || (request.TryGet("user-agent"u8, out var line) && request.Value(line) is var client
            && (client.StartsWith("docker/"u8) || client.StartsWith("containerd/"u8)));

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Write(Problem problem) => ProblemDocument.Write(json =>
    {
        json.WriteStartArray("errors");
        json.WriteStartObject();
        json.WriteString("code", CodeOf(problem.Status));
        json.WriteString("message", ProblemDocument.MessageOf(problem) + AdviceFor(problem));
        json.WriteEndObject();
        json.WriteEndArray();

        // Clients ignore other members, and programs that know problems find them.
        ProblemDocument.WriteMembers(json, problem);
    });

    private static string AdviceFor(Problem problem) => problem.Members.Any(static member => member.Name == Problem.ProfileLacks)
        ? ". The built-in profile has this member: set CHEOPS_PROFILES=oci-registry, and call the service 'registry'"
        : "";

    // Clients take the codes about manifests for a reason to convert the image and push it again.
    private static string CodeOf(int status) => status switch
    {
        401 => "UNAUTHORIZED",
        403 or 409 or 424 => "DENIED",
        405 or 422 or 501 => "UNSUPPORTED",
        429 => "TOOMANYREQUESTS",
        503 => "UNAVAILABLE",
        _ => "UNKNOWN",
    };
}

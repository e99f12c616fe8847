using Cheops.Proto.Http;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Applications.Vault;

/// <summary>Errors as <c>{"errors": ["…"]}</c>. Vault's clients print nothing else of a JSON body.</summary>
internal sealed class VaultErrors : IErrorFormat
{
    /// <inheritdoc/>
    public string MediaType => "application/json";

    /// <inheritdoc/>
    public bool IsExpectedBy(RequestHead request) => request.TryGet("x-vault-request"u8, out _);

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Write(Problem problem) => ProblemDocument.Write(json =>
    {
        json.WriteStartArray("errors");
        json.WriteStringValue(ProblemDocument.MessageOf(problem));
        json.WriteEndArray();

        // Clients ignore other members, and programs that know problems find them.
        ProblemDocument.WriteMembers(json, problem);
    });
}

using System.Globalization;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>What the conditions of a change under <c>&amp;&amp;</c> come to, so that they mean the same whichever site decides.</summary>
/// <param name="Version">The version that the replicant must still have (<see cref="VersionOf(ReplicantRecord)"/>); empty for any.</param>
/// <param name="ReplacesTag">Whether the version stands for the client's <c>If-Match</c>, which no service gets then.</param>
/// <param name="NeedsOrigin">Whether there is a condition that only the service at the operation's origin can judge.</param>
internal sealed record ExpectedVersion(string Version, bool ReplacesTag, bool NeedsOrigin)
{
    /// <summary>The status with which a deciding site records that the replicant has another version.</summary>
    public const int Outdated = 412;

    private const string Header = "Cheops-Expects";

    /// <summary>A version as clients and operations have it. Each group counts for itself, so it names the group too.</summary>
    public static string VersionOf(GroupId group, long position) =>
        $"{group.ToString()[..8]}.{position.ToString(CultureInfo.InvariantCulture)}";

    public static string VersionOf(ReplicantRecord record) => VersionOf(record.Group, record.Version);

    /// <summary>What an operation expects; null for nothing.</summary>
    public static ExpectedVersion? Of(Operation operation) =>
        operation.Operator == Operation.Strong && operation.Header(Header) is { Length: > 0 } text && text.Split(';') is var parts
            ? new(parts[0], parts.Contains("tag"), parts.Contains("origin"))
            : null;

    public DecodedOperation AddTo(DecodedOperation operation) =>
        operation.WithHeader(Header, $"{Version}{(ReplacesTag ? ";tag" : "")}{(NeedsOrigin ? ";origin" : "")}");
}

using System.Collections.Immutable;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>Kubernetes' protobuf, in which controllers and newer versions of kubectl send objects.</summary>
internal sealed class KubernetesProtobuf : IBodyFormat
{
    /// <inheritdoc/>
    public string MediaType => "application/vnd.kubernetes.protobuf";

    /// <inheritdoc/>
    public FieldPath IdField => ObjectMeta.Name;

    /// <inheritdoc/>
    public FieldPath IdentityField => ObjectMeta.Uid;

    /// <inheritdoc/>
    public bool MayStartWith(byte first) => first == KubernetesObject.Magic[0];

    /// <inheritdoc/>
    public bool Recognizes(ReadOnlySpan<byte> body) => body.StartsWith(KubernetesObject.Magic);

    /// <inheritdoc/>
    public BodyHead? ReadHead(ReadOnlySpan<byte> body) =>
        KubernetesObject.Read(body) is { } read ? new BodyHead(read.Name, read.GenerateName, read.Uid) : null;

    /// <inheritdoc/>
    public DateTimeOffset? CreatedAt(ReadOnlySpan<byte> body) => ProtobufComparison.CreatedAt(body);

    /// <inheritdoc/>
    public bool Agrees(ReadOnlySpan<byte> resource, ReadOnlySpan<byte> sent) => ProtobufComparison.Agrees(resource, sent);

    /// <inheritdoc/>
    public IValueSearch Search(ImmutableArray<FieldValue> values) => new ProtobufSearch(WantedValues.TreeOf(values));

    /// <inheritdoc/>
    public byte[]? WithId(ReadOnlySpan<byte> body, string id) => ProtobufEdit.WithName(body, id);

    /// <inheritdoc/>
    public byte[]? WithIdentity(ReadOnlySpan<byte> body, string identity) => ProtobufEdit.WithUid(body, identity);

    /// <inheritdoc/>
    public byte[]? Fit(ReadOnlySpan<byte> body, ReadOnlySpan<byte> replica, BodyChanges siteSpecific) =>
        ProtobufSiteFields.Fit(body, replica, siteSpecific);
}

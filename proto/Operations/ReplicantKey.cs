using System.Text;

namespace Cheops.Proto.Operations;

/// <summary>Names a replicant: the same at every site.</summary>
/// <param name="Service">The service.</param>
/// <param name="Collection">The path of its collection, normalized, with all variables filled in.</param>
/// <param name="MetaId">
/// Its meta-id, as text and not percent-encoded; empty while the create that makes it is not decided and the service chooses the id.
/// </param>
public sealed record ReplicantKey(string Service, string Collection, string MetaId)
{
    /// <summary>Bytes of a replicant's path. A key of the table has it after the service, and with the id of a replica.</summary>
    internal const int ReplicantPathSizeMax = Bounds.TableKeySizeMax - 256;

    /// <inheritdoc/>
    public override string ToString() => $"{Service} {Collection}/{MetaId}";

    /// <summary>The path as people see and type it, without percent-encoding.</summary>
    public string DisplayPath() => $"{Collection}/{MetaId}";

    /// <summary>What of it is too long for an entry or for the table, for a person; null when it fits.</summary>
    public string? ExceededLimit() =>
        Encoding.UTF8.GetByteCount(MetaId) > Bounds.LocalIdSizeMax ? $"the id in its path has more than {Bounds.LocalIdSizeMax} bytes"
        : Encoding.UTF8.GetByteCount(Collection) + 1 + Uri.EscapeDataString(MetaId).Length > ReplicantPathSizeMax
            ? $"its path has more than {ReplicantPathSizeMax} bytes"
        : null;

    /// <summary>Appends it, and returns the writer.</summary>
    public EntryWriter Write(EntryWriter writer) => writer.Text(Service).Text(Collection).Text(MetaId);

    /// <summary>Reads what <see cref="Write"/> has written.</summary>
    public static ReplicantKey Read(ref EntryReader reader) =>
        new(reader.Text(Bounds.ServiceNameLengthMax), reader.Text(Bounds.TargetSizeMax), reader.Text(Bounds.LocalIdSizeMax));
}

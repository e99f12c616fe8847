using System.Buffers;
using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store.Table;

namespace Cheops.Agent.Replication.Index;

/// <summary>
/// Lists the replicants that only hold other resources and were created with <c>%</c>, such as a namespace (<c>spreads: contents</c>).
/// Users see the contents of such a container at all its sites as one.
/// </summary>
/// <remarks>One value of the table has a service's paths, a line each. A container that does not fit is still found by its path.</remarks>
internal sealed class DividedContainers(ProfileSet profiles, IReplicantTable table)
{
    /// <summary>Whether a service may have such a container; false is certain.</summary>
    public bool HasAny(string service)
    {
        if (table.Count == 0 || service.Length > Bounds.SiteNameLengthMax) return false;
        Span<byte> key = stackalloc byte[1 + Bounds.SiteNameLengthMax];
        return table.MayHold(key[..IndexKeys.WriteContainers(key, service)]);
    }

    public string[] PathsOf(string service)
    {
        var paths = new ArrayBufferWriter<byte>(256);
        return table.TryGet(KeyOf(service), paths) ? Encoding.UTF8.GetString(paths.WrittenSpan).Split('\n') : [];
    }

    public bool IsContainer(ReplicantRecord record) =>
        record.Operator == Operation.Divided
        && profiles.For(record.Key.Service).Resources.GetValueOrDefault(record.Resource) is { HoldsOthers: true };

    public void Set(ReplicantKey container, bool isListed)
    {
        var (listed, path) = (PathsOf(container.Service), Encoding.UTF8.GetString(IndexKeys.ItemPath(container, container.MetaId)));
        if (listed.Contains(path) == isListed) return;
        var value = Encoding.UTF8.GetBytes(string.Join('\n', isListed ? listed.Append(path) : listed.Where(other => other != path)));
        if (value.Length == 0) table.Remove(KeyOf(container.Service));
        else if (value.Length <= Bounds.TableValueSizeMax) table.Put(KeyOf(container.Service), value);
    }

    private static byte[] KeyOf(string service)
    {
        var key = new byte[1 + service.Length];
        IndexKeys.WriteContainers(key, service);
        return key;
    }
}

using System.Buffers;
using System.Text;
using Cheops.Agent.Profiles;

namespace Cheops.Agent.Translation.Ids;

/// <summary>Tells which parameters of a query are translated, also where this site's id for the resource is its meta-id.</summary>
internal static class TranslatedParameters
{
    /// <summary>Whether a parameter's value is looked up under a resource, which is a kind's name or a collection's path.</summary>
    public static bool Reach(ServiceProfile service, string path, string name, string value, Predicate<string> isResource) =>
        new QueryTranslator(new(service, Direction.ToLocal, new AnyIdOf(isResource))).TryTranslate(
            Encoding.ASCII.GetBytes($"{Uri.EscapeDataString(name)}={Uri.EscapeDataString(value)}"), Encoding.ASCII.GetBytes(path),
            new ArrayBufferWriter<byte>());

    private sealed class AnyIdOf(Predicate<string> isResource) : IIdMap
    {
        public bool TryToLocal(string service, string resource, ReadOnlySpan<byte> metaId, out string localId) =>
            (localId = isResource(resource) ? "id" : "").Length > 0;

        public bool TryToMeta(string service, string resource, ReadOnlySpan<byte> localId, out string metaId) => (metaId = "").Length > 0;

        public bool HasAny(string service) => true;
    }
}

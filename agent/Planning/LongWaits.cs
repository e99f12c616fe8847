using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Proto.Http;

namespace Cheops.Agent.Planning;

/// <summary>Recognizes requests whose response head may be late on purpose: watches, long polls and upgrades.</summary>
/// <remarks>A request that is mistaken for one only waits as long as it would without a time for each try.</remarks>
internal static class LongWaits
{
    // Kubernetes and Docker; Consul, Nomad and etcd; CouchDB; Matrix, Telegram and Syncthing; Socket.IO.
    private static readonly string[] Parameters =
        ["watch", "follow", "stream", "index", "wait", "waitIndex", "feed", "timeout", "poll", "longpoll", "transport"];

    private static readonly string[] Segments = ["watch", "wait", "poll", "longpoll"];

    public static bool MayBe(RequestHead head, ReadOnlySpan<byte> target, ServiceProfile profile) => head.IsUpgrade
        || NeededAccess.HasParameter(target, Parameters) || NeededAccess.HasParameter(target, profile.Lists.Watch.AsSpan())
        || Encoding.Latin1.GetString(TargetParts.PathOf(target)).Split('/').Any(Segments.Contains)
        || Says(head, "accept"u8, "text/event-stream"u8) || Says(head, "prefer"u8, "wait"u8);

    private static bool Says(RequestHead head, ReadOnlySpan<byte> name, ReadOnlySpan<byte> word) =>
        head.TryGet(name, out var line) && head.Value(line).IndexOf(word) >= 0;
}

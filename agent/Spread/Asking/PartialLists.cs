using System.Text;
using Cheops.Proto.Http;

namespace Cheops.Agent.Spread.Asking;

/// <summary><c>Cheops-Partial: refuse</c>: a client would rather have nothing than a part.</summary>
internal static class PartialLists
{
    public static bool AreRefused(RequestHead head) =>
        head.TryGet("cheops-partial"u8, out var line) && Ascii.EqualsIgnoreCase(head.Value(line), "refuse"u8);
}

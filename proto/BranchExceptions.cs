using System.Diagnostics.CodeAnalysis;

// The methods that have more than 20 branches. The list may only shrink (ArchitectureTests): a method whose parameters change loses its
// entry, and is then brought under the bound by naming its ideas.
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Proto.Http.ChunkedDecoder.TakeExtension(System.Byte)~Cheops.Proto.Http.HttpRefusal")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Proto.Http.RequestHead.Conclude~Cheops.Proto.Http.HttpRefusal")]
[assembly: SuppressMessage("Maintainability", "CA1502", Scope = "member", Target =
    "~M:Cheops.Proto.Links.HeartbeatStatus.Encode~System.ReadOnlyMemory{System.Byte}")]

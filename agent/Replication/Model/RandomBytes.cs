namespace Cheops.Agent.Replication.Model;

/// <summary>Fills a span with bytes that nobody can guess. The simulation fills it from its seed.</summary>
internal delegate void RandomBytes(Span<byte> bytes);

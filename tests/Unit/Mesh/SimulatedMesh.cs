using System.Buffers;
using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Mesh.Node;
using Cheops.Agent.Mesh.Protocol;
using Cheops.Agent.Mesh.Relaying;
using Cheops.Agent.Transport;
using Cheops.Tests.Twins;

namespace Cheops.Tests.Unit.Mesh;

/// <summary>Sites linked in memory, in simulated time.</summary>
internal sealed class SimulatedMesh
{
    private readonly Dictionary<string, MeshNode> _nodes = [];
    private readonly Random _chance;
    private readonly string[] _sites;

    public SimulatedMesh(int seed, params string[] sites)
    {
        _chance = new Random(seed);
        _sites = sites;
        Links = new MemoryLinks(Simulator.Time, _chance);
    }

    public Simulator Simulator { get; } = new();

    public MemoryLinks Links { get; }

    /// <summary>Whether sites pass each other's links.</summary>
    public bool Relays { get; init; }

    /// <summary>What the two ends of a relayed link put around its bytes.</summary>
    public LinkSecurity Security { get; init; } = static (bytes, _, _, _) => ValueTask.FromResult(bytes);

    /// <summary>Which sites have lasting links; the others have one while they need it.</summary>
    public Func<string, string, bool> AreLinked { get; init; } = static (_, _) => true;

    /// <summary>Puts something between a site and each of its links.</summary>
    public Func<string, ILinkTransport, ILinkTransport> Carry { get; init; } = static (_, link) => link;

    /// <summary>Changes the options of a site.</summary>
    public Func<MeshOptions, MeshOptions> Configure { get; init; } = static options => options;

    public List<string> Warnings { get; } = [];

    public MeshNode this[string site] => _nodes[site];

    public MeshNode Start(string site, Func<InboundStream, Task>? handler = null)
    {
        var node = new MeshNode(
            Configure(new MeshOptions
            {
                Site = site,
                Peers = [.. _sites.Where(other => other != site && AreLinked(site, other)).Select(other => new MeshPeer(other, null, 0))],
                Directory = "",
                AgentVersion = "1.0.0",
                Incarnation = "of " + site,
                Services = ImmutableDictionary<string, string>.Empty.Add("shop", "1.2"),
                Relay = Relays ? RelayLimits.Default : null,
            }),
            peer => Carry(site, Links.Connect(site, peer)),
            () => (uint)_chance.Next(1, int.MaxValue),
            _chance,
            Simulator.Time,
            Warnings.Add)
        {
            StreamHandler = handler ?? EchoAsync,
            Security = Relays ? Security : null,
        };
        _nodes[site] = node;
        node.SetOccasional(_sites.Where(other => other != site && !AreLinked(site, other))
            .Select(other => new OccasionalSite(other, new SiteStatus { Name = other, State = SiteState.Up, IsOccasional = true })));
        node.Start();
        return node;
    }

    public void Kill(string site)
    {
        _nodes[site].Dispose();
        foreach (var other in _sites) Links.Remove(site, other);
    }

    public SiteStatus Status(string at, string of) => this[at].Sites.First(site => site.Name == of);

    public Task UntilUp(string one, string two) =>
        Simulator.Until(() => Status(one, two).State == SiteState.Up && Status(two, one).State == SiteState.Up);

    /// <summary>Two sites that know each other as up.</summary>
    public async Task TwoUpAsync(Func<InboundStream, Task>? atTwo = null)
    {
        Start("Site1");
        Start("Site2", atTwo);
        await UntilUp("Site1", "Site2");
    }

    public void Cut(string from, string to, bool cut = true) => Links.Way(from, to).IsCut = cut;

    public void CutBoth(bool cut = true, string one = "Site1", string other = "Site2")
    {
        Cut(one, other, cut);
        Cut(other, one, cut);
    }

    public Channel Open(string from = "Site1", string to = "Site2") => this[from].OpenStream(to, new StreamOpening { Service = "shop" });

    public static async Task EchoAsync(InboundStream inbound)
    {
        await using var channel = inbound.Channel;
        try
        {
            while (true)
            {
                var read = await channel.Input.ReadAsync();
                foreach (var piece in read.Buffer) await channel.Output.WriteAsync(piece);
                channel.Input.AdvanceTo(read.Buffer.End);
                if (read.IsCompleted) break;
            }

            await channel.CompleteOutputAsync();
        }
        catch (IOException)
        {
            // The other end sees it too.
        }
    }

    public static async Task<byte[]> ReadAllAsync(Channel channel)
    {
        var all = new ArrayBufferWriter<byte>();
        while (true)
        {
            var read = await channel.Input.ReadAsync();
            foreach (var piece in read.Buffer) all.Write(piece.Span);
            channel.Input.AdvanceTo(read.Buffer.End);
            if (read.IsCompleted) return all.WrittenSpan.ToArray();
        }
    }

    /// <summary>Sends, in pieces, what the other end echoes, and reads it.</summary>
    public async Task<byte[]> RoundTripAsync(byte[] sent, int pieceSize, string from = "Site1", string to = "Site2")
    {
        await using var channel = Open(from, to);
        var reading = ReadAllAsync(channel);
        try
        {
            for (var at = 0; at < sent.Length; at += pieceSize)
                await channel.Output.WriteAsync(sent.AsMemory(at, Math.Min(pieceSize, sent.Length - at)));
            await channel.CompleteOutputAsync();
        }
        catch (IOException)
        {
            await reading;
            throw;
        }

        return await reading;
    }
}

using System.Collections.Immutable;
using System.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Fleets.State;

/// <summary>What a follower must know of a resource beside its content. Agents send each other the numbers.</summary>
[Flags]
internal enum EntryMarks : byte
{
    None = 0,

    /// <summary>It holds other resources, or data. No follower deletes it.</summary>
    Lasting = 1,

    /// <summary>It is a container that a write has only brought along. It is created where it is missing, and never changed.</summary>
    Brought = 2,

    /// <summary>It runs to an end, as a Job does.</summary>
    Run = 4,

    /// <summary>Its service rolls it out after it has accepted it.</summary>
    RollsOut = 8,

    /// <summary>A release has made it for one of its revisions, or a deployment tool for one sync.</summary>
    Hook = 16,

    /// <summary>It is a release's own record of a revision.</summary>
    Record = 32,

    /// <summary>Its service may delete with it whatever depends on it.</summary>
    Cascades = 64,

    /// <summary>Its content has one site's overrides. No edition has this mark.</summary>
    Overridden = 128,
}

/// <summary>One resource of an edition. Its numbers are places in the author's order of writes.</summary>
/// <param name="Address">Its path with meta-ids, the same in all versions of its API.</param>
/// <param name="Content">The hash of its content.</param>
/// <param name="Marks">What else a follower must know.</param>
internal sealed record Entry(string Address, ObjectHash Content, EntryMarks Marks)
{
    public const int ContainersMax = 8;
    public const int NeedsMax = 256;

    /// <summary>
    /// What the <see cref="Release"/> of a sync hook begins with. Each name of a hook is a release of its own, so that earlier agents run
    /// it.
    /// </summary>
    public const string SyncPrefix = "sync:";

    /// <summary>New at each create.</summary>
    public long Id { get; init; }

    public long Created { get; init; }

    public long Changed { get; init; }

    /// <summary>The start of the author's agent that has made the last change.</summary>
    public long Start { get; init; }

    /// <summary>For a run: where the author has seen it finished; 0 until then. Later writes wait for it.</summary>
    public long Ended { get; init; }

    /// <summary>For a hook: where its release has deleted it; 0 while it exists.</summary>
    public long Removed { get; init; }

    /// <summary>The release of a hook or a record; else empty.</summary>
    public string Release { get; init; } = "";

    /// <summary>The revision of that release. For a sync hook: 1 once it has succeeded at the author.</summary>
    public int Revision { get; init; }

    public bool IsSyncHook => Release.StartsWith(SyncPrefix, StringComparison.Ordinal);

    /// <summary>The <see cref="NameOf"/> each container that it is in.</summary>
    public ImmutableArray<long> Containers { get; init; } = [];

    /// <summary>The <see cref="NameOf"/> each other resource that it refers to.</summary>
    public ImmutableArray<long> Needs { get; init; } = [];

    /// <summary>The address without its last segment.</summary>
    public string Collection => Address[..(Address.TrimEnd('/').LastIndexOf('/') + 1)];

    /// <summary>What stands for an address in the entries of others.</summary>
    public static long NameOf(string address) => ObjectHash.Of(Encoding.UTF8.GetBytes(address)).Short;

    public bool Is(EntryMarks any) => (Marks & any) != 0;

    /// <summary>Whether its path continues another address.</summary>
    public bool IsBelow(string address) =>
        Address.Length > address.Length && Address[address.Length] == '/' && Address.StartsWith(address, StringComparison.Ordinal);

    /// <summary>Whether it is below an address, or refers to it, other than as its container.</summary>
    /// <param name="address">The address.</param>
    /// <param name="name">Its <see cref="NameOf"/>.</param>
    public bool DependsOn(string address, long name) => (IsBelow(address) || Needs.Contains(name)) && !Containers.Contains(name);

    public EntryWriter Write(EntryWriter writer)
    {
        Content.Write(writer.Text(Address)).Byte((byte)Marks).Number(Id).Number(Created).Number(Changed).Number(Start);
        writer.Number(Ended).Number(Removed).Text(Release).Small(Revision);
        return Numbers.Write(Numbers.Write(writer, Containers), Needs);
    }

    public static Entry Read(ref EntryReader reader) =>
        new(reader.Text(Bounds.TargetSizeMax), ObjectHash.Read(ref reader), (EntryMarks)reader.Byte())
        {
            Id = reader.Number(),
            Created = reader.Number(),
            Changed = reader.Number(),
            Start = reader.Number(),
            Ended = reader.Number(),
            Removed = reader.Number(),
            Release = reader.Text(Bounds.TargetSizeMax),
            Revision = reader.Small(),
            Containers = Numbers.Read(ref reader, ContainersMax),
            Needs = Numbers.Read(ref reader, NeedsMax),
        };
}

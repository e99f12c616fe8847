using System.Collections.Immutable;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Fleets.State;

/// <summary>What an administrator has said of a fleet's roll-outs. The default values are those of a fleet of an earlier release.</summary>
internal sealed record FleetSettings
{
    /// <summary>The soak of a new fleet: <see cref="AutoSoakMs"/> while workloads differ, and none for the last wave.</summary>
    public const int AutoSoak = -1;

    public const int AutoSoakMs = 60_000;

    /// <summary>Most pinned sites, and most that may be told to work at once. A head names each, and its size has a bound.</summary>
    public const int PinsMax = 190, AtOnceMax = 100;

    public static FleetSettings Released { get; } = new();

    public static FleetSettings OfNewFleet { get; } = new() { SoakSeconds = AutoSoak };

    /// <summary>How long a wave must stay ready before it passes, or <see cref="AutoSoak"/>.</summary>
    public int SoakSeconds { get; init; }

    /// <summary>How many sites work on a rolling edition at once; 0 for all.</summary>
    public int AtOnce { get; init; }

    /// <summary>Null for any time.</summary>
    public Window? Window { get; init; }

    public bool IsPaused { get; init; }

    /// <summary>The <see cref="Entry.NameOf"/> each pinned site.</summary>
    public ImmutableArray<long> Pins { get; init; } = [];

    /// <summary>Whether sites must keep rules that earlier agents do not know, so that those must not get the editions.</summary>
    public bool GatesSites => AtOnce > 0 || Window is not null;

    public bool IsPinned(string site) => !Pins.IsEmpty && Pins.Contains(Entry.NameOf(site));

    /// <summary>
    /// Whether both have the same values. An admin site of an earlier release drops a new fleet's soak, which nobody has set.
    /// </summary>
    public bool Says(FleetSettings other) => Pins.Order().SequenceEqual(other.Pins.Order())
        && Math.Max(SoakSeconds, 0) == Math.Max(other.SoakSeconds, 0)
        && (AtOnce, Window, IsPaused) == (other.AtOnce, other.Window, other.IsPaused);

    /// <summary>How long a wave soaks.</summary>
    public long SoakMs(int wave, Func<bool> workloadsDiffer) => SoakSeconds != AutoSoak ? SoakSeconds * 1000L
        : wave != Head.LastWave && workloadsDiffer() ? AutoSoakMs
        : 0;

    public EntryWriter Write(EntryWriter writer) =>
        Numbers.Write(writer.Small(SoakSeconds).Small(AtOnce).Text(Window?.ToString() ?? "").Byte(IsPaused ? (byte)1 : (byte)0), Pins);

    public static FleetSettings Read(ref EntryReader reader)
    {
        var (soak, atOnce, hours) = (reader.Small(), reader.Small(), reader.Text(Window.LengthMax));
        Window? window = null;
        reader.Require(
            soak >= AutoSoak && atOnce is >= 0 and <= AtOnceMax && (hours.Length == 0 || Window.TryParse(hours, out window) is null));
        return new()
        {
            SoakSeconds = soak,
            AtOnce = atOnce,
            Window = window,
            IsPaused = reader.Byte() != 0,
            Pins = Numbers.Read(ref reader, PinsMax),
        };
    }
}

using System.Globalization;
using Cheops.Agent.Progress;

namespace Cheops.Agent.Cli.LongRunning;

/// <summary>Turns successive views of a command's progress into the text of one line, with the recent rate and the elapsed time.</summary>
internal sealed class ProgressLine
{
    /// <summary>The time over which a progress line averages its rate.</summary>
    private const int ProgressRateWindowMs = 5_000;

    private static readonly string[] Units = ["B", "KiB", "MiB", "GiB", "TiB"];

    private readonly List<Sample> _samples = [];

    /// <summary>Such as <c>sending to Site2: 12.3 MiB of 27.0 MiB (45%), 1.2 MiB/s, 0:12</c>.</summary>
    public string Next(ProgressView view, TimeSpan elapsed)
    {
        var isBytes = view.BytesDone + view.BytesTotal > 0;
        var rate = RateOf(new Sample($"{view.Phase} {isBytes} {view.BytesTotal}", isBytes ? view.BytesDone : view.ItemsDone, elapsed));
        var parts = AmountsOf(view);
        if (rate >= 0 && isBytes) parts.Add($"{Size(rate)}/s");
        else if (rate >= 0 && view.Phase == Phase.Checking) parts.Add($"{Number(rate, rate < 10 ? "0.0" : "0")}/s");
        var hours = elapsed.TotalHours >= 1 ? $"{Number((long)elapsed.TotalHours, "0")}:" : "";
        parts.Add($"{hours}{Number(elapsed.Minutes, hours.Length > 0 ? "00" : "0")}:{Number(elapsed.Seconds, "00")}");
        return Join(view, parts);
    }

    /// <summary>The same without rate and time, for a message.</summary>
    public static string Describe(ProgressView view) => Join(view, AmountsOf(view));

    // The reason comes last, since a narrow terminal cuts the end.
    private static string Join(ProgressView view, List<string> parts) =>
        ActivityOf(view) + (parts.Count > 0 ? $": {string.Join(", ", parts)}" : "") + (view.Reason.Length > 0 ? $" ({view.Reason})" : "");

    private static string ActivityOf(ProgressView view)
    {
        var sites = view.Sites.Length > 3
            ? $"{view.Sites[0]} and {Number(view.Sites.Length - 1, "0")} other sites"
            : string.Join(", ", view.Sites);
        return view.Phase switch
        {
            Phase.Reading => "reading from the service",
            _ when sites.Length == 0 => view.Phase,
            Phase.Sending or Phase.Moving or Phase.Connecting => $"{view.Phase} to {sites}",
            Phase.Comparing or Phase.Linking => $"{view.Phase} with {sites}",
            Phase.Waiting => $"waiting for {sites}",
            _ => $"{view.Phase} {sites}",
        };
    }

    private static List<string> AmountsOf(ProgressView view)
    {
        var parts = new List<string>();
        if (view.ItemsTotal > 0)
        {
            var noun = view.Phase == Phase.Linking ? "sites" : "replicants";
            parts.Add($"{Number(view.ItemsDone, "0")} of {Number(view.ItemsTotal, "0")} {noun}");
        }

        // Rounded down: 100% means all.
        if (view.BytesTotal > 0)
            parts.Add($"{Size(view.BytesDone)} of {Size(view.BytesTotal)} ({Number(view.BytesDone * 100 / view.BytesTotal, "0")}%)");
        else if (view.BytesDone > 0) parts.Add(Size(view.BytesDone));
        return parts;
    }

    // Per second; negative until there is a second of samples of the same amount.
    private double RateOf(Sample now)
    {
        if (_samples is [.., var last] && (last.Kind != now.Kind || last.Done > now.Done)) _samples.Clear();
        _samples.Add(now);
        while (_samples.Count > 2 && (now.At - _samples[1].At).TotalMilliseconds >= ProgressRateWindowMs) _samples.RemoveAt(0);
        var seconds = (now.At - _samples[0].At).TotalSeconds;
        return seconds < 1 ? -1 : (now.Done - _samples[0].Done) / seconds;
    }

    private static string Size(double bytes)
    {
        var unit = 0;
        for (; bytes >= 1024 && unit < Units.Length - 1; unit++) bytes /= 1024;
        return $"{Number(bytes, unit == 0 ? "0" : "0.0")} {Units[unit]}";
    }

    private static string Number(double value, string format) => value.ToString(format, CultureInfo.InvariantCulture);

    private sealed class Sample(string kind, long done, TimeSpan at)
    {
        public string Kind => kind;

        public long Done => done;

        public TimeSpan At => at;
    }
}

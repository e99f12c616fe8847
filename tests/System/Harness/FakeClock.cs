namespace Cheops.Tests.System.Harness;

/// <summary>Gives a process a wall clock of its own, by libfaketime. An offset is a text such as <c>+3h</c> or <c>-300d</c>.</summary>
internal static class FakeClock
{
    // The library without MT shares its state between threads without a lock.
    private const string Library = "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1";
    private const string FileVariable = "FAKETIME_TIMESTAMP_FILE";

    /// <summary>The variables of a process whose clock keeps one offset.</summary>
    public static (string Name, string Value)[] With(string offset) => [.. Preloaded(), ("FAKETIME", offset)];

    /// <summary>Gives a site that has not started yet a clock that is right, until it is <see cref="Set(Site, string)"/>.</summary>
    public static void PutInto(Site site)
    {
        foreach (var (name, value) in Preloaded()) site.Surroundings[name] = value;
        site.Surroundings[FileVariable] = Path.Combine(site.Directory, "clock");
        site.Surroundings["FAKETIME_CACHE_DURATION"] = "1";
        Set(site, "+0");
    }

    /// <summary>The file that has a site's offset; null for a site with the machine's clock.</summary>
    public static string? FileOf(Site site) => site.Surroundings.GetValueOrDefault(FileVariable);

    /// <summary>Changes the offset. A running agent follows within two seconds.</summary>
    public static void Set(Site site, string offset) => Set(site.Surroundings[FileVariable], offset);

    /// <inheritdoc cref="Set(Site, string)"/>
    public static void Set(string file, string offset)
    {
        // The agent reads the file at any time, and must not find it empty.
        File.WriteAllText($"{file}.new", offset + "\n");
        File.Move($"{file}.new", file, overwrite: true);
    }

    private static (string Name, string Value)[] Preloaded()
    {
        Assert.True(File.Exists(Library), $"{Library} is missing: apt-get install faketime");

        // No machine's monotonic clock jumps. The library's "fix" shifts that clock's deadlines all the same, into the past. Every
        // timed wait then ends at once, and each thread that waits for a timer spins.
        return [("LD_PRELOAD", Library), ("FAKETIME_DONT_FAKE_MONOTONIC", "1"), ("FAKETIME_FORCE_MONOTONIC_FIX", "0")];
    }
}

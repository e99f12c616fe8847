using SharpFuzz;

namespace Cheops.Tests.Fuzz;

/// <summary>Lets the product's assemblies beside this one count the branches they take.</summary>
public static class Instrumentation
{
    /// <summary>The files of the product's assemblies.</summary>
    public static IEnumerable<string> ProductFiles() => Directory.EnumerateFiles(AppContext.BaseDirectory, "Cheops.*.dll")
        .Where(file => !Path.GetFileName(file).StartsWith("Cheops.Tests.", StringComparison.Ordinal))
        .Append(Path.Combine(AppContext.BaseDirectory, "cheops.dll"));

    /// <summary>Instruments them; they must not be loaded yet, and not be instrumented.</summary>
    public static void Run()
    {
        foreach (var file in ProductFiles().ToArray())
        {
            // A new file takes the place of the old one, which is never half written.
            var made = file + ".new";
            File.Copy(file, made, overwrite: true);
            SharpFuzz.Fuzzer.Instrument(made, _ => true, Options.Value);
            File.Move(made, file, overwrite: true);
            Console.WriteLine($"instrumented {Path.GetFileName(file)}");
        }
    }
}

using System.Runtime.CompilerServices;
using CsCheck;

// The one place that may call CsCheck's own Sample (BannedSymbols.txt).
#pragma warning disable RS0030

namespace Cheops.Tests;

/// <summary>
/// CsCheck's <c>Sample</c>, with the same cases in every run. CsCheck's own <c>seed:</c> fixes the first case only; the others come from
/// generators that each thread seeds by the clock. These methods are in a namespace that encloses all tests, so the compiler prefers
/// them to CsCheck's.
/// </summary>
internal static class SeededProperties
{
    private const long Iterations = 100;

    /// <summary>Tries <paramref name="iter"/> cases of each seed, one after the other. After a failure the rest shrink it.</summary>
    public static void Sample<T>(
        this Gen<T> gen, Action<T> assert, long iter = Iterations,
        [CallerFilePath] string file = "", [CallerMemberName] string member = "")
    {
        foreach (var seed in TestSeed.All(file, member)) SampleFrom(seed, gen, assert, iter, file, member);
    }

    public static async Task SampleAsync<T>(
        this Gen<T> gen, Func<T, Task> assert, long iter = Iterations,
        [CallerFilePath] string file = "", [CallerMemberName] string member = "")
    {
        foreach (var seed in TestSeed.All(file, member))
        {
            try
            {
                await Check.SampleAsync(new Seeded<T>(gen, seed), assert, iter: iter, threads: 1);
            }
            catch (CsCheckException failure)
            {
                throw WithSeed(failure, seed, file, member);
            }
        }
    }

    /// <summary>One case, for a test that needs any.</summary>
    public static T Single<T>(this Gen<T> gen) => Check.Single(new Seeded<T>(gen, TestSeed.Value));

    public static void SampleFrom<T>(
        int seed, Gen<T> gen, Action<T> assert, long iter = Iterations,
        [CallerFilePath] string file = "", [CallerMemberName] string member = "")
    {
        try
        {
            Check.Sample(new Seeded<T>(gen, seed), assert, iter: iter, threads: 1);
        }
        catch (CsCheckException failure)
        {
            throw WithSeed(failure, seed, file, member);
        }
    }

    public static void Sample<T1, T2>(
        this Gen<(T1, T2)> gen, Action<T1, T2> assert, long iter = Iterations,
        [CallerFilePath] string file = "", [CallerMemberName] string member = "") =>
        Sample(gen, t => assert(t.Item1, t.Item2), iter, file, member);

    public static void Sample<T1, T2, T3>(
        this Gen<(T1, T2, T3)> gen, Action<T1, T2, T3> assert, long iter = Iterations,
        [CallerFilePath] string file = "", [CallerMemberName] string member = "") =>
        Sample(gen, t => assert(t.Item1, t.Item2, t.Item3), iter, file, member);

    public static void Sample<T1, T2, T3, T4>(
        this Gen<(T1, T2, T3, T4)> gen, Action<T1, T2, T3, T4> assert, long iter = Iterations,
        [CallerFilePath] string file = "", [CallerMemberName] string member = "") =>
        Sample(gen, t => assert(t.Item1, t.Item2, t.Item3, t.Item4), iter, file, member);

    public static void Sample<T1, T2, T3, T4, T5>(
        this Gen<(T1, T2, T3, T4, T5)> gen, Action<T1, T2, T3, T4, T5> assert, long iter = Iterations,
        [CallerFilePath] string file = "", [CallerMemberName] string member = "") =>
        Sample(gen, t => assert(t.Item1, t.Item2, t.Item3, t.Item4, t.Item5), iter, file, member);

    public static void Sample<T1, T2, T3, T4, T5, T6>(
        this Gen<(T1, T2, T3, T4, T5, T6)> gen, Action<T1, T2, T3, T4, T5, T6> assert, long iter = Iterations,
        [CallerFilePath] string file = "", [CallerMemberName] string member = "") =>
        Sample(gen, t => assert(t.Item1, t.Item2, t.Item3, t.Item4, t.Item5, t.Item6), iter, file, member);

    public static Task SampleAsync<T1, T2>(
        this Gen<(T1, T2)> gen, Func<T1, T2, Task> assert, long iter = Iterations,
        [CallerFilePath] string file = "", [CallerMemberName] string member = "") =>
        SampleAsync(gen, t => assert(t.Item1, t.Item2), iter, file, member);

    public static Task SampleAsync<T1, T2, T3>(
        this Gen<(T1, T2, T3)> gen, Func<T1, T2, T3, Task> assert, long iter = Iterations,
        [CallerFilePath] string file = "", [CallerMemberName] string member = "") =>
        SampleAsync(gen, t => assert(t.Item1, t.Item2, t.Item3), iter, file, member);

    public static Task SampleAsync<T1, T2, T3, T4>(
        this Gen<(T1, T2, T3, T4)> gen, Func<T1, T2, T3, T4, Task> assert, long iter = Iterations,
        [CallerFilePath] string file = "", [CallerMemberName] string member = "") =>
        SampleAsync(gen, t => assert(t.Item1, t.Item2, t.Item3, t.Item4), iter, file, member);

    // Without these, a property that returns whether it holds would be taken for an action, and could not fail.
    public static void Sample<T>(
        this Gen<T> gen, Func<T, bool> holds, long iter = Iterations,
        [CallerFilePath] string file = "", [CallerMemberName] string member = "") =>
        Sample(gen, t => Assert.True(holds(t)), iter, file, member);

    public static void Sample<T1, T2>(
        this Gen<(T1, T2)> gen, Func<T1, T2, bool> holds, long iter = Iterations,
        [CallerFilePath] string file = "", [CallerMemberName] string member = "") =>
        Sample(gen, t => Assert.True(holds(t.Item1, t.Item2)), iter, file, member);

    public static void Sample<T1, T2, T3>(
        this Gen<(T1, T2, T3)> gen, Func<T1, T2, T3, bool> holds, long iter = Iterations,
        [CallerFilePath] string file = "", [CallerMemberName] string member = "") =>
        Sample(gen, t => Assert.True(holds(t.Item1, t.Item2, t.Item3)), iter, file, member);

    public static void Sample<T1, T2, T3, T4>(
        this Gen<(T1, T2, T3, T4)> gen, Func<T1, T2, T3, T4, bool> holds, long iter = Iterations,
        [CallerFilePath] string file = "", [CallerMemberName] string member = "") =>
        Sample(gen, t => Assert.True(holds(t.Item1, t.Item2, t.Item3, t.Item4)), iter, file, member);

    public static void Sample<T1, T2, T3, T4, T5>(
        this Gen<(T1, T2, T3, T4, T5)> gen, Func<T1, T2, T3, T4, T5, bool> holds, long iter = Iterations,
        [CallerFilePath] string file = "", [CallerMemberName] string member = "") =>
        Sample(gen, t => Assert.True(holds(t.Item1, t.Item2, t.Item3, t.Item4, t.Item5)), iter, file, member);

    public static void Sample<T1, T2, T3, T4, T5, T6>(
        this Gen<(T1, T2, T3, T4, T5, T6)> gen, Func<T1, T2, T3, T4, T5, T6, bool> holds, long iter = Iterations,
        [CallerFilePath] string file = "", [CallerMemberName] string member = "") =>
        Sample(gen, t => Assert.True(holds(t.Item1, t.Item2, t.Item3, t.Item4, t.Item5, t.Item6)), iter, file, member);

    private static CsCheckException WithSeed(CsCheckException failure, int seed, string file, string member)
    {
        // CsCheck begins with a seed of its own, which repeats nothing here. The count of shrinks and the smallest case follow.
        var smallest = failure.Message[Math.Max(0, failure.Message.IndexOf('(', StringComparison.Ordinal))..];
        return new CsCheckException($"{TestSeed.Advice(seed, file, member)}\n{smallest}", failure.InnerException ?? failure);
    }

    /// <summary>Draws from chance of its own instead of the thread's. Sizes pass through, and it is by them that CsCheck shrinks.</summary>
    private sealed class Seeded<T>(Gen<T> gen, int seed) : Gen<T>
    {
        // The first numbers of a PCG are alike for seeds that are close, so the seed is spread over all 64 bits.
        private readonly PCG _chance = new(1, unchecked((ulong)seed * 0x9E3779B97F4A7C15));

        public override T Generate(PCG pcg, Size? min, out Size size) => gen.Generate(_chance, min, out size);
    }
}

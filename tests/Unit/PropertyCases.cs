using Bayou.TestKit;
using CsCheck;
using Xunit;

namespace Bayou.Unit;

/// <summary>Runs properties on cases that <see cref="TestSeed"/> repeats. CsCheck's own seed fixes only the first case.</summary>
internal static class PropertyCases
{
    private const long Few = 100;
    private const long Default = 5_000;

    /// <summary>Number of cases for properties that need many: BAYOU_PROPERTY_CASES, or a number that takes little time.</summary>
    public static long Count { get; } = long.TryParse(Environment.GetEnvironmentVariable("BAYOU_PROPERTY_CASES"), out var count) ? count : Default;

    public static void SampleMany<T>(this Gen<T> gen, Action<T> property) => gen.ForAll(property, cases: Count);

    public static void SampleMany<T1, T2>(this Gen<(T1, T2)> gen, Action<T1, T2> property) => gen.ForAll(property, cases: Count);

    public static void SampleMany<T1, T2, T3>(this Gen<(T1, T2, T3)> gen, Action<T1, T2, T3> property) => gen.ForAll(property, cases: Count);

    public static void ForAll<T>(this Gen<T> gen, Action<T> property, long cases = Few)
    {
        var chance = new PCG(1, (ulong)TestSeed.Value);
        for (var i = 0L; i < cases; i++)
        {
            var seed = chance.ToString();
            try
            {
                property(gen.Generate(chance, min: null, out _));
            }
            catch (Exception)
            {
                // CsCheck looks for a smaller case, and fails with that.
                gen.Sample(property, seed: seed, iter: Default);
                throw;
            }
        }
    }

    public static void ForAll<T>(this Gen<T> gen, Func<T, bool> holds) => gen.ForAll(value => Assert.True(holds(value)));

    public static void ForAll<T1, T2>(this Gen<(T1, T2)> gen, Func<T1, T2, bool> holds) => gen.ForAll(value => holds(value.Item1, value.Item2));

    public static void ForAll<T1, T2>(this Gen<(T1, T2)> gen, Action<T1, T2> property, long cases = Few) =>
        gen.ForAll(value => property(value.Item1, value.Item2), cases);

    public static void ForAll<T1, T2, T3>(this Gen<(T1, T2, T3)> gen, Action<T1, T2, T3> property, long cases = Few) =>
        gen.ForAll(value => property(value.Item1, value.Item2, value.Item3), cases);

    public static void ForAll<T1, T2, T3, T4>(this Gen<(T1, T2, T3, T4)> gen, Action<T1, T2, T3, T4> property, long cases = Few) =>
        gen.ForAll(value => property(value.Item1, value.Item2, value.Item3, value.Item4), cases);

    public static void ForAll<T1, T2, T3, T4, T5>(this Gen<(T1, T2, T3, T4, T5)> gen, Action<T1, T2, T3, T4, T5> property, long cases = Few) =>
        gen.ForAll(value => property(value.Item1, value.Item2, value.Item3, value.Item4, value.Item5), cases);

    public static void ForAll<T1, T2, T3, T4, T5, T6, T7>(
        this Gen<(T1, T2, T3, T4, T5, T6, T7)> gen, Action<T1, T2, T3, T4, T5, T6, T7> property, long cases = Few) =>
        gen.ForAll(value => property(value.Item1, value.Item2, value.Item3, value.Item4, value.Item5, value.Item6, value.Item7), cases);
}

namespace Bayou.TestKit;

/// <summary>The seed of tests that draw their cases: BAYOU_SEED, or always the same one, so that chance cannot turn an innocent change red.</summary>
public static class TestSeed
{
    public static int Value { get; } = int.TryParse(Environment.GetEnvironmentVariable("BAYOU_SEED"), out var seed) ? seed : 1;
}

namespace Bayou.Workloads.Backups;

/// <summary>The manner in which a client takes or sends the chunks of a snapshot.</summary>
/// <param name="ChunkBytes">Size of a chunk; the server sends no smaller ones than 1,024 bytes.</param>
/// <param name="WindowBytes">Bytes that the server may send ahead of the acks; 0 for its default.</param>
/// <param name="Delay">Time that the client takes for each of the first chunks.</param>
/// <param name="GivesUpAfter">Chunks after which the client goes away without a word.</param>
public sealed record Transfer(int ChunkBytes = 128 << 10, int WindowBytes = 0, TimeSpan Delay = default, int GivesUpAfter = int.MaxValue)
{
    /// <summary>A slow client is slow for about this long, so that a large snapshot ends in time too.</summary>
    private static readonly TimeSpan SlowFor = TimeSpan.FromSeconds(5);

    public static Transfer Draw(Random random) => new(
        random.Size(1 << 10, 256 << 10),
        random.Chance(0.6) ? random.Size(1, 64 << 10) : 0,
        random.Chance(0.6) ? random.Seconds(0.002, 1) : TimeSpan.Zero,
        random.Chance(0.12) ? random.Next(4) : int.MaxValue);

    public TimeSpan DelayOf(int chunk) => Delay * chunk < SlowFor ? Delay : TimeSpan.Zero;

    public override string ToString() => $"in chunks of {ChunkBytes}, window {WindowBytes}, {Delay.TotalSeconds:F3} s each"
        + (GivesUpAfter < int.MaxValue ? $", given up after {GivesUpAfter}" : "");
}

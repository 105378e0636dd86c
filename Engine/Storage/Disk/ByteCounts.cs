namespace Bayou.Storage.Disk;

/// <summary>Sizes on a disk as operators read them.</summary>
public static class ByteCounts
{
    public static string InMebibytes(this long bytes) => FormattableString.Invariant($"{bytes / (double)(1 << 20):#,0.#} MiB");
}

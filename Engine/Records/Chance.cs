using System.Security.Cryptography;

namespace Bayou.Records;

/// <summary>
/// The server's one source of randomness. Like the thread pool it belongs to the process, so a simulation replaces it once for all the servers that it runs.
/// </summary>
public static class Chance
{
    /// <summary>Numbers for pauses and choices, which need not be secret.</summary>
    public static Random Random => Seeded ?? Random.Shared;

    /// <summary>Source of everything, secrets included, while a simulation runs; null in the server.</summary>
    internal static Random? Seeded { get; set; }

    public static Guid NewGuid() => Seeded is null ? Guid.NewGuid() : new Guid(SecretBytes(16));

    /// <summary>Fills a span with bytes that cannot be guessed.</summary>
    public static void FillSecret(Span<byte> bytes)
    {
        if (Seeded is { } seeded)
        {
            seeded.NextBytes(bytes);
        }
        else
        {
            RandomNumberGenerator.Fill(bytes);
        }
    }

    public static byte[] SecretBytes(int count)
    {
        var bytes = new byte[count];
        FillSecret(bytes);
        return bytes;
    }

    public static string SecretText(ReadOnlySpan<char> characters, int length) =>
        Seeded?.GetString(characters, length) ?? RandomNumberGenerator.GetString(characters, length);

    public static string SecretHex(int length) => SecretText("0123456789ABCDEF", length);

    /// <summary>The items in a random order. LINQ's own shuffle draws from a source that cannot be seeded.</summary>
    public static T[] Shuffle<T>(IEnumerable<T> items)
    {
        T[] shuffled = [.. items];
        Random.Shuffle(shuffled);
        return shuffled;
    }
}

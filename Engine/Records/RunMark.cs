using System.Globalization;

namespace Bayou.Records;

/// <summary>
/// Names a run: the messages that one device sends without waiting for an answer in between. Once one of them finds no room, its stream refuses the rest too,
/// so that none overtakes it. The mark stands in the place of the reply subject, which a stream's publishers cannot set and its readers do not get.
/// </summary>
public static class RunMark
{
    public const int Bytes = 17;

    /// <summary>No subject or name of a consumer begins with a blank.</summary>
    private const byte Start = (byte)' ';

    internal static ReadOnlySpan<byte> Write(long run, Span<byte> buffer)
    {
        buffer[0] = Start;
        run.TryFormat(buffer[1..], out _, "x16", CultureInfo.InvariantCulture);
        return buffer[..Bytes];
    }

    internal static bool IsOne(ReadOnlySpan<byte> reply) => reply.Length == Bytes && reply[0] == Start;

    internal static long? Read(ReadOnlySpan<byte> mark) =>
        long.TryParse(mark[1..], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var run) ? run : null;
}

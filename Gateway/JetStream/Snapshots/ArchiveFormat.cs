using System.Text;

namespace Bayou.Gateway.JetStream.Snapshots;

/// <summary>
/// The backups of nats-server 2.15, once they are decompressed: <c>NATSARC1</c>, then entries. An entry has five varints (length of the name, time with its
/// sign in the lowest bit, sequence, length of the headers, length of the payload), then name, headers and payload. First comes <c>state.json</c>, then
/// <c>consumers/name</c> for each consumer, then each message under its subject, and last an entry without a name. Only messages have a sequence.
/// </summary>
internal static class ArchiveFormat
{
    private const int MaxNameBytes = ushort.MaxValue;

    /// <summary>Well above the largest <c>max_payload</c> that nats-server allows.</summary>
    private const int MaxPartBytes = 256 * 1024 * 1024;

    private static ReadOnlySpan<byte> Start => "NATSARC1"u8;

    /// <summary>Whether the first bytes of a file are those of an archive.</summary>
    public static bool IsOne(Stream file)
    {
        Span<byte> start = stackalloc byte[Start.Length];
        return file.ReadAtLeast(start, start.Length, throwOnEndOfStream: false) == start.Length && start.SequenceEqual(Start);
    }

    /// <exception cref="InvalidDataException">The archive is damaged, or breaks off before its last entry.</exception>
    public static IEnumerable<ArchiveEntry> Read(UnpackedBackup file)
    {
        if (!IsOne(file))
        {
            throw Damaged();
        }

        while (true)
        {
            var (nameLength, time, sequence) = (ReadNumber(file), ReadNumber(file), ReadNumber(file));
            var (headersLength, payloadLength) = (ReadNumber(file), ReadNumber(file));
            if (nameLength == 0)
            {
                yield break;
            }

            yield return new ArchiveEntry(
                ReadPart(file, nameLength, MaxNameBytes), (long)(time >> 1) ^ -(long)(time & 1), sequence,
                ReadPart(file, headersLength, MaxPartBytes), ReadPart(file, payloadLength, MaxPartBytes));
        }
    }

    private static byte[] ReadPart(UnpackedBackup file, ulong length, int limit)
    {
        var part = new byte[length <= (ulong)limit ? file.Allow((long)length) : throw Damaged()];
        return file.ReadAtLeast(part, part.Length, throwOnEndOfStream: false) == part.Length ? part : throw Damaged();
    }

    private static ulong ReadNumber(Stream file)
    {
        var number = 0UL;
        for (var shift = 0; shift < 64 && file.ReadByte() is >= 0 and var next; shift += 7)
        {
            number |= (ulong)(next & 0x7f) << shift;
            if (next < 0x80)
            {
                return number;
            }
        }

        throw Damaged();
    }

    private static InvalidDataException Damaged() => new("the archive is damaged or incomplete");
}

internal sealed record ArchiveEntry(byte[] RawName, long Timestamp, ulong Sequence, byte[] Headers, byte[] Payload)
{
    /// <summary>The name as text. That of a message is its subject, which need not be UTF-8.</summary>
    public string Name => Encoding.UTF8.GetString(RawName);
}

using System.Buffers.Binary;
using System.Globalization;
using Bayou.Records;
using Bayou.Storage.Journal;

namespace Bayou.Storage.Unsynced;

/// <summary>
/// Names and bytes of the files of an <see cref="UnsyncedLog"/>. A file is a row of records, each with one entry. All numbers are little endian.
/// <code>
///   0  u32 CRC-32C of all that follows in the record, seeded with the silo
///   4  u32 length of the data
///   8  u64 group
///  16  u64 index
///  24  u64 term
///  32  u8  kind of the entry
///  33  data
/// </code>
/// </summary>
internal static class UnsyncedLayout
{
    public const int HeaderBytes = 33;

    private const string Prefix = "unsynced-";

    /// <summary>One of the two files of a start. Its name says under which start of the machine it was written.</summary>
    public static string PathOf(ulong epoch, Guid boot, char half) =>
        string.Create(CultureInfo.InvariantCulture, $"{JournalLayout.FolderName}/{Prefix}{epoch:x}-{boot:N}.{half}");

    public static IEnumerable<string> List(IDisk disk) => disk.List(JournalLayout.FolderName)
        .Where(static name => name.StartsWith(Prefix, StringComparison.Ordinal)).Select(static name => $"{JournalLayout.FolderName}/{name}");

    /// <summary>Whether the system has certainly kept all that was written to a file.</summary>
    public static bool IsWhole(string path, Guid boot) => boot != Guid.Empty && path.Contains($"-{boot:N}.", StringComparison.Ordinal);

    /// <summary>Returns the length of the record.</summary>
    public static int Write(Span<byte> target, ulong seed, GroupId group, in JournalEntry entry)
    {
        var record = target[..(HeaderBytes + entry.Data.Length)];
        BinaryPrimitives.WriteInt32LittleEndian(record[4..], entry.Data.Length);
        BinaryPrimitives.WriteUInt64LittleEndian(record[8..], group.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(record[16..], entry.Index);
        BinaryPrimitives.WriteUInt64LittleEndian(record[24..], entry.Term);
        record[32] = entry.Kind;
        entry.Data.Span.CopyTo(record[HeaderBytes..]);
        BinaryPrimitives.WriteUInt32LittleEndian(record, Checksum.Crc32C(record[4..], seed));
        return record.Length;
    }

    /// <summary>The records of a file up to the first that is not whole. That is no damage, since the file was never synced.</summary>
    public static IEnumerable<(GroupId Group, JournalEntry Entry)> Read(IDisk disk, string path, ulong seed)
    {
        var bytes = new byte[Math.Clamp(disk.LengthOf(path), 0, JournalLayout.LargestWriteBytes)];
        using (var file = disk.Open(path))
        {
            bytes = bytes[..file.Read(bytes, 0)];
        }

        for (ReadOnlyMemory<byte> rest = bytes; rest.Length >= HeaderBytes;)
        {
            var length = HeaderBytes + (long)JournalLayout.ReadUInt32(rest.Span, 4);
            if (length > rest.Length || JournalLayout.ReadUInt32(rest.Span, 0) != Checksum.Crc32C(rest.Span[4..(int)length], seed))
            {
                break;
            }

            var (index, term) = (JournalLayout.ReadUInt64(rest.Span, 16), JournalLayout.ReadUInt64(rest.Span, 24));
            yield return (new GroupId(JournalLayout.ReadUInt64(rest.Span, 8)), new JournalEntry(index, term, rest.Span[32], rest[HeaderBytes..(int)length]));
            rest = rest[(int)length..];
        }
    }
}

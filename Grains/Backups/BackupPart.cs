using System.Buffers.Binary;
using System.Text;
using Bayou.Records;

namespace Bayou.Grains.Backups;

/// <summary>
/// A backup is a row of parts, so that it can be written and read as a stream, and one that was cut off is known by its missing end. Numbers are little endian.
/// <code>
///   part   u32 kind, u32 bytes of the body, u32 CRC-32C of the body, u32 CRC-32C of the 12 bytes before, body
///
///   head   BackupHead                                                      once, first
///   channel, any number of messages, state                                 for each channel: its name; record batches as they are stored; ChannelState
///                                                                          and SavedDigest
///   stream, any number of messages, state                                  the same for each stream, with the CreateChannel that recreates it
///   end    a Generation with only its remarks, so mostly nothing           once, last
/// </code>
/// </summary>
internal enum BackupPart : uint
{
    End = 0,

    Channel = 1,

    Messages = 2,

    State = 3,

    Stream = 4,

    /// <summary>'BYBU', the magic number of a backup.</summary>
    Head = 0x55425942,
}

/// <summary>Header of a part of a backup.</summary>
internal static class BackupPartHeader
{
    public const int Bytes = 16;

    private const int ChecksumOffset = 12;

    public static void Write(Span<byte> header, BackupPart part, ReadOnlySpan<byte> body)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(header, (uint)part);
        BinaryPrimitives.WriteInt32LittleEndian(header[4..], body.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(header[8..], Checksum.Crc32C(body));
        BinaryPrimitives.WriteUInt32LittleEndian(header[ChecksumOffset..], Checksum.Crc32C(header[..ChecksumOffset]));
    }

    /// <summary>Writes a whole part.</summary>
    public static async Task WriteAsync(Stream target, BackupPart part, ReadOnlyMemory<byte> body, CancellationToken cancellation)
    {
        var header = new byte[Bytes];
        Write(header, part, body.Span);
        await target.WriteAsync(header, cancellation);
        await target.WriteAsync(body, cancellation);
    }

    /// <summary>Writes the part with which a channel or stream begins.</summary>
    public static Task WriteStartAsync(Stream target, SavedChannel channel, CancellationToken cancellation) => channel.Creation.IsEmpty
        ? WriteAsync(target, BackupPart.Channel, Encoding.UTF8.GetBytes(channel.Name), cancellation)
        : WriteAsync(target, BackupPart.Stream, channel.Creation.Memory, cancellation);

    /// <summary>Parses a header; false if the bytes are damaged or are not a header.</summary>
    public static bool TryRead(ReadOnlySpan<byte> header, out BackupPart part, out int bytes, out uint checksum)
    {
        part = (BackupPart)BinaryPrimitives.ReadUInt32LittleEndian(header);
        bytes = BinaryPrimitives.ReadInt32LittleEndian(header[4..]);
        checksum = BinaryPrimitives.ReadUInt32LittleEndian(header[8..]);
        return Checksum.Crc32C(header[..ChecksumOffset]) == BinaryPrimitives.ReadUInt32LittleEndian(header[ChecksumOffset..]) && bytes >= 0;
    }
}

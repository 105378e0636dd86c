using System.Numerics;
using System.Text;
using Bayou.Fuzz.Runs;

namespace Bayou.Fuzz.Requests;

/// <summary>A made-up backup in the archive format of nats-server. It brings messages and consumers that no publish and no request could.</summary>
internal sealed record Archive(IReadOnlyList<ArchivedEntry> Entries)
{
    private const int BlockBytes = 64 * 1024;

    /// <summary>Bytes that are missing at the end of the content.</summary>
    public int Cut { get; init; }

    /// <summary>The content, in uncompressed frames of S2.</summary>
    public byte[] Write()
    {
        List<byte> content = [.. "NATSARC1"u8];
        foreach (var (name, time, sequence, headers, payload) in Entries.Append(new("", 0, 0, "", "")))
        {
            foreach (var number in (ulong[])[(ulong)name.Length, (ulong)((time << 1) ^ (time >> 63)), sequence, (ulong)headers.Length, (ulong)payload.Length])
            {
                var rest = number;
                for (; rest >= 0x80; rest >>= 7)
                {
                    content.Add((byte)(rest | 0x80));
                }

                content.Add((byte)rest);
            }

            content.AddRange(Encoding.Latin1.GetBytes(name + headers + payload));
        }

        List<byte> framed = [0xff, 0x06, 0x00, 0x00, .. "S2sTwO"u8];
        foreach (var block in content.SkipLast(Cut).Chunk(BlockBytes))
        {
            framed.AddRange(BitConverter.GetBytes(((block.Length + 4) << 8) | 1));
            framed.AddRange(BitConverter.GetBytes(BitOperations.RotateRight(~block.Aggregate(uint.MaxValue, BitOperations.Crc32C), 15) + 0xa282ead8));
            framed.AddRange(block);
        }

        return [.. framed];
    }

    public override string ToString() => (Cut > 0 ? $" without its last {Cut} bytes" : "") + string.Concat(Entries.Select(static entry =>
        $"\n      {entry.Sequence} at {entry.Time}: {Finding.Show(entry.Name)} [{Finding.Show(entry.Headers)}] {Finding.Show(entry.Payload)}"));
}

/// <summary>A message under its subject; or, without a sequence, the state of the stream or a consumer under its file name.</summary>
internal sealed record ArchivedEntry(string Name, long Time, ulong Sequence, string Headers, string Payload);

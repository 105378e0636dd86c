using System.Text;

namespace Bayou.Workloads.Clients.Stan;

/// <summary>A message of Protocol Buffers with the two kinds of fields that NATS Streaming has: numbers, and strings of bytes.</summary>
internal sealed class Protobuf
{
    private const int LengthDelimited = 2;

    private readonly Dictionary<int, long> _numbers = [];
    private readonly Dictionary<int, byte[]> _strings = [];

    public Protobuf(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            var (tag, value) = ((int)ReadNumber(ref bytes), ReadNumber(ref bytes));
            if ((tag & 7) == LengthDelimited)
            {
                _strings[tag >> 3] = bytes[..(int)value].ToArray();
                bytes = bytes[(int)value..];
            }
            else
            {
                _numbers[tag >> 3] = value;
            }
        }
    }

    /// <summary>Encodes fields whose values are texts, bytes or whole numbers. Those that are null are left out.</summary>
    public static byte[] Encode(params (int Field, object? Value)[] fields)
    {
        var bytes = new List<byte>();
        foreach (var (field, value) in fields.Where(static field => field.Value is not null))
        {
            var content = value is string text ? Encoding.UTF8.GetBytes(text) : value as byte[];
            WriteNumber(bytes, (field << 3) | (content is null ? 0 : LengthDelimited));
            WriteNumber(bytes, content?.Length ?? Convert.ToInt64(value, provider: null));
            bytes.AddRange(content ?? []);
        }

        return [.. bytes];
    }

    public long Number(int field) => _numbers.GetValueOrDefault(field);

    public byte[] Bytes(int field) => _strings.GetValueOrDefault(field, []);

    public string Text(int field) => Encoding.UTF8.GetString(Bytes(field));

    private static void WriteNumber(List<byte> bytes, long number)
    {
        var rest = (ulong)number;
        for (; rest >= 0x80; rest >>= 7)
        {
            bytes.Add((byte)(rest | 0x80));
        }

        bytes.Add((byte)rest);
    }

    private static long ReadNumber(ref ReadOnlySpan<byte> bytes)
    {
        var (number, shift, hasMore) = (0L, 0, true);
        for (; hasMore; shift += 7)
        {
            number |= (bytes[0] & 0x7FL) << shift;
            hasMore = bytes[0] >= 0x80;
            bytes = bytes[1..];
        }

        return number;
    }
}

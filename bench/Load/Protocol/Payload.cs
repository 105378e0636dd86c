using System.Globalization;
using System.Text;

namespace Bayou.Load.Protocol;

/// <summary>The bytes of test messages: a <see cref="Stamp"/>, then content that depends only on its kind, the size and the message's number.</summary>
public sealed class Payload
{
    /// <summary>Content repeats only after this many bytes, which is farther than a fast compressor looks back.</summary>
    private const int DistinctBytes = 256 << 10;

    private static readonly string[] Words =
        ["created", "paid", "shipped", "returned", "Lisbon", "Oslo", "Nairobi", "Osaka", "Quito", "express", "standard", "coffee", "kettle", "filter", "cup"];

    private readonly byte[] _contents;
    private readonly int _count;

    public Payload(int size, PayloadKind kind = PayloadKind.Pattern)
    {
        Size = size;
        _count = kind == PayloadKind.Pattern ? 1 : (DistinctBytes / size) + 2;
        _contents = kind == PayloadKind.Pattern ? Create(size) : new byte[_count * size];
        var random = new Random(1);
        for (var i = 0; kind != PayloadKind.Pattern && i < _count; i++)
        {
            var content = _contents.AsSpan((i * size) + Stamp.Size, size - Stamp.Size);
            if (kind == PayloadKind.Json)
            {
                WriteOrder(content, random);
            }
            else
            {
                random.NextBytes(content);
            }
        }
    }

    public int Size { get; }

    /// <summary>Creates a payload of <see cref="PayloadKind.Pattern"/>, without its stamp.</summary>
    public static byte[] Create(int size)
    {
        var payload = new byte[size];
        for (var i = Stamp.Size; i < size; i++)
        {
            payload[i] = (byte)('a' + i % 26);
        }

        return payload;
    }

    /// <summary>The bytes that follow the stamp in a message.</summary>
    public ReadOnlySpan<byte> ContentOf(long number) => _contents.AsSpan(((int)(number % _count) * Size) + Stamp.Size, Size - Stamp.Size);

    /// <summary>Turns a copy of <see cref="Create"/>'s bytes into the payload of a message.</summary>
    public void Write(Span<byte> target, Stamp stamp)
    {
        stamp.Write(target);
        if (_count > 1)
        {
            ContentOf(stamp.Number).CopyTo(target[Stamp.Size..]);
        }
    }

    /// <summary>Writes an order with as many lines as fit. The names of the fields repeat, and the ids and numbers do not.</summary>
    private static void WriteOrder(Span<byte> target, Random random)
    {
        var text = new StringBuilder();
        var time = DateTime.UnixEpoch.AddMilliseconds(1_800_000_000_000 + random.Next(3_600_000));
        text.Append(CultureInfo.InvariantCulture, $$"""{"id":"{{random.NextInt64():x16}}","time":"{{time:O}}","status":"{{Word()}}","city":"{{Word()}}",""");
        text.Append(CultureInfo.InvariantCulture, $$"""
            "customer":{"id":{{random.Next(1_000_000)}},"mail":"customer{{random.Next(100_000)}}@example.com"},"lines":[
            """);
        while (text.Length < target.Length)
        {
            text.Append(CultureInfo.InvariantCulture, $$"""
                {"article":"A-{{random.Next(10_000):d4}}","name":"{{Word()}}","quantity":{{random.Next(1, 9)}},"price":{{random.Next(100, 9999) / 100m}},
                """).Append("\"currency\":\"EUR\"},");
        }

        Encoding.ASCII.GetBytes(text.ToString(0, target.Length), target);

        string Word() => Words[random.Next(Words.Length)];
    }
}

/// <summary>Kinds of content, which differ in how well they compress.</summary>
public enum PayloadKind
{
    /// <summary>The same letters in every message.</summary>
    Pattern,
    Json,
    Random,
}

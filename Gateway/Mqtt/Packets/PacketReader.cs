using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Unicode;

namespace Bayou.Gateway.Mqtt.Packets;

/// <summary>Reads the fields of one packet. A field that breaks a rule, or the end of the packet, throws an <see cref="MqttException"/>.</summary>
internal ref struct PacketReader(ReadOnlySpan<byte> body)
{
    private const int MaxVarIntBytes = 4;

    /// <summary>Each filter takes far more memory than its few bytes in a packet.</summary>
    private const int MaxFilters = 100_000;

    private int _filterCount;

    /// <summary>The bytes that have not been read.</summary>
    public ReadOnlySpan<byte> Rest { get; private set; } = body;

    /// <summary>
    /// Whether bytes are a text that may be passed on. The standard lets a client close its connection at a control character or a non-character, as those of
    /// Mosquitto do, and a lasting session would get that message first on each new one.
    /// </summary>
    public static bool IsPrintable(ReadOnlySpan<byte> bytes)
    {
        for (var rest = bytes; rest.IndexOfAnyExceptInRange((byte)' ', (byte)'~') is >= 0 and var next;)
        {
            if (Rune.DecodeFromUtf8(rest[next..], out var rune, out var length) != OperationStatus.Done
                || rune.Value is < 0xA0 or (>= 0xFDD0 and <= 0xFDEF) || (rune.Value & 0xFFFE) == 0xFFFE)
            {
                return false;
            }

            rest = rest[(next + length)..];
        }

        return bytes.Length <= ushort.MaxValue;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ReadOnlySpan<byte> RequirePrintable(ReadOnlySpan<byte> text) =>
        IsPrintable(text) ? text : throw MqttException.Malformed("a topic or property is not UTF-8, or has a control character");

    /// <summary>Whether a text is not empty, and each of its wildcards is a whole level, <c>#</c> only the last.</summary>
    public static bool IsFilter(ReadOnlySpan<char> text)
    {
        foreach (var range in text.Split('/'))
        {
            var level = text[range];
            if (level.ContainsAny('+', '#') && (level.Length > 1 || (level is "#" && range.End.Value < text.Length)))
            {
                return false;
            }
        }

        return !text.IsEmpty;
    }

    /// <summary>Reads a number of variable length; false if the input ends within it.</summary>
    public static bool TryReadVarInt(ReadOnlySpan<byte> input, out int value, out int length)
    {
        (value, length) = (0, 0);
        while (length < input.Length)
        {
            var part = input[length];
            value |= (part & 0x7F) << (7 * length++);
            if (part < 0x80)
            {
                return true;
            }

            if (length == MaxVarIntBytes)
            {
                throw MqttException.Malformed("a length has more than four bytes");
            }
        }

        return false;
    }

    public byte ReadByte() => Take(1)[0];

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ushort ReadUInt16() => BinaryPrimitives.ReadUInt16BigEndian(Take(sizeof(ushort)));

    public uint ReadUInt32() => BinaryPrimitives.ReadUInt32BigEndian(Take(sizeof(uint)));

    public ushort ReadPacketId() => ReadUInt16() is > 0 and var id ? id : throw MqttException.Violation("a packet id is 0");

    public int ReadVarInt()
    {
        Take(TryReadVarInt(Rest, out var value, out var length) ? length : int.MaxValue);
        return value;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ReadOnlySpan<byte> ReadBinary() => Take(ReadUInt16());

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ReadOnlySpan<byte> ReadText() =>
        ReadBinary() is var text && IsText(text) ? text : throw MqttException.Malformed("a text is not UTF-8, or has a null character");

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ReadOnlySpan<byte> ReadTopic() => RequirePrintable(ReadBinary());

    public string ReadString() => Encoding.UTF8.GetString(ReadText());

    public string ReadFilter() =>
        ++_filterCount > MaxFilters ? throw new MqttException(ReasonCode.PacketTooLarge, $"a packet has more than {MaxFilters} filters")
        : ReadString() is var filter && IsFilter(filter) ? filter
        : throw MqttException.Malformed("a topic filter is empty, or has a misplaced wildcard");

    /// <summary>The bytes of a packet's properties; empty for a client of version 3.1.1, which has none.</summary>
    public ReadOnlySpan<byte> ReadProperties(bool isVersion5) => isVersion5 ? Take(ReadVarInt()) : default;

    public readonly void RequireEnd()
    {
        if (!Rest.IsEmpty)
        {
            throw MqttException.Malformed("a packet is longer than its fields");
        }
    }

    /// <summary>Whether bytes are a text of MQTT: UTF-8 without a null character. Most are ASCII, which one search shows.</summary>
    private static bool IsText(ReadOnlySpan<byte> bytes) =>
        !bytes.ContainsAnyExceptInRange((byte)1, (byte)0x7F) || (!bytes.Contains((byte)0) && Utf8.IsValid(bytes));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ReadOnlySpan<byte> Take(int count)
    {
        if (count > Rest.Length)
        {
            throw MqttException.Malformed("a packet ends within a field");
        }

        var taken = Rest[..count];
        Rest = Rest[count..];
        return taken;
    }
}

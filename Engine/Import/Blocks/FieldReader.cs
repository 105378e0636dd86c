using System.Buffers.Binary;

namespace Bayou.Import.Blocks;

/// <summary>Reads the fields of nats-server's binary files one after the other. Each read throws <see cref="InvalidDataException"/> beyond the end.</summary>
internal ref struct FieldReader(ReadOnlySpan<byte> bytes)
{
    public ReadOnlySpan<byte> Rest { get; private set; } = bytes;

    public ReadOnlySpan<byte> Read(ulong length)
    {
        var field = length <= (ulong)Rest.Length ? Rest[..(int)length] : throw new InvalidDataException("it ends within a field");
        Rest = Rest[field.Length..];
        return field;
    }

    public byte ReadByte() => Read(1)[0];

    public ushort ReadUInt16() => BinaryPrimitives.ReadUInt16LittleEndian(Read(sizeof(ushort)));

    public uint ReadUInt32() => BinaryPrimitives.ReadUInt32LittleEndian(Read(sizeof(uint)));

    public ulong ReadUInt64() => BinaryPrimitives.ReadUInt64LittleEndian(Read(sizeof(ulong)));

    /// <summary>Reads a varint.</summary>
    public ulong ReadNumber()
    {
        var number = 0UL;
        for (var shift = 0; shift < 64; shift += 7)
        {
            var next = ReadByte();
            number |= (ulong)(next & 0x7f) << shift;
            if (next < 0x80)
            {
                return number;
            }
        }

        throw new InvalidDataException("a number in it is too long");
    }

    /// <summary>Reads a varint that has its sign in the lowest bit.</summary>
    public long ReadSigned()
    {
        var number = ReadNumber();
        return (long)(number >> 1) ^ -(long)(number & 1);
    }

    public void SkipNumbers(int count)
    {
        for (; count > 0; count--)
        {
            ReadNumber();
        }
    }
}

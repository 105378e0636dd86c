using System.Runtime.CompilerServices;

namespace Bayou.Storage.Subjects;

/// <summary>Numbers in as few bytes as they need: seven bits in each, the lowest first, and a set highest bit where another one follows.</summary>
public static class Varint
{
    public const int MaxBytes = 10;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ulong Read(ReadOnlySpan<byte> source, ref int at)
    {
        ulong value = source[at++];
        if (value < 0x80)
        {
            return value;
        }

        return ReadRest(source, value & 0x7F, ref at);
    }

    /// <summary>Writes a number, and returns the bytes written.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int Write(Span<byte> target, ulong value)
    {
        var length = 0;
        for (; value >= 0x80; value >>= 7)
        {
            target[length++] = (byte)(value | 0x80);
        }

        target[length++] = (byte)value;
        return length;
    }

    private static ulong ReadRest(ReadOnlySpan<byte> source, ulong value, ref int at)
    {
        for (var shift = 7; ; shift += 7)
        {
            var next = source[at++];
            value |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80)
            {
                return value;
            }
        }
    }
}

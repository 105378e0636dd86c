using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Bayou.Gateway.Protocol;

/// <summary>Appends the parts of an operation to a span; each method returns the position after the bytes that it wrote.</summary>
internal static class LineWriter
{
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int Append(Span<byte> destination, int position, ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(destination[position..]);
        return position + bytes.Length;
    }

    /// <summary>Appends a word and a space.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int AppendWord(Span<byte> destination, int position, ReadOnlySpan<byte> word)
    {
        position = AppendShort(destination, position, word);
        destination[position] = (byte)' ';
        return position + 1;
    }

    /// <summary>Appends the bytes and CRLF.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int AppendLine(Span<byte> destination, int position, ReadOnlySpan<byte> bytes)
    {
        position = AppendShort(destination, position, bytes);
        destination[position + 1] = (byte)'\n';
        destination[position] = (byte)'\r';
        return position + 2;
    }

    /// <summary>
    /// Appends bytes that are mostly few, as in a subject, an id or a length. The call of the general copy would cost more than the copy itself.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int AppendShort(Span<byte> destination, int position, ReadOnlySpan<byte> bytes)
    {
        var target = destination.Slice(position, bytes.Length);
        switch (bytes.Length)
        {
            case > 32:
                bytes.CopyTo(target);
                break;
            case >= 16:
                CopyEnds<SixteenBytes>(bytes, target);
                break;
            case >= 8:
                CopyEnds<ulong>(bytes, target);
                break;
            case >= 4:
                CopyEnds<uint>(bytes, target);
                break;
            case >= 2:
                CopyEnds<ushort>(bytes, target);
                break;
            case 1:
                target[0] = bytes[0];
                break;
        }

        return position + bytes.Length;
    }

    /// <summary>Copies bytes that fill one or two <typeparamref name="T"/>, as a first and a last one that may overlap, to a target as long.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void CopyEnds<T>(ReadOnlySpan<byte> bytes, Span<byte> target)
        where T : unmanaged
    {
        ref var from = ref MemoryMarshal.GetReference(bytes);
        ref var to = ref MemoryMarshal.GetReference(target);
        var last = bytes.Length - Unsafe.SizeOf<T>();
        Unsafe.WriteUnaligned(ref to, Unsafe.ReadUnaligned<T>(ref from));
        Unsafe.WriteUnaligned(ref Unsafe.Add(ref to, last), Unsafe.ReadUnaligned<T>(ref Unsafe.Add(ref from, last)));
    }

    /// <summary>Copied as fast as a vector. With one of those, the method could not be compiled ahead of time.</summary>
    [InlineArray(16)]
    private struct SixteenBytes
    {
        private byte _first;
    }
}

using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Bayou.Gateway.Protocol;

/// <summary>Hash of a few dozen bytes, for tables whose keys are subjects, tokens and sids.</summary>
internal static class SubjectHash
{
    private const ulong Multiplier = 0x9E3779B97F4A7C15;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static uint Compute(ReadOnlySpan<byte> bytes)
    {
        var hash = (ulong)bytes.Length * Multiplier;
        while (bytes.Length >= sizeof(ulong))
        {
            hash = Mix(hash, MemoryMarshal.Read<ulong>(bytes));
            bytes = bytes[sizeof(ulong)..];
        }

        if (bytes.Length >= sizeof(uint))
        {
            hash = Mix(hash, MemoryMarshal.Read<uint>(bytes));
            bytes = bytes[sizeof(uint)..];
        }

        foreach (var b in bytes)
        {
            hash = Mix(hash, b);
        }

        // Tables use the low bits. Without this product, subjects that differ only near their end crowd into a quarter of the slots.
        return (uint)((hash * Multiplier) >> 32);
    }

    private static ulong Mix(ulong hash, ulong value)
    {
        var mixed = (hash ^ value) * Multiplier;
        return mixed ^ (mixed >> 29);
    }
}

using System.Runtime.InteropServices;

namespace Bayou.Storage.Disk;

/// <summary>Linux constants that differ between processors. All other constants that the store uses are the same on all little-endian processors.</summary>
internal static class KernelNumbers
{
    /// <summary>O_DIRECT, for <c>open</c>.</summary>
    public static int Direct(Architecture processor) => processor switch
    {
        Architecture.Arm or Architecture.Armv6 or Architecture.Arm64 => 0x10000,
        Architecture.Ppc64le => 0x20000,
        _ => 0x4000,
    };

    /// <summary>
    /// Number of the system call <c>futex</c>; 0 on processors where it is not used, because its timeout argument has several layouts there or it is untested.
    /// </summary>
    public static nint Futex(Architecture processor) => processor switch
    {
        Architecture.X64 => 202,
        Architecture.Arm64 or Architecture.RiscV64 or Architecture.LoongArch64 => 98,
        _ => 0,
    };
}

using System.Runtime.CompilerServices;
using Bayou.Simulation.Engine;

namespace Bayou.Worlds.Simulated;

/// <summary>
/// Takes from the runtime what differs between processes and machines: the threads of the pool, the random seeds of hash codes, which decide the order of
/// concurrent and immutable dictionaries, the number of processors and the time zone. Where the runtime has no switch, this writes its private fields.
/// </summary>
internal static class FixedRuntime
{
    private const int Processors = 2;

    private static VirtualThreadPool? _pool;

    public static VirtualThreadPool Pool => _pool ?? throw new InvalidOperationException("Simulated worlds need a process of their own; start it with a verb.");

    /// <summary>Must be the first thing that the program does, since a table that is filled with the old seeds finds nothing with the new ones.</summary>
    public static void Enter()
    {
        _ = HashCode.Combine(nameof(FixedRuntime));
        StringSeed(marvin: null) = 0x0123_4567_89AB_CDEF;
        HashSeed(default) = 0x1357_9BDF;
        ProcessorCount(environment: null) = Processors;
        Environment.SetEnvironmentVariable("TZ", "UTC");
        TimeZoneInfo.ClearCachedData();
        _pool = VirtualThreadPool.TakeOver();
    }

    [UnsafeAccessor(UnsafeAccessorKind.StaticField, Name = "<DefaultSeed>k__BackingField")]
    private static extern ref ulong StringSeed([UnsafeAccessorType("System.Marvin, System.Private.CoreLib")] object? marvin);

    [UnsafeAccessor(UnsafeAccessorKind.StaticField, Name = "s_seed")]
    private static extern ref uint HashSeed(HashCode code);

    [UnsafeAccessor(UnsafeAccessorKind.StaticField, Name = "<ProcessorCount>k__BackingField")]
    private static extern ref int ProcessorCount([UnsafeAccessorType("System.Environment, System.Private.CoreLib")] object? environment);
}

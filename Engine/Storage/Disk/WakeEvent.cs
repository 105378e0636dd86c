using System.Runtime.InteropServices;

namespace Bayou.Storage.Disk;

/// <summary>
/// An auto-reset event for one waiting thread; a wake-up while the thread is awake is remembered. Uses a Linux futex, because the runtime's own events take
/// several locks, which costs a single publish a tenth of its time.
/// </summary>
internal sealed partial class WakeEvent : IDisposable
{
    private const int Wait = 0 | PrivateFlag;
    private const int Wake = 1 | PrivateFlag;
    private const int PrivateFlag = 128;

    private static readonly nint Futex = KernelNumbers.Futex(RuntimeInformation.ProcessArchitecture);

    /// <summary>1 if a wake-up is pending. Pinned, since the kernel identifies the futex by its address.</summary>
    private readonly int[] _state = GC.AllocateArray<int>(1, pinned: true);
    private readonly AutoResetEvent? _portable = OperatingSystem.IsLinux() && Futex != 0 ? null : new AutoResetEvent(initialState: false);

    /// <summary>Wakes the waiting thread. Any thread.</summary>
    public void Set()
    {
        if (_portable is not null)
        {
            _portable.Set();
        }
        else if (Interlocked.Exchange(ref _state[0], 1) == 0)
        {
            Call(Wake);
        }
    }

    /// <summary>Waits for a wake-up; returns at once if one came since the last return.</summary>
    public void WaitOne()
    {
        if (_portable is not null)
        {
            _portable.WaitOne();
            return;
        }

        while (Interlocked.Exchange(ref _state[0], 0) == 0)
        {
            Call(Wait);
        }
    }

    public void Dispose() => _portable?.Dispose();

    /// <summary>Waits while the state is 0, or wakes one waiter. The result is ignored, since only the state counts.</summary>
    private void Call(int operation) =>
        _ = SystemCall(Futex, Marshal.UnsafeAddrOfPinnedArrayElement(_state, 0), operation, operation == Wake ? 1 : 0, 0, 0, 0);

    [LibraryImport("libc", EntryPoint = "syscall")]
    private static partial nint SystemCall(nint number, nint address, nint operation, nint value, nint timeout, nint other, nint third);
}

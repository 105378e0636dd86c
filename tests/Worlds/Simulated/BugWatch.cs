using System.Diagnostics;
using System.Runtime.ExceptionServices;
using Bayou.Simulation.Engine;

namespace Bayou.Worlds.Simulated;

/// <summary>
/// Sees each exception that only a bug throws, at the moment when a server throws it. The server may catch it and log a mild line, or lose it in a task.
/// </summary>
internal sealed class BugWatch : IDisposable
{
    private readonly EventLoop _loop;
    private readonly Action<VirtualProcess, Exception> _found;

    public BugWatch(EventLoop loop, Action<VirtualProcess, Exception> found)
    {
        (_loop, _found) = (loop, found);
        AppDomain.CurrentDomain.FirstChanceException += OnThrown;
    }

    public void Dispose() => AppDomain.CurrentDomain.FirstChanceException -= OnThrown;

    private static bool IsBug(Exception exception) => exception
        is NullReferenceException or IndexOutOfRangeException or InvalidCastException or KeyNotFoundException or ArithmeticException
        or ArgumentNullException or ArgumentOutOfRangeException or UnreachableException or InsufficientExecutionStackException
        || (exception is InvalidOperationException && exception.Message.StartsWith("Collection was modified", StringComparison.Ordinal));

    private void OnThrown(object? sender, FirstChanceExceptionEventArgs thrown)
    {
        if (_loop.Running is { IsAlive: true } process && IsBug(thrown.Exception))
        {
            _found(process, thrown.Exception);
        }
    }
}

using System.Runtime.InteropServices;
using Bayou.Hosting;

namespace Bayou.Silo.Signals;

/// <summary>
/// Passes the signals of the process to the host that runs now. A takeover and a standby have hosts of their own before the server's. A signal between two
/// hosts waits for the second: it would otherwise be lost with the first, or end the process.
/// </summary>
internal static class SignalRelay
{
    private static readonly Lock Gate = new();
    private static readonly Dictionary<PosixSignal, Line> Lines = [];

    /// <summary>
    /// Keeps a reload or a rotation of the log from ending a server that restarts itself. Handlers end with the old program, but an ignored signal stays
    /// ignored. Call before the configuration is read and the log is opened: earlier signals then ask for nothing, and later ones wait for the host.
    /// </summary>
    public static void BridgeRestarts()
    {
        if (OperatingSystem.IsWindows())
        {
            return;
        }

        PosixSignal[] signals = [ServerSignal.Reload, ServerSignal.Reopen];
        ProcessImage.BeforeReplacing = () => Array.ForEach(signals, static signal => SignalDisposition.Ignore(ServerSignal.NumberOf(signal)));
        foreach (var signal in signals)
        {
            if (SignalDisposition.IsIgnored(ServerSignal.NumberOf(signal)))
            {
                Direct(signal, act: null);
            }
        }
    }

    /// <summary>Calls <paramref name="act"/> for each such signal from now on, and at once if one is waiting. Null makes them wait.</summary>
    public static void Direct(PosixSignal signal, Action? act)
    {
        Line? line;
        lock (Gate)
        {
            if (!Lines.TryGetValue(signal, out line))
            {
                Lines[signal] = line = new Line(signal);
            }
        }

        line.Direct(act);
    }

    /// <summary>Each signal has its own lock, so that a reload which hangs does not hold up a stop.</summary>
    private sealed class Line
    {
        private readonly Lock _gate = new();
        private Action? _act;
        private bool _isWaiting;

        public Line(PosixSignal signal)
        {
            if (!OperatingSystem.IsWindows())
            {
                SignalDisposition.PrepareForHandler(ServerSignal.NumberOf(signal));
            }

            Registration = PosixSignalRegistration.Create(signal, OnSignal);
        }

        /// <summary>Kept for the life of the process, since its finalizer would end it.</summary>
        public PosixSignalRegistration Registration { get; }

        public void Direct(Action? act)
        {
            lock (_gate)
            {
                _act = act;
                Pass();
            }
        }

        private void OnSignal(PosixSignalContext context)
        {
            context.Cancel = true;
            lock (_gate)
            {
                _isWaiting = true;
                Pass();
            }
        }

        private void Pass()
        {
            if (_isWaiting && _act is { } act)
            {
                _isWaiting = false;
                act();
            }
        }
    }
}

using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports;
using Bayou.Records;

namespace Bayou.Gateway.Routing;

/// <summary>The read loop of one connection: reads, parses, and flushes all effects of one read together.</summary>
public sealed partial class ConnectionReader : IReadControl
{
    /// <summary>Time a client gets to reconnect and resubscribe at another server. Clients usually pause two seconds before they reconnect.</summary>
    internal static readonly TimeSpan MoveTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Longest time that a receiver which reads nothing is protected from its pending limit; a shorter write deadline ends it sooner.</summary>
    private static readonly TimeSpan LongestTimeout = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Shortest time that a publisher is held back: long enough to be worth the thread switch, short enough that its signs of life are still read in
    /// time.
    /// </summary>
    private static readonly TimeSpan ShortestStall = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan LongestStall = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Most bytes that a connection handles on the socket event thread before it frees that thread for other sockets: few enough to be done in a
    /// moment, yet enough to make the cost of the thread switch negligible.
    /// </summary>
    private const int BytesPerTurn = 16 << 10;
    private const int ReadsPerTurn = 64;

    private readonly Connection _connection;
    private readonly IConnectionTransport _transport;
    private readonly ConnectionServices _services;
    private readonly OperationReader _operations;
    private readonly TimeSpan _timeout;
    private readonly long _stallBytes;
    private readonly long _lastQuarter;
    private long _readMessageCount;
    private long _readBytes;
    private bool _hasChanged;
    private int _readsOfTurn;
    private Task? _suspension;
    private Task? _hold;

    /// <summary>The wait of a message that has been counted against its user's rates, until that message is handled.</summary>
    private Task? _admission;

    /// <summary>Whether parsing has stopped at that message.</summary>
    private bool _isPostponed;
    private TaskCompletionSource? _departure;

    /// <summary>Whether the loop waits for bytes. Kept only with a <see cref="Sequel"/>.</summary>
    private bool _isIdle;
    private TaskCompletionSource? _idle;

    internal ConnectionReader(Connection connection, IConnectionTransport transport, IOperationParser parser, ConnectionServices services)
    {
        _connection = connection;
        _transport = transport;
        _services = services;
        _operations = new OperationReader(parser);
        var options = services.Options;
        _timeout = options.WriteDeadline < LongestTimeout ? options.WriteDeadline : LongestTimeout;
        _lastQuarter = options.MaxPendingBytes / 4;
        _stallBytes = 3 * _lastQuarter;
    }

    /// <inheritdoc/>
    public Task? Departure => Volatile.Read(ref _departure)?.Task;

    /// <summary>Null for a protocol whose operations are done once they are parsed.</summary>
    internal IReadSequel? Sequel { get; init; }

    /// <summary>Begins to send the client away; the caller completes the <see cref="Departure"/>.</summary>
    public TaskCompletionSource BeginDeparture()
    {
        var departure = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        return Interlocked.CompareExchange(ref _departure, departure, null) ?? departure;
    }

    /// <summary>
    /// Completes when all bytes that have arrived are handled, or the connection ends. Needs a <see cref="Sequel"/>, and works once. The caller limits the
    /// wait, since a peer that is still sending may never let it end.
    /// </summary>
    internal async Task WhenIdleAsync()
    {
        var idle = LazyInitializer.EnsureInitialized(ref _idle, static () => new(TaskCreationOptions.RunContinuationsAsynchronously));
        if (!Volatile.Read(ref _isIdle))
        {
            await Task.WhenAny(idle.Task, _connection.Closing);
        }

        // The loop also looks idle while a peer's last bytes are on their way from the socket to it.
        if (_transport.Arrived is { CanRead: true })
        {
            await _connection.Closing;
        }
    }

    /// <summary>Counts a message that arrived.</summary>
    public void CountMessage(int bytes)
    {
        _readMessageCount++;
        _readBytes += bytes;
    }

    /// <summary>
    /// Whether the rates of the connection's user let a message pass now. If not, the parser stops with <see cref="ProtocolError.Undecided"/>, and offers the
    /// message again when its time has come.
    /// </summary>
    public bool Admits(int bytes) => _connection.Seat is not { } seat || Admits(seat, bytes);

    /// <summary>Notes that the peer has logged in or changed a subscription.</summary>
    public void NoteChange() => _hasChanged = true;

    /// <summary>
    /// Holds the publisher back if a receiver is falling behind, even if that is the publisher itself. The receiver may fill the last quarter of its pending
    /// limit only in proportion to the time that it has used up, however many clients publish. So a client that is busy for a while, with publishing for
    /// example, loses nothing, and a client that never reads again does not block publishers for good.
    /// </summary>
    public ProtocolError Watch(Connection? receiver) => receiver is null || receiver.PendingBytes <= _stallBytes ? ProtocolError.None : Stall(receiver);

    /// <summary>Pauses parsing until the task completes, then offers the current operation again.</summary>
    public void Suspend(Task until) => _suspension = until;

    /// <inheritdoc/>
    public void Hold(Task until, TimeSpan limit)
    {
        var hold = HoldAsync(until, limit);
        _hold = _hold is { } other ? Task.WhenAll(other, hold) : hold;
    }

    /// <summary>Reads until the peer or this server ends the connection.</summary>
    public async Task RunAsync()
    {
        var input = _transport.Input;
        try
        {
            while (!_connection.IsClosed)
            {
                var reading = input.ReadAsync();
                if (Sequel is not null && !reading.IsCompleted)
                {
                    Interlocked.Exchange(ref _isIdle, true);
                    Volatile.Read(ref _idle)?.TrySetResult();
                }

                var result = await reading;
                _isIdle = false;
                var buffer = result.Buffer;
                if (_hold is { } hold && !buffer.IsEmpty)
                {
                    _hold = null;
                    await hold;
                }

                if (IsTurnOver(buffer.Length))
                {
                    await Task.Yield();
                }

                var goesOn = !_connection.IsClosed && ProcessRead(ref buffer);
                while (goesOn && FindSuspension() is { } suspension)
                {
                    (_suspension, _isPostponed) = (null, false);
                    await suspension;
                    goesOn = !_connection.IsClosed && ProcessRead(ref buffer);
                }

                input.AdvanceTo(buffer.Start, buffer.End);
                if (!goesOn)
                {
                    return;
                }

                if (result.IsCompleted)
                {
                    _connection.NoteReason(_departure is not null ? ClosedReason.ServerShutdown : _transport.Arrived?.Failure ?? ClosedReason.ClientClosed);
                    return;
                }
            }
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The peer reset the connection, or this server aborted it.
            _connection.NoteReason(_departure is not null ? ClosedReason.ServerShutdown : ClosedReason.ReadError);
        }
        catch (Exception e)
        {
            // A bug in this server must not leave a connection registered after its read loop has ended.
            LogReadFailed(_services.Logger, _connection, e);
            _connection.NoteReason(ClosedReason.InternalError);
        }
    }

    /// <summary>Pending work of the read runs before a rate-limited message waits, so that earlier messages are acknowledged meanwhile.</summary>
    private Task? FindSuspension() => _suspension ?? (Sequel is { } sequel && sequel.TryContinue(out var work) ? work : _isPostponed ? _admission : null);

    [MethodImpl(MethodImplOptions.NoInlining)]
    private bool Admits(UserSeat seat, int bytes)
    {
        if (_admission is null && seat.Take(bytes) is { Ticks: > 0 } pause)
        {
            _admission = SlowAsync(seat, pause < ShortestStall ? ShortestStall : pause);
        }

        _isPostponed = _admission is { IsCompleted: false };
        _admission = _isPostponed ? _admission : null;
        return !_isPostponed;
    }

    private async Task SlowAsync(UserSeat seat, TimeSpan pause)
    {
        var begun = _services.Time.GetTimestamp();
        await HoldAsync(PauseAsync(), TimeSpan.MaxValue);
        _connection.Statistics.SlowedFor += _services.Time.GetElapsedTime(begun);

        async Task PauseAsync() => await seat.Left.WaitAsync(TimerRange.Fit(pause), _services.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Whether to continue on the thread pool. The loop returns to the socket event thread with the next read that has to wait for bytes.</summary>
    private bool IsTurnOver(long bytes)
    {
        if (Thread.CurrentThread.IsThreadPoolThread)
        {
            return false;
        }

        if (bytes <= BytesPerTurn && ++_readsOfTurn < ReadsPerTurn)
        {
            return false;
        }

        _readsOfTurn = 0;
        return true;
    }

    /// <summary>Handles the bytes of one read. False if the connection must end.</summary>
    private bool ProcessRead(ref ReadOnlySequence<byte> buffer)
    {
        ProtocolError error;
        try
        {
            error = _operations.Read(ref buffer);
        }
        finally
        {
            CompleteRead();
        }

        if (error is ProtocolError.None or ProtocolError.Undecided or ProtocolError.Stalled)
        {
            return true;
        }

        if (error == ProtocolError.Rejected)
        {
            return false;
        }

        // A refused login has a line of its own, with the reason.
        if (error != ProtocolError.AuthorizationViolation || !_connection.IsLoginRefused)
        {
            LogProtocolError(_services.Logger, _connection, error);
        }

        _connection.Fail(error);
        return false;
    }

    private void CompleteRead()
    {
        var statistics = _connection.Statistics;
        statistics.InMessageCount += _readMessageCount;
        statistics.InBytes += _readBytes;
        statistics.LastHeard = Moment.ReadMonotonic(_services.Time);
        if (_readMessageCount > 0 || _hasChanged)
        {
            statistics.LastUse = statistics.LastHeard;
        }

        if (_readMessageCount > 0 && _connection.Pace(_readMessageCount, _readBytes) is var pause && pause > TimeSpan.Zero)
        {
            Hold(Task.Delay(pause, _services.Time), pause);
        }

        _readMessageCount = 0;
        _readBytes = 0;
        _hasChanged = false;
        _connection.Dispatcher.CompleteRead(_connection);
        _connection.Dispatcher.Flush();
    }

    /// <summary>Pauses reading. The client does not count as silent meanwhile, because the server is not reading from it.</summary>
    private async Task HoldAsync(Task until, TimeSpan limit)
    {
        var begun = _services.Time.GetTimestamp();
        Task over = Task.WhenAny(until, _connection.Closing);
        while (!over.IsCompleted && limit - _services.Time.GetElapsedTime(begun) is var rest && rest > TimeSpan.Zero)
        {
            var step = rest < LongestStall ? rest : LongestStall;
            _connection.Statistics.HeldUntil = Moment.ReadMonotonic(_services.Time) + step;
            await over.WaitAsync(step, _services.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _connection.Statistics.LastHeard = Moment.ReadMonotonic(_services.Time);
        }
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private ProtocolError Stall(Connection receiver)
    {
        var stall = (_timeout * ((receiver.PendingBytes - _stallBytes) / (double)_lastQuarter)) - receiver.Outbound.WaitingFor;
        if (stall <= TimeSpan.Zero)
        {
            return ProtocolError.None;
        }

        Suspend(StallAsync(receiver, stall));
        return ProtocolError.Stalled;
    }

    /// <summary>Waits until the receiver is well below the stall threshold; otherwise publishers would be woken after every small write.</summary>
    private async Task StallAsync(Connection receiver, TimeSpan stall)
    {
        var limit = stall < ShortestStall ? ShortestStall : stall > LongestStall ? LongestStall : stall;
        using var over = new CancellationTokenSource(limit, _services.Time);
        var drained = receiver.WaitUntilDrainedAsync(_stallBytes - (_lastQuarter / 2), over.Token).AsTask();
        await drained.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}

/// <summary>Asynchronous work that remains after a read is parsed. Nothing more is read until it is done, so it may use the dispatcher.</summary>
internal interface IReadSequel
{
    /// <summary>Begins the work; false if there is none to wait for. The task never fails.</summary>
    bool TryContinue([NotNullWhen(true)] out Task? work);
}

using System.Net.Sockets;
using System.Security.Authentication;
using Bayou.Records.Network;
using Bayou.Records.Retries;
using Microsoft.Extensions.Logging;

namespace Bayou.Links;

/// <summary>
/// The connection on which this silo sends to one peer on one lane: connects, greets, writes queued frames, and reconnects when the connection breaks. A peer
/// that refuses a connection after one broke is no longer running, which is reported at once.
/// </summary>
internal sealed partial class LinkLane(
    string peer, PeerLane lane, LinkOptions options, Func<LinkAddress?> address, TimeProvider time, Action<long> onRefused, Action<long> onConnected,
    ILogger logger, IAnswerReceiver? receiver = null)
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(20);

    private readonly OutboundFrames _frames = new(options.MaxQueuedBytes, isWrittenByFlush: receiver is not null);
    private readonly byte[] _greeting = new LinkGreeting(lane, options.ClusterId, options.Name).Encode();
    private volatile bool _isConnected;
    private string? _lastReason;
    private bool _wasConnected;

    public bool IsConnected => _isConnected;

    /// <summary>Why the last connection attempt failed; null after a successful one.</summary>
    public string? Failure => Volatile.Read(ref _lastReason);

    /// <summary>Sends a frame, or drops it while there is no connection or the queue is full.</summary>
    public void Send(ReadOnlySpan<byte> frame)
    {
        if (TryAdd(frame, content: default))
        {
            _frames.Flush();
        }
    }

    /// <summary>Adds a frame for the next <see cref="Flush"/>; false where it is dropped.</summary>
    public bool TryAdd(ReadOnlySpan<byte> head, ReadOnlySpan<byte> content) => _isConnected && _frames.TryAdd(head, content);

    /// <inheritdoc cref="OutboundFrames.Flush"/>
    public void Flush() => _frames.Flush();

    public async Task RunAsync(CancellationToken cancellation)
    {
        var backoff = new Backoff(FirstPause, options.MaxPause);
        while (!cancellation.IsCancellationRequested)
        {
            var begun = time.GetTimestamp();
            try
            {
                await using var stream = await ConnectAsync(cancellation);
                backoff.Reset();
                _lastReason = null;
                _frames.Clear();
                _isConnected = true;
                onConnected(time.GetTimestamp());
                if (!_wasConnected && lane == PeerLane.Control)
                {
                    LogConnected(peer);
                }

                _wasConnected = true;
                await WriteAsync(stream, cancellation);
            }
            catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
            {
                return;
            }
            catch (Exception exception) when (
                exception is IOException or SocketException or AuthenticationException or TimeoutException or OperationCanceledException)
            {
                Report(exception, begun);
            }
            catch (Exception exception)
            {
                // Keep reconnecting after any failure: without this lane the peer would hear nothing more from this silo.
                LogFailed(exception, peer, lane);
            }
            finally
            {
                _isConnected = false;
                receiver?.OnBroken();
            }

            await Task.Delay(backoff.Next(), time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<ISocket> CallAsync(CancellationToken cancellation)
    {
        var target = address() ?? throw new IOException("its address is not known yet");
        using var timeout = new CancellationTokenSource(options.ConnectTimeout, time);
        using var limited = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellation);
        return await target.ConnectAsync(options.Network, PortUse.Link, limited.Token);
    }

    private async Task<Stream> ConnectAsync(CancellationToken cancellation)
    {
        var socket = await CallAsync(cancellation);
        try
        {
            using var timeout = new CancellationTokenSource(options.GreetingTimeout, time);
            using var limited = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellation);
            var stream = await LinkEncryption.CallAsync(options.Encryption, socket, limited.Token);
            await stream.WriteAsync(_greeting, limited.Token);
            if (await LinkGreeting.ReadAnswerAsync(stream, limited.Token) is { } refusal)
            {
                throw new IOException(refusal);
            }

            return stream;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private async Task WriteAsync(Stream stream, CancellationToken cancellation)
    {
        using var over = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var closed = receiver is null ? WatchAsync(stream, over) : HearAsync(stream, receiver, over);
        try
        {
            await _frames.WriteToAsync(stream, over.Token);
        }
        finally
        {
            await over.CancelAsync();
            await closed;
        }
    }

    /// <summary>Detects the end of the connection: the peer sends nothing after its welcome, so a read that completes means that it is gone.</summary>
    private static async Task WatchAsync(Stream stream, CancellationTokenSource over)
    {
        try
        {
            _ = await stream.ReadAtLeastAsync(new byte[1], minimumBytes: 1, throwOnEndOfStream: false, over.Token);
        }
        catch (Exception exception) when (exception is IOException or OperationCanceledException)
        {
            // Either way the connection is over.
        }

        await over.CancelAsync();
    }

    private async Task HearAsync(Stream stream, IAnswerReceiver answers, CancellationTokenSource over)
    {
        try
        {
            await InboundFrames.ReadAsync(stream, PeerLane.Requests, options.MaxFrameBytes, answers.OnAnswer, over.Token);
        }
        catch (Exception exception) when (exception is IOException or OperationCanceledException)
        {
            // Either way the connection is over.
        }
        finally
        {
            await over.CancelAsync();
        }
    }

    private void Report(Exception exception, long begun)
    {
        if (exception is SocketException { SocketErrorCode: SocketError.ConnectionRefused })
        {
            onRefused(begun);
        }

        // Log a reason only when it changes. TLS has its own in the innermost exception.
        var reason = exception is OperationCanceledException ? "the connection was closed, or took too long" : exception.GetBaseException().Message;
        if (reason != _lastReason)
        {
            _lastReason = reason;
            LogUnreachable(peer, lane, reason);
        }

        if (_wasConnected && lane == PeerLane.Control)
        {
            // The lanes break together, so only the control lane logs the loss.
            _wasConnected = false;
            LogLost(peer, reason);
        }
    }

    [LoggerMessage(2301, LogLevel.Debug, "No {Lane} link to peer {Peer}: {Reason}")]
    private partial void LogUnreachable(string peer, PeerLane lane, string reason);

    [LoggerMessage(2307, LogLevel.Error, "{Lane} link to peer {Peer} failed, reconnecting")]
    private partial void LogFailed(Exception exception, string peer, PeerLane lane);

    [LoggerMessage(2303, LogLevel.Warning, "Lost peer {Peer}: {Reason}")]
    private partial void LogLost(string peer, string reason);

    [LoggerMessage(2304, LogLevel.Information, "Connected to peer {Peer}")]
    private partial void LogConnected(string peer);
}

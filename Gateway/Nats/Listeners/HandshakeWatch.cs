using System.IO.Pipelines;
using System.Net.Security;
using Bayou.Gateway.Clients;
using Bayou.Gateway.Transports;
using Bayou.Gateway.Transports.Tls;
using Bayou.Records;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Listeners;

/// <summary>Ends handshakes that take too long, and logs failed ones: Kestrel ends them without a log line that an operator would see.</summary>
/// <param name="kind">The kind of connection, for the log: empty for clients, otherwise with a trailing space.</param>
/// <param name="registry">Counts the failures.</param>
/// <param name="time">Clock that detects a timeout.</param>
/// <param name="logger">Logs the failures.</param>
internal sealed partial class HandshakeWatch(string kind, ConnectionRegistry registry, TimeProvider time, ILogger<HandshakeWatch> logger)
{
    /// <summary>The other side judges a certificate at once. If it hangs up without a reason after this time, its own timeout has run out.</summary>
    private static readonly TimeSpan ShortestTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>Middleware before the handshake, for connections that have their <see cref="TlsHandshake"/> as a feature.</summary>
    public ConnectionDelegate Before(ConnectionDelegate handshake) => connection => WatchAsync(connection, handshake);

    /// <summary>Options for the handshake, once the other side has begun it.</summary>
    public static SslServerAuthenticationOptions Begin(ConnectionContext connection, string host)
    {
        var progress = connection.Features.Get<Progress>()!;
        progress.HasBegun = true;
        return connection.Features.Get<TlsHandshake>()!.Accept(refusal => progress.Refusal = refusal, host, connection.Features.Get<ClientHello>());
    }

    /// <summary>Middleware after the handshake, which marks it as successful.</summary>
    public static ConnectionDelegate Behind(ConnectionDelegate next) => connection =>
    {
        connection.Features.Get<Progress>()!.IsDone = true;
        return next(connection);
    };

    private async Task WatchAsync(ConnectionContext connection, ConnectionDelegate handshake)
    {
        using var timeLimit = new CancellationTokenSource(TimerRange.Fit(connection.Features.Get<TlsHandshake>()!.Timeout), time);
        var progress = new Progress(connection.Transport, timeLimit.Token);
        connection.Features.Set(progress);
        connection.Transport = progress;
        var start = time.GetTimestamp();
        await handshake(connection);
        if (progress.IsDone)
        {
            return;
        }

        // A greeted client already has its id; other connections get one only after the handshake.
        var number = connection.Features.Get<GreetedClient>() is { } client ? $" - cid:{client.Greeting.Id}" : "";
        var name = $"{connection.RemoteEndPoint}{number}";
        if (!timeLimit.IsCancellationRequested && !(progress.IsAbandoned && time.GetElapsedTime(start) >= ShortestTimeout))
        {
            registry.Refusals.Count(Refusal.Tls);
            LogFailed(name, kind, progress.Failure);
        }
        else
        {
            registry.Refusals.Count(Refusal.TlsTimeout);
            LogTimeout(name, kind);
        }
    }

    [LoggerMessage(1320, LogLevel.Error, "{Connection} - TLS {Kind}handshake error: {Reason}")]
    private partial void LogFailed(string connection, string kind, string reason);

    [LoggerMessage(1321, LogLevel.Error, "{Connection} - TLS {Kind}handshake timeout")]
    private partial void LogTimeout(string connection, string kind);

    /// <summary>State of a handshake. Stands before the connection's input, to see whether that ended before the other side said what is wrong.</summary>
    private sealed class Progress(IDuplexPipe transport, CancellationToken timeout) : PipeReader, IDuplexPipe
    {
        private readonly PipeReader _input = transport.Input;
        private bool _hasEnded;

        public PipeReader Input => this;

        public PipeWriter Output => transport.Output;

        public bool HasBegun { get; set; }

        public bool IsDone { get; set; }

        /// <summary>Why this server refused the other side's certificate; null if it did not.</summary>
        public string? Refusal { get; set; }

        /// <summary>Whether the other side has begun the handshake, and closed the connection without a reason.</summary>
        public bool IsAbandoned => Refusal is null && HasBegun && _hasEnded;

        /// <summary>The reason to log if the handshake fails.</summary>
        public string Failure => Refusal
            ?? (!HasBegun ? "the other side began no handshake"
                : _hasEnded ? "the other side closed the connection without a reason: its own timeout ran out, or it distrusts this server's certificate"
                : "the other side refused this server's certificate, or they have no version or cipher suite in common");

        public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
            IsDone ? _input.ReadAsync(cancellationToken) : WatchAsync(cancellationToken);

        public override bool TryRead(out ReadResult result) => _input.TryRead(out result);

        public override void AdvanceTo(SequencePosition consumed) => _input.AdvanceTo(consumed);

        public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) => _input.AdvanceTo(consumed, examined);

        public override void CancelPendingRead() => _input.CancelPendingRead();

        public override void Complete(Exception? exception = null) => _input.Complete(exception);

        private async ValueTask<ReadResult> WatchAsync(CancellationToken cancellation)
        {
            // Stays set if the read throws, as it does when the connection is reset.
            _hasEnded = true;
            using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, timeout);
            var result = await _input.ReadAsync(either.Token);
            _hasEnded = result is { IsCompleted: true, Buffer.IsEmpty: true };

            // Off the socket's thread, for the same reason as in HandshakeStream.
            if (!Thread.CurrentThread.IsThreadPoolThread)
            {
                await Task.Yield();
            }

            return result;
        }
    }
}

using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using Bayou.Records.Network;
using Microsoft.Extensions.Logging;

namespace Bayou.Links;

/// <summary>Accepts connections from other silos and passes on the frames that they send.</summary>
internal sealed partial class LinkListener : IAsyncDisposable
{
    private readonly LinkOptions _options;
    private readonly Action<string, ReadOnlyMemory<byte>> _onFrame;
    private readonly Action<OutboundFrames, ReadOnlyMemory<byte>> _onRequest;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly PeerPort? _port;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _gate = new();
    private readonly HashSet<Task> _calls = [];
    private bool _isOpen;

    /// <summary>Binds the port at once; connections are accepted after <see cref="Start"/>.</summary>
    public LinkListener(
        LinkOptions options, Action<string, ReadOnlyMemory<byte>> onFrame, Action<OutboundFrames, ReadOnlyMemory<byte>> onRequest, TimeProvider time,
        ILogger logger)
    {
        _options = options;
        _onFrame = onFrame;
        _onRequest = onRequest;
        _time = time;
        _logger = logger;
        _port = options.Listen is { } address ? PeerPort.Open("peers (bayou.peer_port)", address, options.Network, time, logger) : null;
    }

    /// <summary>The address with the port actually bound; null if the listener has no port of its own.</summary>
    public IPEndPoint? Endpoint => _port?.Endpoint;

    public void Start()
    {
        lock (_gate)
        {
            _isOpen = true;
        }

        _port?.Start(caller => _options.Admit(caller, Take));
    }

    /// <summary>Serves a connection. Before the start and after disposal it closes the socket instead.</summary>
    public void Take(ISocket caller)
    {
        Task call;
        lock (_gate)
        {
            if (!_isOpen)
            {
                caller.Dispose();
                return;
            }

            _calls.Add(call = Task.Run(() => ServeAsync(caller)));
        }

        _ = call.ContinueWith(Forget, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
    }

    public async ValueTask DisposeAsync()
    {
        Task[] calls;
        lock (_gate)
        {
            _isOpen = false;
            calls = [.. _calls];
        }

        await _stopping.CancelAsync();
        if (_port is not null)
        {
            await _port.DisposeAsync();
        }

        await Task.WhenAll(calls);
        _stopping.Dispose();
    }

    private void Forget(Task call)
    {
        lock (_gate)
        {
            _calls.Remove(call);
        }
    }

    private async Task ServeAsync(ISocket caller)
    {
        using var owned = caller;
        string? name = null;
        try
        {
            name = caller.RemoteEndPoint?.ToString();
            LinkSocket.SetUp(caller);
            await using var stream = await OpenAsync(caller);
            var greeting = await GreetAsync(stream);
            name = greeting.Name;
            if (greeting.ClusterId != _options.ClusterId)
            {
                await stream.WriteAsync(LinkGreeting.Refusal($"this is cluster {_options.ClusterId}, not {greeting.ClusterId}"), _stopping.Token);
                return;
            }

            await stream.WriteAsync(LinkGreeting.Welcome, _stopping.Token);
            if (greeting.Lane == PeerLane.Requests)
            {
                await AnswerAsync(stream);
            }
            else
            {
                await InboundFrames.ReadAsync(stream, greeting.Lane, _options.MaxFrameBytes, frame => _onFrame(greeting.Name, frame), _stopping.Token);
            }
        }
        catch (Exception exception) when (exception is InvalidDataException or AuthenticationException)
        {
            LogRefused(name, (exception is AuthenticationException ? exception.GetBaseException() : exception).Message);
        }
        catch (Exception exception) when (exception is IOException or OperationCanceledException or SocketException or ObjectDisposedException)
        {
            // The caller is gone, or this silo is stopping. A peer that still needs the link connects again.
        }
        catch (Exception exception)
        {
            // A frame that is not understood, or a bug in this server. The peer reconnects, and consensus resends what is needed.
            LogBroken(exception, name);
        }
    }

    private async Task<Stream> OpenAsync(ISocket caller)
    {
        using var timeout = new CancellationTokenSource(_options.GreetingTimeout, _time);
        using var limited = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, _stopping.Token);
        return await LinkEncryption.AcceptAsync(_options.Encryption, caller, limited.Token);
    }

    private async Task<LinkGreeting> GreetAsync(Stream stream)
    {
        using var timeout = new CancellationTokenSource(_options.GreetingTimeout, _time);
        using var limited = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, _stopping.Token);
        return await LinkGreeting.ReadAsync(stream, limited.Token);
    }

    private async Task AnswerAsync(Stream stream)
    {
        var answers = new OutboundFrames(_options.MaxQueuedBytes, isWrittenByFlush: true);
        using var over = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        var answering = SendAsync(answers, stream, over);
        try
        {
            await InboundFrames.ReadAsync(stream, PeerLane.Requests, _options.MaxFrameBytes, frame => _onRequest(answers, frame), over.Token);
        }
        finally
        {
            await over.CancelAsync();
            await answering.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Sends answers. If that fails, reading of requests on this link stops too.</summary>
    private static async Task SendAsync(OutboundFrames answers, Stream stream, CancellationTokenSource over)
    {
        try
        {
            await answers.WriteToAsync(stream, over.Token);
        }
        finally
        {
            await over.CancelAsync();
        }
    }

    [LoggerMessage(2306, LogLevel.Error, "Link from peer {Peer} failed, waiting for it to reconnect")]
    private partial void LogBroken(Exception exception, string? peer);

    [LoggerMessage(2302, LogLevel.Warning, "Connection from peer {Peer} refused: {Reason}")]
    private partial void LogRefused(string? peer, string reason);
}

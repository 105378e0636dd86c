using Bayou.Client.Streaming.Wire;
using Google.Protobuf;
using NATS.Client.Core;

namespace Bayou.Client.Streaming;

/// <summary>
/// A client with its publishes and subscriptions. Periodically, and whenever something looks wrong, it checks its registration (<see cref="CheckAsync"/>) and
/// repairs it: a restarted server may have forgotten the client, and messages may have been lost in transit.
/// </summary>
internal sealed class StreamingSession : IAsyncDisposable
{
    private const string UnknownClient = "stan: unknown clientID";
    private const string UnknownChannel = "stan: unknown channel";
    private const string UnknownSubscription = "stan: invalid subscription";

    /// <summary>Bayou answers a request to close this inbox with <see cref="EmptyChannel"/>, if the channel is empty.</summary>
    private const string EmptyQuestion = "_BAYOU.is_empty";
    private const string EmptyChannel = "bayou: empty channel";

    private readonly INatsBus _bus;
    private readonly ChannelConnectionOptions _options;
    private readonly TimeProvider _time;
    private readonly Registration _registration;
    private readonly PublishWindow _publishes;
    private readonly List<Inbox> _inboxes = [];
    private readonly List<Stray> _strays = [];

    /// <summary>Held during every operation that changes the server's state of this client.</summary>
    private readonly SemaphoreSlim _turn = new(1);

    private readonly SemaphoreSlim _wake = new(0);
    private readonly CancellationTokenSource _closing = new();
    private IDisposable? _watch;
    private Task _keeping = Task.CompletedTask;
    private Exception? _end;

    public StreamingSession(INatsBus bus, ChannelConnectionOptions options, TimeProvider time)
    {
        _bus = bus;
        _options = options;
        _time = time;
        ClientId = options.ClientId ?? $"client-{Nuid.NewNuid()}";
        _registration = new Registration(bus, options, ClientId, time);
        _publishes = new PublishWindow(bus, _registration, ClientId, options, Wake, time);
    }

    public string ClientId { get; }

    public async Task OpenAsync(CancellationToken cancellation)
    {
        await _publishes.OpenAsync(cancellation);
        await _registration.OpenAsync(cancellation);
        _watch = _bus.Watch(OnChange);
        _keeping = Task.Run(KeepAsync, CancellationToken.None);
    }

    public Task PublishAsync(string channel, ReadOnlyMemory<byte> payload, string? messageId, CancellationToken cancellation) =>
        _publishes.PublishAsync(channel, payload, messageId, cancellation);

    public async Task<Inbox> SubscribeAsync(string channel, SubscriptionOptions options, CancellationToken cancellation)
    {
        var inbox = new Inbox(_bus, new SubscriptionRequest
        {
            ClientId = ClientId,
            Subject = channel,
            QueueGroup = options.QueueGroup ?? "",
            DurableName = options.DurableName ?? "",
            Inbox = _bus.NewInbox(),
            MaxInFlight = options.MaxInFlight,
            AckWaitSeconds = (int)Math.Ceiling(Math.Min(options.AckWait.TotalSeconds, int.MaxValue)),
            StartPosition = options.StartAt.Kind,
            StartSequence = options.StartAt.Sequence,
            StartTimeDelta = options.StartAt.Age.Ticks * TimeSpan.NanosecondsPerTick,
        }, _time);
        await TakeTurnAsync(async () =>
        {
            inbox.Interest = await _bus.SubscribeAsync(inbox.Request.Inbox, inbox.OnMessage, cancellation);
            try
            {
                var error = await RegisterAsync(inbox, () => inbox.Request, cancellation);
                if (error == UnknownClient && await AlignAsync(cancellation))
                {
                    // The server had just restarted, and the client is now registered again.
                    error = await RegisterAsync(inbox, () => inbox.Request, cancellation);
                }

                Registration.Check(error ?? "");

                _inboxes.Add(inbox);
            }
            catch
            {
                await inbox.EndAsync(reason: null);
                throw;
            }
        }, cancellation);
        return inbox;
    }

    /// <summary>Ends a subscription for good.</summary>
    public Task UnsubscribeAsync(Inbox inbox, CancellationToken cancellation) =>
        TakeTurnAsync(() => EndAsync(inbox, _registration.Subjects.UnsubRequests, cancellation), cancellation);

    /// <summary>Closes a subscription; the server keeps a durable's position.</summary>
    public async Task CloseAsync(Inbox inbox)
    {
        await _turn.WaitAsync();
        try
        {
            if (_end is null && _bus.IsConnected)
            {
                await EndAsync(inbox, _registration.Subjects.SubCloseRequests, CancellationToken.None);
            }
        }
        catch (Exception exception) when (exception is ChannelException or TimeoutException or NatsException or ObjectDisposedException)
        {
            // The next check closes it.
        }
        finally
        {
            if (_inboxes.Remove(inbox))
            {
                _strays.Add(new Stray(inbox, _time));
            }

            _turn.Release();
        }

        await inbox.EndAsync(reason: null);
    }

    /// <summary>Checks whether a channel exists by closing a subscription that does not: the error tells.</summary>
    public async Task<bool> ExistsAsync(string channel, CancellationToken cancellation)
    {
        ThrowIfEnded();
        var request = new UnsubscribeRequest { ClientId = ClientId, Subject = channel, Inbox = _bus.NewInbox() };
        return await AskAsync(_registration.Subjects.SubCloseRequests, request, cancellation) is not { Error: UnknownChannel };
    }

    public async Task<bool> IsEmptyAsync(string channel, CancellationToken cancellation)
    {
        ThrowIfEnded();
        var request = new UnsubscribeRequest { ClientId = ClientId, Subject = channel, Inbox = EmptyQuestion };
        return await AskAsync(_registration.Subjects.SubCloseRequests, request, cancellation) is { Error: EmptyChannel };
    }

    public async ValueTask DisposeAsync()
    {
        _watch?.Dispose();
        await _closing.CancelAsync();
        await _keeping;
        if (_end is null)
        {
            await _registration.CloseAsync();
            await EndAllAsync(new ObjectDisposedException(nameof(ChannelConnection)), toReaders: null);
        }
    }

    /// <summary>Pings the server, then registers, subscribes and publishes again as needed; false if the server cannot be reached.</summary>
    internal async Task<bool> CheckAsync(CancellationToken cancellation)
    {
        await _turn.WaitAsync(cancellation);
        try
        {
            return await AlignAsync(cancellation);
        }
        finally
        {
            _turn.Release();
        }
    }

    private async Task KeepAsync()
    {
        var pause = _options.PingInterval;
        while (_end is null && !_closing.IsCancellationRequested)
        {
            try
            {
                await _wake.WaitAsync(pause, _closing.Token);
                pause = await CheckAsync(_closing.Token) ? _options.PingInterval : Registration.RetryDelay;

                // The pause merges a burst of wake-ups into one check.
                await Task.Delay(Registration.RetryDelay, _closing.Token);
            }
            catch (OperationCanceledException) when (_closing.IsCancellationRequested)
            {
                return;
            }
            catch (Exception exception)
            {
                await EndAllAsync(exception, exception);
            }
        }
    }

    /// <summary>As <see cref="CheckAsync"/>, for a caller that holds <c>_turn</c>.</summary>
    /// <exception cref="ChannelException">Another client has taken the client id.</exception>
    private async Task<bool> AlignAsync(CancellationToken cancellation)
    {
        try
        {
            var state = await _registration.CheckAsync(cancellation);
            _inboxes.ForEach(inbox => inbox.OnChecked(isUnbroken: state == RegistrationState.Known));
            switch (state)
            {
                case RegistrationState.Away:
                    _publishes.Hold();
                    return false;
                case RegistrationState.Replaced:
                    throw new ChannelException($"Another client has connected as {ClientId}.");
                case RegistrationState.Forgotten:
                    if (_registration.IsOpen)
                    {
                        // They have ended with the session. Later ones may belong to a new session whose answer was lost.
                        _strays.Clear();
                    }

                    _inboxes.ForEach(static inbox => inbox.IsSubscribed = false);
                    _publishes.Hold();
                    await _registration.OpenAsync(cancellation);
                    _publishes.Repeat(withRefused: true);
                    break;
                case RegistrationState.Returned:
                    _strays.ForEach(static stray => stray.Hurry());
                    _publishes.Repeat(withRefused: false);
                    break;
                default:
                    break;
            }

            var isAligned = true;
            foreach (var inbox in _inboxes.Where(static inbox => !inbox.IsSubscribed).ToList())
            {
                isAligned &= await TryAsync(() => RenewAsync(inbox, cancellation));
            }

            await _publishes.SendHeldAsync(cancellation);
            foreach (var stray in _strays.FindAll(stray => !_inboxes.Contains(stray.Inbox)))
            {
                if (await stray.PursueAsync(() => TryAsync(() => CloseStrayAsync(stray, _closing.Token))))
                {
                    _strays.Remove(stray);
                }
            }

            return isAligned;
        }
        catch (TimeoutException)
        {
            return false;
        }
    }

    /// <summary>Sends a request about one channel; false if there is no answer. That channel may be the only one that is out of reach.</summary>
    private async Task<bool> TryAsync(Func<Task> request)
    {
        if (!_bus.IsConnected)
        {
            return false;
        }

        try
        {
            await request();
            return true;
        }
        catch (TimeoutException)
        {
            return false;
        }
    }

    private async Task RenewAsync(Inbox inbox, CancellationToken cancellation)
    {
        if (await RegisterAsync(inbox, inbox.Renew, cancellation) is { } error)
        {
            _inboxes.Remove(inbox);
            await inbox.EndAsync(new ChannelException(error));
        }
    }

    /// <summary>
    /// Subscribes at the server; returns the server's error, or null on success. The server does not recognise a repeated request: it would make a second
    /// subscription, or find the durable in use. So what an earlier try may have left is closed first.
    /// </summary>
    private async Task<string?> RegisterAsync(Inbox inbox, Func<SubscriptionRequest> request, CancellationToken cancellation)
    {
        var isSent = false;
        try
        {
            var response = await AskAsync(_registration.Subjects.SubRequests, PrepareAsync, cancellation);
            _strays.RemoveAll(stray => stray.Inbox == inbox);
            if (response.Error.Length > 0)
            {
                return response.Error;
            }

            inbox.AckInbox = response.AckInbox;
            inbox.IsSubscribed = true;
            return null;
        }
        catch (Exception exception) when (exception is TimeoutException or OperationCanceledException)
        {
            // Not only at the next check: until then, a member of a queue group would be given a part of the messages.
            await _registration.TellAsync(_registration.Subjects.SubCloseRequests, CloseOf(inbox));
            throw;
        }

        async Task<IMessage> PrepareAsync(bool mayBeDone)
        {
            if (!mayBeDone && isSent)
            {
                // No server has heard the last try.
                return request();
            }

            foreach (var stray in _strays.FindAll(stray => stray.Inbox.Request.Subject == inbox.Request.Subject))
            {
                await CloseStrayAsync(stray, cancellation);
                _strays.Remove(stray);
            }

            _strays.Add(new Stray(inbox, _time));
            isSent = true;
            return request();
        }
    }

    /// <summary>Any refusal means that the server has no such subscription.</summary>
    private Task<SubscriptionResponse> CloseStrayAsync(Stray stray, CancellationToken cancellation) =>
        AskAsync(_registration.Subjects.SubCloseRequests, CloseOf(stray.Inbox), cancellation);

    /// <summary>Names the subscription by the inbox of its messages, since its ack inbox may be unknown.</summary>
    private UnsubscribeRequest CloseOf(Inbox inbox) => new() { ClientId = ClientId, Subject = inbox.Request.Subject, Inbox = inbox.Request.Inbox };

    private async Task EndAsync(Inbox inbox, string requests, CancellationToken cancellation)
    {
        if (!_inboxes.Contains(inbox))
        {
            return;
        }

        var request = new UnsubscribeRequest { ClientId = ClientId, Subject = inbox.Request.Subject, Inbox = inbox.AckInbox };
        var isRepeated = false;
        var response = await AskAsync(requests, Prepare, cancellation);
        Registration.Check(isRepeated && response.Error == UnknownSubscription ? "" : response.Error);
        _inboxes.Remove(inbox);
        await inbox.EndAsync(reason: null);

        Task<IMessage> Prepare(bool mayBeDone)
        {
            isRepeated = mayBeDone;
            return Task.FromResult<IMessage>(request);
        }
    }

    /// <summary>Sends a subscribe, unsubscribe or close request; all three have the same type of reply.</summary>
    private Task<SubscriptionResponse> AskAsync(string subject, Func<bool, Task<IMessage>> prepare, CancellationToken cancellation) =>
        _registration.RequestAsync(subject, prepare, SubscriptionResponse.Parser, static response => response.Error, cancellation);

    private Task<SubscriptionResponse> AskAsync(string subject, IMessage request, CancellationToken cancellation) =>
        AskAsync(subject, _ => Task.FromResult(request), cancellation);

    private async Task EndAllAsync(Exception reason, Exception? toReaders)
    {
        _end = reason;
        _publishes.Fail(reason);
        await _publishes.DisposeAsync();
        foreach (var inbox in _inboxes)
        {
            await inbox.EndAsync(toReaders);
        }
    }

    private async Task TakeTurnAsync(Func<Task> act, CancellationToken cancellation)
    {
        await _turn.WaitAsync(cancellation);
        try
        {
            ThrowIfEnded();
            await act();
        }
        finally
        {
            _turn.Release();
        }
    }

    private void ThrowIfEnded()
    {
        if (_end is { } reason)
        {
            throw reason is ChannelException ? new ChannelException(reason.Message, reason) : new ObjectDisposedException(nameof(ChannelConnection), reason);
        }
    }

    private void OnChange()
    {
        if (!_bus.IsConnected)
        {
            _publishes.Hold();
        }

        Wake();
    }

    private void Wake()
    {
        if (_wake.CurrentCount == 0)
        {
            _wake.Release();
        }
    }
}

using Bayou.Grains.Gateways;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Metadata;
using Bayou.Grains.Replicas;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Bayou.Records.Retries;
using Microsoft.Extensions.Logging;
using Orleans.Concurrency;

namespace Bayou.Grains.Sessions;

/// <summary>
/// Holds the session of one client id. Reentrant, so that a heartbeat that the client does not answer does not keep a takeover waiting; connect and close
/// exclude each other by <see cref="_changing"/>.
/// </summary>
[Reentrant]
[GrainType("client")]
public sealed partial class ClientGrain(
    [PersistentState(SessionState.Name, MetadataGrainStorage.SessionProviderName)] IPersistentState<SessionState> session,
    IGrainFactory grains,
    ReplicaHost host,
    WildcardChannels channels,
    WildcardDurables durables,
    GatewayDirectory gateways,
    StreamingOptions options,
    SessionCount sessions,
    TimeProvider time,
    ILogger<ClientGrain> logger) : Grain, IClientGrain, IDisposable
{
    /// <summary>How long the old client of a duplicate id may take to prove that it lives.</summary>
    private static readonly TimeSpan DuplicateCheckTimeout = TimeSpan.FromMilliseconds(500);

    private const int MaxGatewaysAsked = 3;

    private readonly SemaphoreSlim _changing = new(1, 1);

    /// <summary>Channels of the session that were missing at a heartbeat, with the time when that was first noticed.</summary>
    private Dictionary<string, long> _missing = [];
    private IGrainTimer? _heartbeat;
    private int _failedHeartbeats;

    /// <summary>The client's health as last reported to the channels; null if some may not know it, as after the loss of this grain's silo.</summary>
    private bool? _toldHealth;
    private ulong _lastEpoch;
    private bool _asking;

    /// <summary>Stays set if the end could not be stored, since gateways may have dropped the session by then.</summary>
    private bool _isEnding;
    private bool _isUnsaved;

    private ClientId Id => new(this.GetPrimaryKeyString());

    /// <summary>Time that a gateway may take in addition to the client's time.</summary>
    private TimeSpan GatewayTimeout => CallTimes.Of(time).Timeout;

    private SessionState State => session.State;

    private SessionInfo Info => new(Id, new SessionEpoch(State.Epoch), State.ConnId, State.HeartbeatInbox, State.User);

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        if (State.IsOpen)
        {
            // A cluster that was restored or founded again lacks the subscriptions, and the end of the session is the only way to tell the client.
            _isEnding = State.Cluster is { } cluster && cluster != host.Cluster;
            StartHeartbeats();
            if (!_isEnding)
            {
                FollowChannels();
            }
        }

        StartSweeps();
        return Task.CompletedTask;
    }

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken) => _deactivated.CancelAsync();

    public async Task<ConnectResult> ConnectAsync(ConnectRequest request)
    {
        // Before the state changes here, so that a client that asks again does not find a session that was never stored.
        if (!await host.Services.TryMaterializeAsync())
        {
            return new ConnectResult(default, DeferredStore.Refusal);
        }

        await _changing.WaitAsync();
        try
        {
            if (_isEnding)
            {
                await EndAsync(TakeoverPatience);
            }

            if (State.IsOpen && State.HeartbeatInbox == request.HeartbeatInbox && State.ConnIdHex == (request.ConnId.Hex ?? string.Empty))
            {
                // This is a retry of a request that was lost with a silo, perhaps before all of it was stored.
                return await RegisterAsync();
            }

            if (State.IsOpen)
            {
                if (IsOfAnotherUser(request)
                    || (!await HasPriorityAsync(request) && await AskAsync(State.HeartbeatInbox, DuplicateCheckTimeout) == RequestOutcome.Replied))
                {
                    return new ConnectResult(default, Refusals.ClientAlreadyRegistered);
                }

                LogReplaced(Id);
                await EndAsync(TakeoverPatience);
            }

            session.State = new SessionState
            {
                Epoch = NextEpoch(),
                IsOpen = true,
                HeartbeatInbox = request.HeartbeatInbox,
                ConnIdHex = request.ConnId.Hex ?? string.Empty,
                Protocol = request.Protocol,
                PingInterval = request.PingInterval,
                PingMaxOut = request.PingMaxOut,
                User = request.User,
                Leftovers = State.Leftovers,
            };
            _isUnsaved = true;

            // No channel knows the session yet, and channels assume that new subscribers are healthy.
            _toldHealth = true;
            StartHeartbeats();
            return await RegisterAsync();
        }
        finally
        {
            _changing.Release();
        }
    }

    /// <summary>Stores the open session, and the way to it from its connID.</summary>
    private async Task<ConnectResult> RegisterAsync()
    {
        await Task.WhenAll(SaveAsync(), State.ConnId.IsNone ? Task.CompletedTask : grains.GetGrain<IConnIdGrain>(State.ConnIdHex).SetAsync(Id));
        LogConnected(Id, State.HeartbeatInbox);
        return new ConnectResult(new SessionEpoch(State.Epoch), Error: null);
    }

    /// <summary>Stores the session if it has changed now, or by a request that failed.</summary>
    private async Task SaveAsync(bool hasChanged = false)
    {
        _isUnsaved |= hasChanged;
        if (_isUnsaved)
        {
            await session.WriteStateAsync();
            _isUnsaved = false;
        }
    }

    public Task<bool> CloseAsync(SessionEpoch? expected) => CloseAsync(expected, isCutOff: false);

    public Task<bool> CutOffAsync() => CloseAsync(expected: null, isCutOff: true);

    private async Task<bool> CloseAsync(SessionEpoch? expected, bool isCutOff)
    {
        await _changing.WaitAsync();
        try
        {
            if (!State.IsOpen || (expected is { } epoch && epoch.Value != State.Epoch))
            {
                return false;
            }

            await EndAsync(ClosePatience, isCutOff);
            LogClosed(Id);
            return true;
        }
        finally
        {
            _changing.Release();
        }
    }

    public Task<SessionInfo?> FindAsync() => Task.FromResult(State.IsOpen && !_isEnding ? Info : null);

    public async Task<bool> AddChannelAsync(SessionEpoch epoch, ChannelName channel)
    {
        await TellEarlierEndAsync(channel.Value);
        await _changing.WaitAsync();
        try
        {
            if (!State.IsOpen || _isEnding || epoch.Value != State.Epoch)
            {
                return false;
            }

            _missing.Remove(channel.Value);
            if (!State.Channels.Contains(channel.Value))
            {
                await StoreChannelAsync(channel.Value);
            }

            return true;
        }
        finally
        {
            _changing.Release();
        }
    }

    /// <summary>The session keeps only channels that are stored, so a further subscription to one of them works while the database is away.</summary>
    private async Task StoreChannelAsync(string channel)
    {
        try
        {
            await SaveAsync(hasChanged: State.Channels.Add(channel));
        }
        catch
        {
            State.Channels.Remove(channel);
            throw;
        }
    }

    public Task PingAsync(SessionInfo? cached = null)
    {
        if (cached is not null && (!State.IsOpen || cached.Session.Value != State.Epoch))
        {
            // A database that goes back to an earlier state ends sessions without a word to the gateways.
            return gateways.EndSessionAsync(cached);
        }

        return _failedHeartbeats > 0 ? HeartbeatAsync(CancellationToken.None) : Task.CompletedTask;
    }

    public void Dispose()
    {
        StopHeartbeats();
        _sweeps?.Dispose();
        _deactivated.Cancel();
        _deactivated.Dispose();
        _changing.Dispose();
    }

    /// <summary>
    /// Whether a new client may replace the old one without probing it. The new client must answer a probe itself: a late request that its sender has abandoned
    /// must not end the session that the sender has opened since.
    /// </summary>
    private async Task<bool> HasPriorityAsync(ConnectRequest newcomer) =>
        options.DuplicateClients == DuplicateClients.Replace && await AskAsync(newcomer.HeartbeatInbox, DuplicateCheckTimeout) == RequestOutcome.Replied;

    private bool IsOfAnotherUser(ConnectRequest newcomer) => newcomer.IsRestricted && State.User.Length > 0 && State.User != newcomer.User;

    private void StartHeartbeats()
    {
        StopHeartbeats();
        sessions.Add(1);
        _failedHeartbeats = 0;

        // An open session stays however rare its heartbeats are.
        DelayDeactivation(Timeout.InfiniteTimeSpan);
        var interval = TimerRange.Fit(options.HeartbeatInterval);
        _heartbeat = this.RegisterGrainTimer(HeartbeatAsync, new GrainTimerCreationOptions(interval, interval) { Interleave = true, KeepAlive = true });
    }

    private void StopHeartbeats()
    {
        if (_heartbeat is not null)
        {
            _heartbeat.Dispose();
            _heartbeat = null;
            sessions.Add(-1);
        }
    }

    private async Task HeartbeatAsync(CancellationToken cancellationToken)
    {
        if (_asking || !State.IsOpen)
        {
            return;
        }

        _asking = true;
        try
        {
            var epoch = State.Epoch;
            if (_isEnding)
            {
                await CloseAsync(new SessionEpoch(epoch));
                return;
            }

            var outcome = await AskAsync(State.HeartbeatInbox, options.HeartbeatTimeout);
            if (!State.IsOpen || State.Epoch != epoch)
            {
                return;
            }

            await (outcome == RequestOutcome.Replied ? OnHeardAsync() : OnMuteAsync(new SessionEpoch(epoch)));
        }
        finally
        {
            _asking = false;
        }
    }

    private async Task OnHeardAsync()
    {
        _failedHeartbeats = 0;
        await TellHealthAsync(answers: true);

        // A gateway may have been lost after it confirmed a subscription to its client, but before it started the subscription here.
        await Task.WhenAll(_untold.Keys.ToList().Select(StartAsync));
        await ForgetDeletedChannelsAsync();
    }

    /// <summary>
    /// Drops deleted channels from the session, since a client may live for months and use a new channel for each job. A channel has to be missing for longer
    /// than a request may take, because it is added here before the subscription creates it.
    /// </summary>
    private async Task ForgetDeletedChannelsAsync()
    {
        await _changing.WaitAsync();
        try
        {
            var now = time.GetTimestamp();
            _missing = (await channels.FindMissingAsync(State.Channels)).ToDictionary(
                static channel => channel, channel => _missing.GetValueOrDefault(channel, now), StringComparer.Ordinal);
            if (State.Channels.RemoveWhere(channel => _missing.TryGetValue(channel, out var since) && time.GetElapsedTime(since) > options.RequestTimeout) > 0)
            {
                await SaveAsync(hasChanged: true);
            }
        }
        finally
        {
            _changing.Release();
        }
    }

    private async Task OnMuteAsync(SessionEpoch epoch)
    {
        _failedHeartbeats++;
        if (_failedHeartbeats > options.HeartbeatFailCount)
        {
            LogEvicted(Id, _failedHeartbeats);
            await CloseAsync(epoch);
        }
        else
        {
            await TellHealthAsync(answers: false);
        }
    }

    /// <summary>
    /// Reports the client's health to all its channels. Recovery is repeated with every heartbeat until all channels have heard it: a channel that missed it
    /// would never deliver to the client again. Failure is repeated each time, since a channel may have a new leader by now.
    /// </summary>
    private async Task TellHealthAsync(bool answers)
    {
        if (answers && _toldHealth == answers)
        {
            return;
        }

        _toldHealth = null;
        await Task.WhenAll((await ListChannelsAsync()).Select(channel =>
            LeaderCalls.RetryAsync(time, () => grains.GetChannel(channel).SetClientHealthAsync(Id, answers))));
        _toldHealth = answers;
    }

    /// <summary>
    /// Ends the open session. Gateways stop taking its publishes before its successor, if any, is answered. The end is stored before any subscription ends, so
    /// that a crash leaves a session that is whole or has ended. Channels that take longer than <paramref name="patience"/> are left to the sweeps.
    /// </summary>
    private async Task EndAsync(TimeSpan patience, bool isCutOff = false)
    {
        StopHeartbeats();
        var ended = Info with { IsCutOff = isCutOff };

        // From here on lookups must not find the session: a gateway that has dropped it would take it up again, and for good.
        _isEnding = true;
        try
        {
            await gateways.EndSessionAsync(ended);
            await Task.WhenAll(State.Wildcards.Values.Where(static one => one.Leaving == WildcardLeaving.Unsubscribes).Select(durables.EndAsync));
            var subscribed = (await ListChannelsAsync()).ToList();
            if (!AllSilosSweep)
            {
                // The next activation may be on a silo that drops leftovers, so the session stays stored until every channel has heard.
                await Task.WhenAll(subscribed.Select(channel =>
                    LeaderCalls.RetryAsync(time, () => grains.GetChannel(channel).EndSessionAsync(Id, ended.Session))));
                subscribed.Clear();
            }

            await Task.WhenAll(
                StoreEndAsync(subscribed),
                ended.ConnId.IsNone ? Task.CompletedTask : grains.GetGrain<IConnIdGrain>(ended.ConnId.Hex).ClearAsync());
            await TellEndAsync(subscribed, ended.Session.Value, patience);
        }
        finally
        {
            _isEnding = State.IsOpen;
            if (State.IsOpen)
            {
                // Ending the session failed. Resume the heartbeats, which try again.
                StartHeartbeats();
            }
            else
            {
                _untold.Clear();
                _met.Clear();
                _left.Clear();
                _lastEpoch = ended.Session.Value;
                _unsettled.TrySetResult();
                StartSweeps();
                Rest();
            }
        }
    }

    /// <summary>Lets this activation go once it is idle, unless there is something left to do.</summary>
    private void Rest()
    {
        if (!State.IsOpen && !_isFollowing && _sweeps is null)
        {
            DelayDeactivation(TimeSpan.Zero);
        }
    }

    /// <summary>Nothing is kept of a client id without a session, so epochs follow the clock and not a counter.</summary>
    private ulong NextEpoch() => Math.Max(Math.Max(_lastEpoch, State.Epoch) + 1, (ulong)time.GetUtcNow().ToUnixTimeMilliseconds());

    /// <summary>Sends a probe to a client's inbox. The loss of a gateway says nothing about the client, so another gateway is tried.</summary>
    private async Task<RequestOutcome> AskAsync(string inbox, TimeSpan timeout)
    {
        for (var attempt = 0; attempt < MaxGatewaysAsked && await gateways.FindAsync() is { } gateway; attempt++)
        {
            try
            {
                return await gateway.RequestAsync(inbox, timeout).WaitAsync(TimerRange.Fit(timeout + GatewayTimeout), time);
            }
            catch (Exception exception) when (exception.IsFailedCall())
            {
                LogGatewayLost(exception, Id);
                gateways.Forget(gateway);
            }
        }

        return RequestOutcome.NoResponders;
    }

    [LoggerMessage(2101, LogLevel.Debug, "[Client:{Client}] Connected (Inbox={Inbox})")]
    private partial void LogConnected(ClientId client, string inbox);

    [LoggerMessage(2102, LogLevel.Debug, "[Client:{Client}] Closed")]
    private partial void LogClosed(ClientId client);

    [LoggerMessage(2103, LogLevel.Information, "[Client:{Client}] Replaced old client")]
    private partial void LogReplaced(ClientId client);

    [LoggerMessage(2106, LogLevel.Debug, "[Client:{Client}] Heartbeat failed: gateway lost")]
    private partial void LogGatewayLost(Exception exception, ClientId client);

    [LoggerMessage(2104, LogLevel.Warning, "[Client:{Client}] Timed out on {Count} heartbeats, closing it")]
    private partial void LogEvicted(ClientId client, int count);
}

using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Grains.Interfaces;

/// <summary>The session of one client id: its client, its heartbeats and the channels that it subscribed to. The key is the client id.</summary>
[Alias("Bayou.IClientGrain")]
public interface IClientGrain : IGrainWithStringKey
{
    /// <summary>
    /// Opens a session. If one is already open, its client is probed first: if it answers within half a second the request is refused, otherwise the old
    /// session is closed and replaced.
    /// </summary>
    [Alias("Connect")]
    Task<ConnectResult> ConnectAsync(ConnectRequest request);

    /// <summary>Ends the session if its epoch is still <paramref name="expected"/>, or any session if that is null. False if there was none to end.</summary>
    [Alias("Close")]
    Task<bool> CloseAsync(SessionEpoch? expected);

    /// <summary>Ends the session, and the connection of its client. False if there was none to end.</summary>
    [Alias("CutOff")]
    Task<bool> CutOffAsync();

    /// <summary>The open session, or null.</summary>
    [Alias("Find")]
    Task<SessionInfo?> FindAsync();

    /// <summary>Remembers, durably, that the session has subscriptions on a channel; false if it is not open any more.</summary>
    [Alias("AddChannel")]
    Task<bool> AddChannelAsync(SessionEpoch epoch, ChannelName channel);

    /// <summary>
    /// Subscribes to every channel that matches a pattern, including channels created later. Delivery begins after <see cref="StartAsync"/>. Leaves no
    /// subscription if <paramref name="timeLeft"/> is over before all channels are joined: the client has had an error, and could not close it.
    /// </summary>
    [Alias("Subscribe")]
    Task<SubscribeResult> SubscribeAsync(string pattern, SubscribeRequest request, TimeSpan? timeLeft = null);

    /// <summary>Starts delivery for the wildcard subscription with this ack secret; called after the client was told that it is subscribed.</summary>
    [Alias("Start")]
    Task StartAsync(ulong ackSecret);

    /// <summary>Ends a wildcard subscription; null, or the error text for the client.</summary>
    [Alias("Unsubscribe")]
    Task<string?> UnsubscribeAsync(UnsubscribeRequest request);

    /// <summary>Reports that the client was heard from. If its heartbeats are failing, another one is sent at once.</summary>
    /// <param name="cached">The session as the gateway knows it. If that is not the open one, all gateways are told to drop it.</param>
    [Alias("Ping")]
    Task PingAsync(SessionInfo? cached = null);
}

/// <summary>Finds the client id behind a connID, which is all that a ping carries. The key is <see cref="ConnId.Hex"/>.</summary>
[Alias("Bayou.IConnIdGrain")]
public interface IConnIdGrain : IGrainWithStringKey
{
    [Alias("Set")]
    Task SetAsync(ClientId client);

    [Alias("Clear")]
    Task ClearAsync();

    [Alias("Find")]
    Task<ClientId?> FindAsync();
}

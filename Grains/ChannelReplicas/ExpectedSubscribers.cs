using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Records;
using Bayou.Records.Retries;
using Bayou.Replication;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>
/// Keeps a work queue from removing acknowledged messages while its subscriptions do not tell who needs them. Each wildcard subscription joins a new channel
/// by itself, an offline durable only when it returns, and one that has just begun may still be refused by another channel. On the worker.
/// </summary>
/// <param name="channel">A channel with <c>retention: acknowledged</c>.</param>
/// <param name="services">Has the time.</param>
/// <param name="wildcards">Gives null until this silo can read the sessions.</param>
internal sealed class ExpectedSubscribers(ChannelReplica channel, ReplicaServices services, Func<IWildcardSubscribers?> wildcards)
{
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(30);

    /// <summary>A wait is logged after this time, which no join of a connected client takes.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private Task<IReadOnlyList<ExpectedSubscriber>?>? _asking;

    /// <summary>The channel's next number at the last question. The answer says nothing about later subscriptions.</summary>
    private ulong _askedBelow;

    /// <summary>The same for the last answer by which no subscriber was missing; 0 before that.</summary>
    private ulong _confirmedBelow;
    private long _nextAsk;
    private long? _waitingSince;
    private bool _isReported;

    /// <summary>When a leader with acknowledged messages has to look again; null if it need not.</summary>
    public TimeSpan? UntilDue => IsSettled ? null : TimeSpan.FromTicks(Math.Max(_nextAsk - services.Now, CallTimes.Of(services.Time).JobPause.Ticks));

    /// <summary>Beside a confirmed subscription, a new one can only keep more messages. So most channels ask once after a start.</summary>
    private bool IsSettled => (channel.Machine.Subscriptions.FirstOrDefault()?.Number ?? 0) < _confirmedBelow;

    /// <summary>Whether acknowledged messages may go. If that is not known, it asks, and a later call has the answer.</summary>
    public bool AllHaveCome()
    {
        if (_asking is { IsCompleted: true } answered)
        {
            _asking = null;
            Take(answered.IsCompletedSuccessfully ? answered.Result : null);
        }

        if (!IsSettled && _asking is null && (services.Now >= _nextAsk || channel.Machine.NextNumber != _askedBelow))
        {
            _askedBelow = channel.Machine.NextNumber;
            _asking = wildcards()?.FindAsync(channel.Name, channel.Group);
        }

        return IsSettled;
    }

    private void Take(IReadOnlyList<ExpectedSubscriber>? expected)
    {
        var missing = expected?.FirstOrDefault(subscriber => !HasCome(subscriber));
        if (expected is not null && missing is null)
        {
            (_confirmedBelow, _waitingSince, _isReported) = (_askedBelow, null, false);
            return;
        }

        var waited = services.Now - (_waitingSince ??= services.Now);
        _nextAsk = services.Now + Math.Min(waited / 2, LongestPause.Ticks);
        if (missing is not null && waited >= Patience.Ticks && !_isReported)
        {
            _isReported = true;
            wildcards()?.Report(channel.Name, missing);
        }
    }

    private bool HasCome(ExpectedSubscriber subscriber) => subscriber switch
    {
        { AckSecret: { } secret } => channel.Machine.FindSubscription(secret) is not null,
        { Durable: { } durable } =>
            channel.Machine.FindSubscription(durable.QueueGroup ?? "", durable.DurableName, new ClientId(durable.ClientId ?? ""))?.Number < _askedBelow,
        _ => false,
    };
}

/// <summary>A wildcard subscription that a channel waits for. One with neither a durable nor a secret has not been confirmed to its client yet.</summary>
/// <param name="Pattern">Its pattern, with the account.</param>
/// <param name="Name">How operators know it.</param>
/// <param name="Durable">The durable that it has on each of its channels, if it is expected also while it is offline.</param>
/// <param name="AckSecret">The secret of its members, if it is expected because its session is still to join the channel.</param>
internal sealed record ExpectedSubscriber(string Pattern, string Name, DurableKey? Durable = null, ulong? AckSecret = null);

/// <summary>The wildcard subscriptions of the cluster. Any thread.</summary>
internal interface IWildcardSubscribers
{
    /// <summary>Those that a channel has to wait for unless it has them, as of a moment after this call; null if they cannot be read now.</summary>
    Task<IReadOnlyList<ExpectedSubscriber>?> FindAsync(ChannelName channel, GroupId group);

    /// <summary>The clients that have a wildcard durable open, which is named by its key.</summary>
    Task<IReadOnlyList<string>> ListClientsAsync(string durable);

    /// <summary>Logs that a channel has been waiting for long.</summary>
    void Report(ChannelName channel, ExpectedSubscriber missing);
}

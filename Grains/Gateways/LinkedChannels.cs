using Bayou.Grains.Channels;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Links;
using Bayou.Records;
using Google.Protobuf;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Gateways;

/// <summary>
/// Channel access for a standalone gateway. Batches and acks go over links to the leading silos, which takes less processor time than grain calls. If the
/// leader is unknown or has no link, the grains are called.
/// </summary>
public sealed class LinkedChannels(LinkOptions options, TimeProvider time, ILogger<LinkedChannels> logger) : IChannelPorts, IAsyncDisposable
{
    private static readonly Task<bool> NotTaken = Task.FromResult(false);
    private static readonly Task<PublishResult?> Unknown = Task.FromResult<PublishResult?>(null);

    private readonly RecentlyUsed<ChannelName, LinkedChannel> _channels = new(time);
    private readonly RecentlyUsed<GroupId, LinkedSilo> _leaders = new(time);
    private readonly Lock _gate = new();
    private volatile Dictionary<string, LinkedSilo> _silos = new(StringComparer.Ordinal);
    private TaskCompletionSource _nextLoss = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private uint _turn;
    private int _lossCount;

    public bool HasReplicas => false;

    public int LossCount => Volatile.Read(ref _lossCount);

    /// <summary>Completes when the next silo that has been answering loses its link, or hangs.</summary>
    public Task NextLoss => Volatile.Read(ref _nextLoss).Task;

    /// <summary>Sets the address at which a silo takes requests, replacing any earlier one.</summary>
    public void Set(string silo, LinkAddress address)
    {
        if (_silos.GetValueOrDefault(silo)?.Address.Equals(address) == true)
        {
            return;
        }

        Remove(silo);
        lock (_gate)
        {
            _silos = new(_silos, StringComparer.Ordinal) { [silo] = new LinkedSilo(silo, address, options, OnLost, time, logger) };
        }
    }

    /// <summary>Forgets a silo that is gone, and closes its link.</summary>
    public void Remove(string silo)
    {
        LinkedSilo? removed;
        lock (_gate)
        {
            var others = new Dictionary<string, LinkedSilo>(_silos, StringComparer.Ordinal);
            others.Remove(silo, out removed);
            _silos = others;
        }

        if (removed is not null)
        {
            // A link that has never had an answer reports no loss.
            Interlocked.Increment(ref _lossCount);
            _ = removed.DisposeAsync().AsTask();
        }
    }

    /// <summary>Whether a silo has stood still for many seconds, with its connections open.</summary>
    public bool IsHanging(string silo) => _silos.GetValueOrDefault(silo) is { IsHanging: true };

    public IChannelPort? Find(ChannelName channel)
    {
        if (_silos.Count == 0)
        {
            return null;
        }

        var found = _channels.GetOrAdd(channel, static (name, channels) => new LinkedChannel(name, channels), this);
        if (found.IsLinked)
        {
            return found;
        }

        found.Locate();
        return null;
    }

    public Task<PublishResult?> CreateAsync(ChannelName channel) => Unknown;

    public bool TryFollow(SubscriptionId subscription, ulong sequence, Action next) => false;

    public Task<bool> TryAcknowledgeAsync(SubscriptionId subscription, AckBatch acks) =>
        _leaders.TryGetValue(subscription.Group, out var leader) && leader.IsAnswering ? AcknowledgeAsync(leader, subscription, acks)
        : FindSilo() is { } silo ? AcknowledgeAsync(silo, subscription, acks)
        : NotTaken;

    public async ValueTask DisposeAsync()
    {
        // A container that has this service under two types disposes of it twice.
        foreach (var silo in Interlocked.Exchange(ref _silos, new(StringComparer.Ordinal)).Values)
        {
            await silo.DisposeAsync();
        }
    }

    /// <summary>The silo of this name, if it is answering.</summary>
    internal LinkedSilo? FindSilo(string name) => _silos.GetValueOrDefault(name) is { IsAnswering: true } silo ? silo : null;

    /// <summary>Any silo that is answering, chosen round robin.</summary>
    internal LinkedSilo? FindSilo()
    {
        LinkedSilo[] silos = [.. _silos.Values.Where(static silo => silo.IsAnswering)];
        return silos.Length == 0 ? null : silos[Interlocked.Increment(ref _turn) % (uint)silos.Length];
    }

    /// <summary>Sends the queued requests of all links.</summary>
    internal void Flush()
    {
        foreach (var silo in _silos.Values)
        {
            silo.Flush();
        }
    }

    internal void Forget(LinkedChannel channel) => _channels.Remove(channel.Name);

    private void OnLost()
    {
        Interlocked.Increment(ref _lossCount);
        Interlocked.Exchange(ref _nextLoss, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
    }

    private async Task<bool> AcknowledgeAsync(LinkedSilo silo, SubscriptionId subscription, AckBatch acks)
    {
        var asking = silo.Ask(ChannelRequestKind.Acknowledge, channel: default, SubscriptionLink.Encode(subscription, acks).ToByteArray());
        silo.Flush();
        var answer = await asking;
        if (answer.Retry == (uint)PublishRetry.No)
        {
            _leaders.Set(subscription.Group, silo);
            return true;
        }

        if (FindSilo(answer.Leader) is { } leader)
        {
            _leaders.Set(subscription.Group, leader);
        }
        else
        {
            _leaders.Remove(subscription.Group);
        }

        return false;
    }
}

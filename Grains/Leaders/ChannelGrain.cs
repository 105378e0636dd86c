using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Placement;
using Bayou.Grains.Replicas;
using Bayou.Records;
using Bayou.Records.Retries;
using Bayou.Replication;
using Orleans.Runtime.Placement;

namespace Bayou.Grains.Leaders;

/// <summary>
/// The façade of a channel: checks requests, turns them into proposals for the channel's log, and answers when they are applied.
/// Publishes interleave; everything that changes subscriptions runs one at a time, so that what was read still holds when the
/// proposal is applied. It follows the channel's leader from silo to silo.
/// </summary>
[LeaderPlacement]
[GrainType("channel")]
public sealed partial class ChannelGrain(ReplicaHost host, SiloDirectory silos, SiloDeliveries deliveries, StreamingOptions options, TimeProvider time)
    : Grain, IChannelGrain
{
    private readonly UndoneMembers _undone = new();

    /// <summary>The channel of the running request, unless that is a publish. Found for each request: the channel may end, and another take its name.</summary>
    private ChannelReplica? _channel;

    private Task<OpenedChannel>? _opening;

    private ChannelName Name => ChannelGrains.NameOf(this.GetPrimaryKeyString());

    /// <summary>A channel that has stopped is left out when a session ends, or its client could neither close nor connect again.</summary>
    private bool HasStopped => host.FindChannel(Name) is { Replica.IsGroupStopped: true };

    private SubscriptionChanges Subscriptions => new(_channel!, deliveries, options.ReplaceDurable, time, _undone);

    public async ValueTask<PublishResult> PublishAsync(BatchBytes batch)
    {
        ChannelReplica channel;
        try
        {
            var opened = await OpenAsync();
            if (opened.Error is { } error)
            {
                return new PublishResult(0, error);
            }

            channel = opened.Channel!;
        }
        catch (ReplicaUnavailableException exception)
        {
            Follow(exception.Leader);
            return host.Registry.IsAbsent(Name) ? PublishResult.Absent : PublishResult.NotHere;
        }

        var result = await AppendAsync(channel, batch);
        if (result.Retry == PublishRetry.Elsewhere)
        {
            Follow(channel.LeaderName);
        }

        return result;
    }

    public Task<SubscribeResult> SubscribeAsync(SubscribeRequest request, TimeSpan? timeLeft = null, ulong? group = null) => LeadAsync(async () =>
    {
        var arrived = time.GetTimestamp();
        if (group is { } meant && await IsDeletedAsync(new GroupId(meant)))
        {
            return SubscribeResult.Refused(Refusals.UnknownChannel);
        }

        var opened = await OpenAsync();
        if (opened.Error is { } error)
        {
            return SubscribeResult.Refused(error);
        }

        _channel = opened.Channel!;
        if (group is not null && group != _channel.Group.Value)
        {
            throw new ReplicaUnavailableException($"This server has another {Name.Described}.");
        }

        await _channel.RequireLeadingAsync();
        RequireTime(arrived, timeLeft);
        return await Subscriptions.SubscribeAsync(request);
    });

    public Task<string?> UnsubscribeAsync(UnsubscribeRequest request) => LeadAsync(async () =>
    {
        if (!await FindAsync())
        {
            return Refusals.UnknownChannel;
        }

        return await Subscriptions.UnsubscribeAsync(request);
    });

    public Task AckAsync(AckBatch acks) => LeadAsync(async () =>
    {
        if (host.FindChannel(Name) is not { } channel)
        {
            return await host.LocateAsync(Name);
        }

        await deliveries.AcknowledgeAsync(channel.Group, acks);
        return true;
    });

    public Task EndSessionAsync(ClientId client, SessionEpoch session) => LeadAsync(async () =>
    {
        if (HasStopped || !await FindAsync())
        {
            return false;
        }

        await Subscriptions.EndSessionAsync(client, session);
        return true;
    });

    public Task SetClientHealthAsync(ClientId client, bool answers) => LeadAsync(async () =>
    {
        if (HasStopped || !await FindAsync())
        {
            return false;
        }

        await Subscriptions.SetClientHealthAsync(client, answers);
        return true;
    });

    private static Task<PublishResult> AppendAsync(ChannelReplica channel, BatchBytes batch)
    {
        var applied = channel.Enqueue(batch);
        channel.Run();
        return applied;
    }

    /// <summary>Runs a request that only the channel's leader may serve. On any other silo, moves the grain to the leader and makes the caller retry.</summary>
    private async Task<T> LeadAsync<T>(Func<Task<T>> request)
    {
        if (host.Registry.IsAbsent(Name))
        {
            throw LeaderMovedException.Absent();
        }

        try
        {
            return await request();
        }
        catch (ReplicaUnavailableException exception) when (exception.Reason == ReplicaUnavailability.Stopped)
        {
            throw new LeaderMovedException(Refusals.Stopped, exception) { IsStopped = true };
        }
        catch (ReplicaUnavailableException exception)
        {
            Follow(exception.Leader ?? host.FindChannel(Name)?.LeaderName);
            throw new LeaderMovedException($"Another server leads {Name.Described}, or none does now.", exception);
        }
    }

    /// <summary>
    /// Fails a call whose caller has stopped waiting. This grain begins no <see cref="RequestDeadline"/>, because the deliveries that a call starts would
    /// inherit it, and carry it through each of their awaits.
    /// </summary>
    private void RequireTime(long arrived, TimeSpan? timeLeft)
    {
        if (time.GetElapsedTime(arrived) >= timeLeft)
        {
            throw RequestDeadline.Expired();
        }
    }

    /// <summary>Finds the channel without creating it; false if there is none.</summary>
    private async Task<bool> FindAsync()
    {
        _channel = host.FindChannel(Name);
        if (_channel is not null)
        {
            await _channel.RequireLeadingAsync();
            return true;
        }

        return await host.LocateAsync(Name);
    }

    private async Task<bool> IsDeletedAsync(GroupId group)
    {
        if (host.FindChannel(Name)?.Group == group)
        {
            return false;
        }

        await host.Metadata.PassBarrierAsync();
        return await host.Metadata.QueryAsync(machine => machine.IsDeleted(group));
    }

    /// <summary>Moves this activation to the leader's silo. Calls that arrive meanwhile are forwarded there.</summary>
    private void Follow(string? leader)
    {
        if (leader is not null && leader != host.Name && silos.Find(leader) is { } silo)
        {
            RequestContext.Set(IPlacementDirector.PlacementHintKey, silo);
            this.MigrateOnIdle();
        }
        else if (_channel is not null && host.FindChannel(Name) != _channel)
        {
            // The replica that this activation knows was released or replaced, and leads nothing any more: the next activation finds the current one.
            DeactivateOnIdle();
        }
    }

    /// <summary>Opens the channel, creating it if need be, or says why that is refused. Concurrent callers share one attempt.</summary>
    private async Task<OpenedChannel> OpenAsync()
    {
        if (host.FindChannel(Name) is { } existing)
        {
            return new OpenedChannel(existing, Error: null);
        }

        var opening = _opening ??= host.OpenChannelAsync(Name, options.MaxChannels);
        try
        {
            return await opening;
        }
        finally
        {
            _opening = null;
            if (host.FindChannel(Name) is null)
            {
                DeactivateOnIdle();
            }
        }
    }
}

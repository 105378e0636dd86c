using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records.Retries;
using Bayou.Replication;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Consumers;

/// <summary>The deliveries of one channel for as long as this silo leads it.</summary>
internal sealed partial class ChannelDeliveries(
    ChannelReplica channel, DeliveryWays ways, IPublishPort channels, Func<string, StreamSettings?> findStream, ReplicaServices services,
    Func<int, Task> raiseLevel, ILogger logger)
{
    private DeliveryTable<ulong, SubscriptionDelivery>? _table;
    private IDisposable? _listening;

    private DeliveryTable<ulong, SubscriptionDelivery> Table => _table ?? LazyInitializer.EnsureInitialized(ref _table, () => new(OpenAsync));

    /// <summary>The channel's JetStream consumers, as opposed to its NATS Streaming subscriptions.</summary>
    public ChannelConsumers Consumers { get; } = new(channel, ways.Port, new ConsumerDeadLetters(channel, channels, findStream), services, raiseLevel, logger);

    /// <summary>The newest message that an earlier leader can have sent.</summary>
    private Task<ulong> _inherited = Task.FromResult(ulong.MaxValue);
    private Action _onEnded = static () => { };
    private volatile bool _isOver;

    /// <summary>
    /// Resumes every subscription that has members; <paramref name="onEnded"/> is called when this silo stops leading. On the channel's worker.
    /// </summary>
    public void Begin(Action onEnded)
    {
        _onEnded = onEnded;
        _listening = channel.ListenForEnd(End);
        channel.Replica.Leaving = LeaveAsync;
        channel.Ending.HasReceivers = () => Consumers.HaveReceivers;
        _inherited = channel.QueryAsync(static machine => machine.LastSequence);
        _ = ResumeAsync();
        _ = Consumers.ResumeAsync();
    }

    /// <summary>Finds a subscription's delivery, and starts it if necessary; null if there is no such subscription.</summary>
    public async Task<SubscriptionDelivery?> FindAsync(ulong number)
    {
        var delivery = await Table.OpenAsync(number);
        if (_isOver)
        {
            // Leadership ended while this delivery was being opened, so it may not have been stopped with the others.
            delivery?.Stop();
        }

        return delivery;
    }

    /// <summary>The delivery of a subscription; null if it has not begun. Any thread.</summary>
    public SubscriptionDelivery? Find(ulong number) => Table.Find(number);

    /// <summary>Passes acks to the subscription whose member has their secret, if there is one.</summary>
    public async Task AcknowledgeAsync(AckBatch acks)
    {
        if (await channel.QueryAsync(machine => machine.FindSubscription(acks.Secret)?.Number) is { } number)
        {
            (await FindAsync(number))?.Acknowledge(acks);
        }
    }

    public async Task RefreshAsync(ulong number)
    {
        if (await FindAsync(number) is not { } delivery)
        {
            return;
        }

        var state = await ReadAsync(number);
        await delivery.RefreshAsync(state);
        if (state is null)
        {
            Table.Remove(number);
        }
    }

    /// <summary>Moves a subscription's position: stops its delivery, runs the change to the log, and starts a new delivery from the log.</summary>
    public async Task MoveAsync(ulong number, Func<Task> change)
    {
        // The stopped delivery stays in the table until the change is done; otherwise an incoming ack would start a new delivery.
        if (await FindAsync(number) is { } delivery)
        {
            await delivery.StopAsync();
        }

        try
        {
            await change();
        }
        finally
        {
            Table.Remove(number);
            if (!_isOver)
            {
                await ResumeAsync(number);
            }
        }
    }

    private async Task ResumeAsync()
    {
        try
        {
            var numbers = await channel.QueryAsync(WithMembers);
            foreach (var number in numbers)
            {
                await ResumeAsync(number);
            }

            LogResumed(numbers.Count, channel.Name.Described);
        }
        catch (Exception exception)
        {
            LogNotResumed(exception, channel.Name.Described);
        }
    }

    private async Task ResumeAsync(ulong number)
    {
        if (!await TryResumeAsync(number))
        {
            _ = ResumeLaterAsync(number);
        }
    }

    /// <summary>Retries for as long as this silo leads, since members that only wait for messages would never start the delivery.</summary>
    private async Task ResumeLaterAsync(ulong number)
    {
        do
        {
            await Task.Delay(CallTimes.Of(services.Time).JobPause, services.Time);
        }
        while (!_isOver && !await TryResumeAsync(number));
    }

    private async Task<bool> TryResumeAsync(ulong number)
    {
        try
        {
            (await FindAsync(number))?.Resume();
            return true;
        }
        catch (Exception exception)
        {
            Fail(exception, new SubscriptionId(channel.Group, number));
            return false;
        }
    }

    private async Task<SubscriptionDelivery?> OpenAsync(ulong number)
    {
        if (await ReadAsync(number) is not { } state)
        {
            return null;
        }

        state = state with { ReservedTo = Math.Min(state.ReservedTo, await _inherited) };
        var id = new SubscriptionId(channel.Group, number);
        var onFailed = FailureOf(id);
        var executor = new SerialExecutor(services.Scheduler, onFailed);
        var letters = channel.Policy.MaxDeliveries > 0 ? new DeadLetters(id, state, channel, channels, services, logger) : null;
        return await executor.RunAsync(() => Task.FromResult(new SubscriptionDelivery(id, channel, state, ways, letters, executor, services.Time, onFailed)));
    }

    /// <summary>A method of its own, since a closure in <see cref="OpenAsync"/> would keep the subscription's first state alive.</summary>
    private Action<Exception> FailureOf(SubscriptionId subscription) => exception => Fail(exception, subscription);

    /// <summary>Ends the deliveries although no other silo takes over; completes when all accepted acks are in the log. Any thread.</summary>
    public async Task EndAsync() => await await channel.Replica.QueryAsync(LeaveAsync);

    /// <summary>Ends the deliveries before another silo leads; completes when all accepted acks are in the log. On the channel's worker.</summary>
    private Task LeaveAsync()
    {
        EndReign();
        return Task.WhenAll([Consumers.LeaveAsync(), .. Table.Running.Select(static delivery => delivery.LeaveAsync())]);
    }

    /// <summary>Ends the deliveries here; the new leader of the channel resumes them from the log. On the channel's worker.</summary>
    private void End()
    {
        EndReign();
        Consumers.End();
        foreach (var delivery in Table.Running)
        {
            delivery.Stop();
        }
    }

    /// <summary>Logs the failure of a delivery, and stops the channel here for a fault, unless the deliveries are being ended anyway.</summary>
    private void Fail(Exception exception, SubscriptionId subscription)
    {
        LogFailed(exception, subscription);
        if (!_isOver)
        {
            channel.OnFailed(exception);
        }
    }

    private void EndReign()
    {
        _isOver = true;
        _listening?.Dispose();
        channel.Ending.HasReceivers = static () => false;
        channel.Replica.Leaving = static () => Task.CompletedTask;
        _onEnded();
    }

    private Task<SubscriptionSnapshot?> ReadAsync(ulong number) =>
        channel.QueryAsync(machine => SubscriptionSnapshot.Of(machine.Find(number)));

    private static List<ulong> WithMembers(ChannelStateMachine machine) =>
        [.. machine.Subscriptions.Where(subscription => subscription.Members.Count > 0).Select(subscription => subscription.Number)];

    [LoggerMessage(2001, LogLevel.Error, "Delivery to subscription {Subscription} failed")]
    private partial void LogFailed(Exception exception, SubscriptionId subscription);

    [LoggerMessage(2004, LogLevel.Error, "Resuming the subscriptions of {Channel} failed")]
    private partial void LogNotResumed(Exception exception, string channel);

    [LoggerMessage(2003, LogLevel.Debug, "Resumed {Count} subscriptions of {Channel}")]
    private partial void LogResumed(int count, string channel);
}

using System.Collections.Concurrent;
using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Grains.Shared.Headers;
using Bayou.Grains.Streams;
using Bayou.Records;
using Bayou.Records.Retries;
using Bayou.Replication;
using Bayou.Storage.Subjects;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Consumers;

/// <summary>The consumers of one channel for as long as this silo leads it.</summary>
internal sealed partial class ChannelConsumers(
    ChannelReplica channel, IDeliveryPort port, ConsumerDeadLetters letters, ReplicaServices services, Func<int, Task> raiseLevel, ILogger logger)
{
    /// <summary>
    /// A volatile consumer that has existed this long belongs to a client that watches for new messages, not to one that only reads the stored ones.
    /// </summary>
    private static readonly TimeSpan WatchTime = TimeSpan.FromSeconds(1);

    /// <summary>A consumer with this many unread bytes will not finish in a moment, so it is recorded without waiting for <c>WatchTime</c>.</summary>
    private const long LongReadBytes = 64 * 1024;

    /// <summary>
    /// Delivery count with which a volatile consumer resumes under a new leader: higher than any client has counted, so the client sees a gap.
    /// </summary>
    private const ulong OutOfTurn = 1UL << 40;

    private const int PinIdLength = 22;

    /// <summary>How long the subscription of a consumer's client may take to become known on this silo.</summary>
    private static readonly TimeSpan InterestTimeout = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan InterestPause = TimeSpan.FromMilliseconds(5);

    /// <summary>The newest message that an earlier leader can have sent.</summary>
    private readonly Task<ulong> _inherited = channel.QueryAsync(static machine => machine.LastSequence);

    private readonly Task<JobsInHand> _jobs = channel.QueryAsync(machine => InheritJobs(channel, machine, services.Time));

    /// <summary>Volatile consumers by name. Their positions are not in the log, and are lost when this silo stops leading.</summary>
    private readonly ConcurrentDictionary<string, ConsumerDelivery> _volatile = new(StringComparer.Ordinal);

    /// <summary>Notes and expiries come beside the requests, and must not meet the next consumer of the same name.</summary>
    private readonly NameTurns _turns = new();

    private DeliveryTable<string, ConsumerDelivery>? _table;
    private volatile OrderedNames? _names;
    private int _change;
    private volatile bool _isOver;
    private volatile bool _isClosed;

    /// <summary>Number of volatile consumers that run on this leader.</summary>
    public int VolatileCount => _volatile.Count;

    /// <summary>Whether any of the consumers has a receiver waiting for messages. Any thread.</summary>
    public bool HaveReceivers => Table.Running.Any(static delivery => delivery.HasReceivers);

    private DeliveryTable<string, ConsumerDelivery> Table => _table ?? LazyInitializer.EnsureInitialized(ref _table, () => new(OpenAsync));

    /// <summary>Resumes the consumers that work without a request. Those that push come first, since no pull would start them sooner.</summary>
    public async Task ResumeAsync()
    {
        foreach (var name in await channel.QueryAsync(static machine => machine.Consumers.Where(ChannelDuties.RunsUnasked)
            .OrderBy(static consumer => consumer.Consumer!.Address.Length == 0).Select(static consumer => consumer.DurableName).ToList()))
        {
            await ResumeAsync(name);
        }
    }

    /// <summary>Finds a consumer's delivery, and starts it if necessary; null if there is no such consumer.</summary>
    public async Task<ConsumerDelivery?> FindAsync(string name)
    {
        var delivery = await Table.OpenAsync(name);
        if (_isOver)
        {
            // Leadership ended while this delivery was being opened, so it may not have been stopped with the others.
            delivery?.Stop(ReceiverNotice.LeadershipChange);
        }
        else if (_isClosed && delivery is not null)
        {
            await delivery.CloseAsync();
        }

        return delivery;
    }

    /// <summary>Creates a consumer or changes one. One call at a time for a channel, so that what was read still holds when the proposal is applied.</summary>
    public async Task<ConsumerChange> PutAsync(ConsumerSettings settings, ConsumerIntent intent)
    {
        using var turn = await _turns.TakeAsync(settings.Name);
        if (await FindAsync(settings.Name) is { } existing)
        {
            var isOutdated = settings.Replaces?.SequenceEqual(existing.Settings.Config) == false;

            // Whether the log has the consumer's position was decided when it was created.
            settings = settings with { IsVolatile = existing.Settings.IsVolatile, Replaces = null };

            // Held messages are pending in the log, and only a consumer that orders by key can tell them from delivered ones.
            settings = settings.OrderBy.Length == 0 && existing.Settings.OrderBy.Length > 0
                ? settings with { OrderBy = ConsumerSettings.NoLongerOrdered }
                : settings;

            // Clients send back the name that a policy has put into the metadata. A pause and an older gateway do not say how it was chosen either.
            if (settings.DeadLetters == existing.Settings.DeadLetters && settings.DeadLettersChoice < existing.Settings.DeadLettersChoice)
            {
                settings = settings with { DeadLettersChoice = existing.Settings.DeadLettersChoice };
            }

            // A released server has kept the metadata, and made no settings of them.
            var isSame = existing.Settings.Config.AsSpan().SequenceEqual(settings.Config) && (intent == ConsumerIntent.Create
                || (!NeedsRestart(existing.Settings, settings) && settings.DeadLettersChoice == existing.Settings.DeadLettersChoice));
            if (!isSame && (intent == ConsumerIntent.Create || isOutdated || await HasOtherListenerAsync(existing, settings.Address)))
            {
                return new ConsumerChange(ConsumerOutcome.Exists, await existing.InspectAsync());
            }

            if (!isSame)
            {
                if (await existing.FindStrandedKeysAsync(settings) is { } reason)
                {
                    return new ConsumerChange(ConsumerOutcome.Unavailable, Reason: reason);
                }

                // Another request may have taken the subjects since the gateway's check. A copying server's consumer is not checked there either.
                if (settings.Acks == ConsumerAcks.Explicit && !existing.Settings.Filters.SequenceEqual(settings.Filters) && await IsTakenAsync(settings))
                {
                    return new ConsumerChange(ConsumerOutcome.FiltersTaken);
                }

                return await ChangeAsync(existing, settings with { Created = existing.Settings.Created });
            }

            return new ConsumerChange(ConsumerOutcome.Done, await existing.InspectAsync());
        }

        if (intent == ConsumerIntent.Update)
        {
            return new ConsumerChange(ConsumerOutcome.NotFound);
        }

        var count = await channel.QueryAsync(static machine => machine.LastingConsumerCount) + VolatileCount;
        if ((channel.Limits.MaxSubscriptions > 0 && count >= channel.Limits.MaxSubscriptions) || channel.Quota?.AllowsConsumer(count) == false)
        {
            return new ConsumerChange(ConsumerOutcome.TooMany);
        }

        if (await IsTakenAsync(settings))
        {
            return new ConsumerChange(ConsumerOutcome.FiltersTaken);
        }

        if (settings.TakesOver.Length > 0)
        {
            if (await PositionOfAsync(settings.TakesOver) is not { } position)
            {
                return new ConsumerChange(ConsumerOutcome.Unavailable, Reason: $"there is no durable \"{settings.TakesOver}\"");
            }

            settings = settings with { Start = ConsumerStart.Sequence, StartAfter = position };
        }

        SubscriptionRecord? saved;
        try
        {
            saved = SavedProgress.Read(settings, channel, UnixTime.ToNanoseconds(services.Time.GetUtcNow()));
        }
        catch (InvalidDataException exception)
        {
            return new ConsumerChange(ConsumerOutcome.Unavailable, Reason: exception.Message);
        }

        if (saved is not null && saved.Consumer.OrderBy != settings.OrderBy)
        {
            // The level was checked for a consumer without an order. Beside a server that knows none, this one goes on at its ack floor.
            await raiseLevel(FormatLevels.KeysAndLetters);
            saved = services.Level.InForce >= FormatLevels.KeysAndLetters ? saved : null;
        }

        ConsumerDelivery created;
        try
        {
            created = saved is null
                ? await Table.CreateAsync(settings.Name, () => CreateAsync(settings with { StartProgress = null, Replaces = null }))
                : await RestoreAsync(saved);
        }
        catch (ReplicaUnavailableException)
        {
            Reopen(settings.Name, delivery: null);
            throw;
        }

        // Inspect before delivering: clients read from the answer how many messages were pending before the first delivery.
        var stats = await created.InspectAsync();
        created.Resume();
        return new ConsumerChange(ConsumerOutcome.Done, stats);
    }

    /// <summary>Deletes a consumer; false if there is no such consumer.</summary>
    public async Task<bool> DeleteAsync(string name)
    {
        using var turn = await _turns.TakeAsync(name);
        if (await FindAsync(name) is not { } delivery)
        {
            return false;
        }

        await RemoveAsync(name, delivery);
        return true;
    }

    /// <inheritdoc cref="IStreamGrain.ResetConsumerAsync"/>
    public async Task<ConsumerChange> ResetAsync(string name, ulong sequence)
    {
        if (await FindAsync(name) is not { } delivery)
        {
            return new ConsumerChange(ConsumerOutcome.NotFound);
        }

        if (await delivery.FindOwedLetterAsync(before: sequence) is > 0 and var owed)
        {
            return new ConsumerChange(ConsumerOutcome.Unavailable, Reason: $"the dead letter of message {owed} is not stored yet");
        }

        try
        {
            return new ConsumerChange(ConsumerOutcome.Done, await delivery.ResetAsync(sequence));
        }
        catch
        {
            Reopen(name, delivery);
            throw;
        }
    }

    /// <inheritdoc cref="IStreamGrain.SettleLetterAsync"/>
    public async Task<ConsumerChange> SettleLetterAsync(string name, StoredMessage letter, bool isDropped, bool deletesLetter = false)
    {
        if (await FindAsync(name) is not { Settings.DeadLetters.Length: > 0 } delivery
            || DeadLetterHeaders.Read(channel.Encryption.OpenHeaders(letter.Headers)) is not { } origin)
        {
            return new ConsumerChange(ConsumerOutcome.NotFound);
        }

        try
        {
            if (!isDropped)
            {
                return await delivery.ResendAsync(letter, origin, deletesLetter);
            }

            await delivery.UnparkAsync(origin.Sequence, origin.Timestamp);
            return new ConsumerChange(ConsumerOutcome.Done);
        }
        catch
        {
            Reopen(name, delivery);
            throw;
        }
    }

    /// <summary>Moves the consumers that a purge affects to the first remaining message, so that their lag is right before their next pull.</summary>
    /// <param name="subject">The subjects that were purged.</param>
    /// <param name="purgedTo">The sequence up to which no message of these subjects is left.</param>
    public async Task PassPurgedAsync(string subject, ulong purgedTo)
    {
        foreach (var settings in await ListAsync())
        {
            var filters = settings.Filters is [] ? [ChannelPattern.All] : settings.Filters;
            if (Array.Exists(filters, filter => Wildcards.Overlap(filter, subject)) && await FindAsync(settings.Name) is { } delivery)
            {
                var isAllPurged = Array.TrueForAll(filters, filter => Wildcards.Covers(subject, filter));
                await delivery.PassPurgedAsync(isAllPurged ? purgedTo : channel.FirstSequence - 1);
            }
        }
    }

    /// <summary>Describes all consumers, or only the named one. A backup asks for them <paramref name="withProgress"/>.</summary>
    public async Task<ConsumerStats[]> InspectAsync(string? name, bool withProgress = false)
    {
        var stats = new List<ConsumerStats>();
        foreach (var one in name is null ? (await ListAsync()).Select(static settings => settings.Name) : [name])
        {
            if (await FindAsync(one) is { } delivery)
            {
                var figures = await delivery.InspectAsync();
                stats.Add(withProgress && !figures.Settings.IsVolatile ? await AddProgressAsync(delivery, figures) : figures);
            }
        }

        return [.. stats];
    }

    /// <inheritdoc cref="ConsumerDelivery.CloseAsync"/>
    public Task CloseAsync()
    {
        _isClosed = true;
        return Task.WhenAll(Table.Running.Select(static delivery => delivery.CloseAsync()));
    }

    /// <summary>Describes one page of the consumers, ordered by name, and returns the total number of consumers.</summary>
    public async Task<(int Count, ConsumerStats[] Page)> InspectAsync(int offset, int limit)
    {
        var names = await ListNamesAsync();
        var stats = new List<ConsumerStats>();
        foreach (var name in names.Skip(offset).Take(limit))
        {
            stats.AddRange(await InspectAsync(name));
        }

        return (names.Length, [.. stats]);
    }

    /// <summary>Ends the consumers here; the new leader of the channel resumes them from the log.</summary>
    public void End()
    {
        EndReign();
        foreach (var delivery in Table.Running)
        {
            delivery.Stop(channel.IsEnded ? ReceiverNotice.ConsumerDeleted : ReceiverNotice.LeadershipChange);
        }
    }

    /// <summary>Ends the consumers before a new leader takes over; completes when all accepted acks are in the log.</summary>
    public Task LeaveAsync()
    {
        EndReign();
        return Task.WhenAll(Table.Running.Select(static delivery => delivery.LeaveAsync()));
    }

    private static JobsInHand InheritJobs(ChannelReplica channel, ChannelStateMachine machine, TimeProvider time)
    {
        var jobs = new JobsInHand(time);
        if (channel.Stream?.Retention == StreamRetention.WorkQueue)
        {
            foreach (var consumer in machine.Consumers)
            {
                jobs.Inherit(consumer);
            }
        }

        return jobs;
    }

    private void EndReign()
    {
        _isOver = true;
        foreach (var name in _volatile.Keys)
        {
            channel.Removals.NoteVolatile(name, filters: null);
        }
    }

    /// <summary>Starts a consumer's delivery, and retries for as long as this silo leads, since nothing else would start it.</summary>
    private async Task ResumeAsync(string name)
    {
        var pauses = CallTimes.Of(services.Time).CallPauses();
        while (!_isOver)
        {
            try
            {
                (await FindAsync(name))?.Resume();
                return;
            }
            catch (Exception exception) when (!ChannelReplica.IsFault(exception))
            {
                // The other replicas or the store are out of reach for now, or a damaged segment is being repaired.
                await Task.Delay(pauses.Next(), services.Time);
            }
            catch (Exception exception)
            {
                LogNotResumed(exception, channel.Name.Described);
                Fail(exception);
                return;
            }
        }
    }

    /// <summary>Whether another consumer of a work queue has a filter that overlaps the filters of this one.</summary>
    private async Task<bool> IsTakenAsync(ConsumerSettings settings) => channel.Stream?.Retention == StreamRetention.WorkQueue
        && await channel.QueryStreamAsync(stream => stream.Interest?.IsTaken(SubjectFilter.Of(settings.Filters) ?? SubjectFilter.All, settings.Name) == true);

    private async Task<List<ConsumerSettings>> ListAsync()
    {
        var all = await channel.QueryAsync(static machine => machine.Consumers
            .Select(static consumer => ConsumerCodec.ToSettings(consumer.Consumer!, consumer.DurableName)).ToList());
        all.AddRange(_volatile.Values.Select(static delivery => delivery.Settings));
        return [.. all.DistinctBy(static settings => settings.Name)];
    }

    /// <summary>All consumer names, sorted. The result is cached, so that a client that reads page by page causes only one sort.</summary>
    private async Task<string[]> ListNamesAsync()
    {
        var change = Volatile.Read(ref _change);
        if (_names is { } known && known.Change == change)
        {
            return known.Names;
        }

        var names = await channel.QueryAsync(static machine => machine.Consumers.Select(static consumer => consumer.DurableName).ToList());
        string[] all = [.. names.Union(_volatile.Keys, StringComparer.Ordinal).Order(StringComparer.Ordinal)];
        _names = new OrderedNames(all, change);
        return all;
    }

    private void ForgetNames()
    {
        Interlocked.Increment(ref _change);
        _names = null;
    }

    /// <summary>The sequence up to which a NATS Streaming durable has acknowledged every message; null if there is no durable of this name.</summary>
    private Task<ulong?> PositionOfAsync(string durable) => channel.QueryAsync(machine => machine.Subscriptions
        .Where(subscription => subscription.IsDurable && $"{OwnerOf(subscription)}/{subscription.DurableName}" == durable)
        .Select(static subscription => (ulong?)subscription.FirstUnacknowledged - 1)
        .FirstOrDefault());

    /// <summary>The client or queue group of a durable, as clients of the account name it.</summary>
    private static string OwnerOf(SubscriptionState subscription) =>
        subscription.IsQueueGroup ? subscription.QueueGroup : ChannelKey.Parse(subscription.Client.Value).Name;

    /// <summary>
    /// Whether a client subscribes to the current address of a consumer that is to get another address. The client subscribed before it created the consumer,
    /// but this silo may hear of that a little later, as when it has only just become the leader.
    /// </summary>
    private async Task<bool> HasOtherListenerAsync(ConsumerDelivery delivery, string address)
    {
        if (delivery.Settings.Address.Length == 0 || delivery.Settings.Address == address)
        {
            return false;
        }

        while (!(await delivery.InspectAsync()).IsBound)
        {
            if (delivery.Age >= InterestTimeout)
            {
                return false;
            }

            await Task.Delay(InterestPause, services.Time);
        }

        return true;
    }

    private Task<ulong?> NumberOfAsync(string name) => channel.QueryAsync(machine => machine.FindConsumer(name)?.Number);

    private bool SavesTimes() => services.Level.InForce >= FormatLevels.ConsumerTimes;

    private async Task<ConsumerStats> AddProgressAsync(ConsumerDelivery delivery, ConsumerStats figures)
    {
        await delivery.ReportAsync();
        return await channel.QueryAsync(machine => machine.FindConsumer(delivery.Settings.Name) is { } consumer
            ? figures with { Progress = SavedProgress.Write(consumer), EarlierPending = SavedProgress.ListEarlier(consumer) }
            : figures);
    }

    /// <summary>Creates a consumer of a backup, which then starts from the log as under a new leader.</summary>
    private async Task<ConsumerDelivery> RestoreAsync(SubscriptionRecord saved)
    {
        saved.Number = await channel.QueryAsync(channel.FindFreeNumber);
        await channel.ProposeSubscriptionAsync(SavedProgress.MarkTimes(saved, SavesTimes()));
        ForgetNames();
        return await FindAsync(saved.DurableName) ?? throw ProposalQueue.NotLeader(leader: null);
    }

    private async Task<ConsumerDelivery> CreateAsync(ConsumerSettings settings)
    {
        // Under interest or work-queue retention, messages are kept for their consumers, so the next leader must know every consumer: none is volatile.
        settings = settings with { IsVolatile = settings.IsVolatile && channel.Stream?.Retention is null or StreamRetention.Limits };
        var start = await FindStartAsync(settings);
        start = start with { PassedTo = start.After };
        ulong? number = null;
        if (!settings.IsVolatile)
        {
            number = await channel.QueryAsync(channel.FindFreeNumber);
            await channel.ProposeSubscriptionAsync(new SubscriptionRecord
            {
                Number = number.Value,
                DurableName = settings.Name,
                LastSent = start.After,
                ReservedTo = start.After,
                Deliveries = settings.StartDeliveries,
                Consumer = ConsumerCodec.ToRecord(settings, start.Newest?.Until ?? 0, start.PassedTo),
            });
        }

        var delivery = await BeginAsync(settings, start, number);
        ForgetNames();
        if (settings is { IsVolatile: true, Address.Length: > 0 } && channel.Stream is not null)
        {
            channel.CountComingNotes(1);
            services.Scheduler.RunLong(() => NoteAsync(delivery));
        }

        return delivery;
    }

    /// <summary>
    /// Records a volatile consumer in the log, without its position, if its client watches or has much to read. The next leader sends that client the newest
    /// message with a gap in the delivery numbers, so the client recreates the consumer at once instead of waiting for missed heartbeats.
    /// </summary>
    private async Task NoteAsync(ConsumerDelivery delivery)
    {
        try
        {
            var unread = (await delivery.InspectAsync()).PendingCount;
            if (unread * (double)channel.StoredBytes / Math.Max(1, channel.MessageCount) < LongReadBytes)
            {
                await Task.Delay(WatchTime, services.Time);
            }

            using var turn = await _turns.TakeAsync(delivery.Settings.Name);
            if (!_isOver && IsRunning(delivery))
            {
                await channel.ProposeSubscriptionAsync(new SubscriptionRecord
                {
                    DurableName = delivery.Settings.Name,
                    LastSent = long.MaxValue,
                    Deliveries = OutOfTurn,
                    Consumer = ConsumerCodec.ToRecord(delivery.Settings, newestUntil: 0),
                });
            }
        }
        catch (ReplicaUnavailableException)
        {
            // Another silo leads now; the client has to notice the lost consumer by itself.
        }
        finally
        {
            channel.CountComingNotes(-1);
        }
    }

    private void NoteVolatility(ConsumerDelivery delivery, ConsumerSettings settings)
    {
        if (settings.IsVolatile)
        {
            _volatile[settings.Name] = delivery;
        }
        else
        {
            _volatile.TryRemove(settings.Name, out _);
        }

        channel.Removals.NoteVolatile(settings.Name, settings.IsVolatile && !_isOver ? settings.Filters : null);
    }

    private bool IsRunning(ConsumerDelivery delivery) => _volatile.TryGetValue(delivery.Settings.Name, out var running) && running == delivery;

    /// <summary>A change has failed half way, so the consumer starts again from what the log says.</summary>
    private void Reopen(string name, ConsumerDelivery? delivery)
    {
        delivery?.Stop(ReceiverNotice.LeadershipChange);

        // An expiry comes beside the requests, so another failure may have replaced the delivery already.
        if (delivery is not null && Table.Find(name) == delivery)
        {
            Table.Remove(name);
        }

        _ = ResumeAsync(name);
    }

    /// <summary>Whether a change concerns what a delivery builds from the log when it begins.</summary>
    private static bool NeedsRestart(ConsumerSettings former, ConsumerSettings changed) =>
        (former.OrderBy, former.MaxHeld, former.DeadLetters, former.KeyWaits) != (changed.OrderBy, changed.MaxHeld, changed.DeadLetters, changed.KeyWaits)
        || (changed.OrderBy.Length > 0 && (former.DeadLettersChoice == LetterChoice.Policy) != (changed.DeadLettersChoice == LetterChoice.Policy));

    private async Task<ConsumerChange> ChangeAsync(ConsumerDelivery delivery, ConsumerSettings settings)
    {
        var hasOtherFilter = !delivery.Settings.Filters.SequenceEqual(settings.Filters);

        // Held jobs of a work queue may go to another consumer now. A delivery that starts from the log checks each of them against its filter.
        var restarts = NeedsRestart(delivery.Settings, settings)
            || (hasOtherFilter && settings.OrderBy.Length > 0 && channel.Stream?.Retention == StreamRetention.WorkQueue);
        List<ulong> taken = [];
        try
        {
            if (!await delivery.TryOweLettersAsync(settings))
            {
                return new ConsumerChange(
                    ConsumerOutcome.Unavailable, Reason: $"the stream {settings.DeadLetters} cannot be searched for the letters of waiting keys now");
            }

            if (hasOtherFilter)
            {
                if (await delivery.HoldAsync(settings.Filters) is { } reason)
                {
                    return new ConsumerChange(ConsumerOutcome.Unavailable, Reason: reason);
                }

                taken = await TakePassedJobsAsync(delivery, settings);
                restarts |= delivery.HadLeftJobs;
            }

            if (await NumberOfAsync(settings.Name) is { } number)
            {
                await delivery.LogSettingsAsync(number, settings);
            }

            if (hasOtherFilter && !restarts)
            {
                delivery.Select(await CountMatchesAsync(settings), await NewestAsync(settings, delivery.NewestUntil));
            }
        }
        catch
        {
            Reopen(settings.Name, delivery);
            throw;
        }

        if (restarts)
        {
            delivery = await RestartAsync(delivery, settings, taken);
        }
        else
        {
            NoteVolatility(delivery, settings);
            delivery.Resume(settings);
        }

        return new ConsumerChange(ConsumerOutcome.Done, await delivery.InspectAsync());
    }

    /// <summary>Replaces a delivery by one that starts from the log. Waiting pulls move over: some clients stall if they hear of a new leader.</summary>
    private async Task<ConsumerDelivery> RestartAsync(ConsumerDelivery former, ConsumerSettings settings, List<ulong> takenJobs)
    {
        var pulls = new Queue<PullOrder>();
        try
        {
            var isLogWhole = await former.HandOverAsync(settings, pulls);
            Table.Remove(settings.Name);
            var delivery = await FindAsync(settings.Name) ?? throw ProposalQueue.NotLeader(leader: null);
            if (isLogWhole)
            {
                delivery.TrustLog();
            }

            delivery.QueueTakenJobs(takenJobs);
            NoteVolatility(delivery, settings);
            delivery.Resume(settings);
            for (; pulls.TryPeek(out var pull); pulls.Dequeue())
            {
                await delivery.PullAsync(pull);
            }

            return delivery;
        }
        finally
        {
            // Pulls are left only after a failure.
            foreach (var writer in pulls.Select(pull => port.Open(channel.Name, settings, pull.Inbox)))
            {
                writer.Tell(ReceiverNotice.LeadershipChange);
                await writer.FlushAsync();
            }
        }
    }

    /// <summary>Takes no jobs if a server is too old for that. It comes before the change of the filter, which a repeated request would find done.</summary>
    private async Task<List<ulong>> TakePassedJobsAsync(ConsumerDelivery delivery, ConsumerSettings settings)
    {
        var passed = await delivery.FindPassedJobsAsync();
        if (passed.Count > 0)
        {
            await raiseLevel(FormatLevels.KeysAndLetters);
        }

        if (services.Level.InForce < FormatLevels.KeysAndLetters)
        {
            return [];
        }

        await delivery.TakeJobsAsync(passed, isOrdered: settings.OrderBy.Length > 0);
        return passed;
    }

    private async Task<ConsumerDelivery?> OpenAsync(string name)
    {
        var (state, record, number) = await channel.QueryAsync(machine =>
            machine.FindConsumer(name) is { } found
                ? (SubscriptionSnapshot.Of(found), found.Consumer, found.Number)
                : default);
        if (state is null)
        {
            if (_volatile.ContainsKey(name))
            {
                // A change of it has failed, and the log has nothing to start it again from.
                Forget(name, await _jobs);
                ForgetNames();
            }

            return null;
        }

        state = state with { ReservedTo = Math.Min(state.ReservedTo, await _inherited) };
        var settings = ConsumerCodec.ToSettings(record!, name);
        if (settings.IsVolatile)
        {
            var start = await FindStartAsync(settings with { Start = ConsumerStart.Last });
            return await BeginAsync(settings, start with { State = state with { LastSent = start.After } }, number: null);
        }

        // A reset can take the consumer back to its floor.
        var floor = state.Pending is [var oldest, ..] ? oldest.First - 1 : state.LastSent;
        var newest = record!.NewestUntil > floor ? await NewestAsync(settings, record.NewestUntil) : null;
        var matches = await CountMatchesAsync(settings);
        var resumed = new ConsumerStartState(state.LastSent, state, newest, matches) { PassedTo = record.PassedTo, ForgottenTo = record.ForgottenTo };
        return await BeginAsync(settings, resumed, number);
    }

    private async Task<ConsumerDelivery> BeginAsync(ConsumerSettings settings, ConsumerStartState start, ulong? number)
    {
        var jobs = await _jobs;
        var executor = new SerialExecutor(services.Scheduler, OnFailed);
        var delivery = await executor.RunAsync(() => Task.FromResult(new ConsumerDelivery(
            channel, settings, start, number, (consumer, inbox) => port.Open(channel.Name, consumer, inbox),
            () => services.Random.GetHexString(PinIdLength), executor, services.Time, OnFailed)
        {
            Abandoned = () => services.Scheduler.RunLong(() => EndAbandonedAsync(settings)),
            GivenUp = (sequence, deliveries) =>
            {
                channel.GivenUp.Add(1);
                port.GiveUp(settings, sequence, deliveries);
            },
            Sampled = acknowledged => port.Sample(settings, acknowledged),
            Advised = port.Advise,
            SavesTimes = SavesTimes,
            SavesLetterRevivals = () => services.Level.InForce >= FormatLevels.ResentLetters,
            RaiseLevel = () => raiseLevel(FormatLevels.ConsumerTimes),
            CountMatches = channel.CountMatchesAsync,
            Letters = letters,
            Jobs = jobs,
            RemoveJobs = sequences => MessageRemoval.RemoveAsync(channel, sequences, isErasure: false),
            LetterNotDeleted = (exception, letter) => LogLetterNotDeleted(exception, letter.Letter, letter.Stream, settings.Name, channel.Name.Described),
            LetterSkipped = (consumer, sequence) => LogLetterSkipped(consumer.DeadLetters, consumer.Name, channel.Name.Described, sequence),
            LetterRefused = (consumer, sequence, reason) =>
            {
                LogLetterRefused(consumer.DeadLetters, sequence, consumer.Name, channel.Name.Described, reason);
                port.RefuseLetter(consumer, sequence, reason);
            },
        }));
        NoteVolatility(delivery, settings);
        return delivery;

        void OnFailed(Exception exception)
        {
            LogFailed(exception, settings.Name, channel.Name.Described);
            Fail(exception);
        }
    }

    /// <summary>Stops the channel here for a fault of a delivery. Failures of deliveries that are being ended are only logged.</summary>
    private void Fail(Exception exception)
    {
        if (!_isOver)
        {
            channel.OnFailed(exception);
        }
    }

    private async Task RemoveAsync(string name, ConsumerDelivery delivery)
    {
        if (await NumberOfAsync(name) is { } number)
        {
            await delivery.ReportAcksAsync();
            try
            {
                await channel.ProposeAsync(new ChannelCommand { RemoveSubscription = new RemoveSubscription { Subscription = number } });
            }
            catch
            {
                Reopen(name, delivery);
                throw;
            }
        }

        delivery.Stop(ReceiverNotice.ConsumerDeleted);
        Table.Remove(name);
        Forget(name, delivery.Jobs);
        ForgetNames();
    }

    private void Forget(string name, JobsInHand? jobs)
    {
        _volatile.TryRemove(name, out _);
        channel.Removals.NoteVolatile(name, filters: null);
        jobs?.Forget(name);
    }

    private async Task EndAbandonedAsync(ConsumerSettings settings)
    {
        try
        {
            using var turn = await _turns.TakeAsync(settings.Name);
            if (await FindAsync(settings.Name) is { } delivery && await delivery.IsAbandonedAsync())
            {
                await RemoveAsync(settings.Name, delivery);
                port.Advise(settings, ConsumerEvent.Expired, pin: null);
            }
        }
        catch (ReplicaUnavailableException)
        {
            // Another silo leads the channel, and will also find the consumer abandoned.
        }
    }

    private async Task<ConsumerStartState> FindStartAsync(ConsumerSettings settings)
    {
        var matches = await CountMatchesAsync(settings);
        var (first, last) = (channel.FirstSequence, channel.LastSequence);
        var newest = settings.Start is ConsumerStart.LastPerSubject or ConsumerStart.Last ? await NewestAsync(settings, last) : null;
        var after = settings.Start switch
        {
            ConsumerStart.New => last,
            ConsumerStart.Last => StartBeforeCopies(FindLastDue(newest!.Sequences), settings.Name, matches),
            ConsumerStart.LastPerSubject when channel.Stream?.MaxMessagesPerSubject == 1 => 0UL,
            ConsumerStart.LastPerSubject => Math.Max(1, newest?.Sequences is [var oldest, ..] ? oldest : last) - 1,
            ConsumerStart.Time => channel.TryFindByTime(settings.StartTime, out var found) ? FirstMatch(found) - 1 : last,
            _ => Math.Min(settings.StartAfter, ConsumerPlan.MaxPosition),
        };
        return new ConsumerStartState(Math.Max(after, first - 1), State: null, settings.Start == ConsumerStart.LastPerSubject ? newest : null, matches);

        // nats-server shows the consumer just before its first message, unless that is the stream's last one or the filter has older ones.
        ulong FirstMatch(ulong from) => channel.Stream is not null && matches?.Next(first) is { } next && next >= from && next < last ? next : from;
    }

    /// <summary>The last of some messages that is no delayed one of NATS Streaming; 0 for none.</summary>
    private ulong FindLastDue(ulong[] sequences)
    {
        using var reader = new RecordReader(channel.OpenReader());
        var mayDelay = channel.Stream is { AllowsSchedules: true } or { Mirror: not null } or { Sources: not [] };
        return Array.FindLast(sequences, sequence => !(mayDelay && reader.TryRead(sequence, out var record) && MessageSchedule.IsDelayed(record)));
    }

    /// <summary>
    /// The position before a consumer's last message. If that is a letter that was sent again for another, the last other message takes its place. Where there
    /// is none, the consumer begins behind the letters.
    /// </summary>
    private ulong StartBeforeCopies(ulong last, string consumer, MatchCount? matches)
    {
        using var reader = new RecordReader(channel.OpenReader());
        for (var sequence = last; sequence > 0; sequence = FindBefore(sequence))
        {
            if (!channel.IsDeleted(sequence) && !(reader.TryRead(sequence, out var record) && DeadLetterHeaders.IsResentForAnother(record, consumer)))
            {
                return sequence - 1;
            }
        }

        return last;

        // Messages can be listed only forwards, so this is a binary search. 0 if no earlier message matches.
        ulong FindBefore(ulong sequence)
        {
            var (found, beyond) = (0UL, sequence);
            while (beyond - found > 1)
            {
                var middle = found + ((beyond - found) / 2);
                var next = matches?.Next(Math.Max(middle, channel.FirstSequence)) ?? channel.NextHeld(middle);
                (found, beyond) = next < sequence ? (middle, beyond) : (found, middle);
            }

            return found;
        }
    }

    private async Task<NewestMessages> NewestAsync(ConsumerSettings settings, ulong until) =>
        new([.. await MessageScans.ListNewestAsync(channel, SubjectFilter.Of(settings.Filters) ?? SubjectFilter.All, until)], until);

    private async Task<MatchCount?> CountMatchesAsync(ConsumerSettings settings) =>
        SubjectFilter.Of(settings.Filters) is not { } filter ? null
        : channel.Stream is not null ? await channel.CountMatchesAsync(filter)
        : filter.Matches(channel.Subjects.Default) ? null
        : new MatchCount(filter, static _ => { });

    /// <summary>The sorted names of all consumers, and the change count at which they were read.</summary>
    private sealed record OrderedNames(string[] Names, int Change);

    [LoggerMessage(2006, LogLevel.Error, "Delivery to consumer {Consumer} of {Channel} failed")]
    private partial void LogFailed(Exception exception, string consumer, string channel);

    [LoggerMessage(2016, LogLevel.Warning,
        "Stream {Target} refused message {Sequence} as a dead letter of consumer {Consumer}, {Channel}; retrying: {Reason}")]
    private partial void LogLetterRefused(string target, ulong sequence, string consumer, string channel, string reason);

    [LoggerMessage(2017, LogLevel.Warning, "Deleting dead letter {Sequence} in stream {Target} failed for consumer {Consumer}, {Channel}; retrying")]
    private partial void LogLetterNotDeleted(Exception exception, ulong sequence, string target, string consumer, string channel);

    [LoggerMessage(2018, LogLevel.Warning,
        "Stream {Target} has refused too many dead letters of consumer {Consumer}, {Channel}; the oldest get none, from message {Sequence} on")]
    private partial void LogLetterSkipped(string target, string consumer, string channel, ulong sequence);

    [LoggerMessage(2007, LogLevel.Error, "Resuming the consumers of {Channel} failed")]
    private partial void LogNotResumed(Exception exception, string channel);
}

using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;

namespace Bayou.Grains.Shared.Loading;

/// <summary>
/// Checks, creates, opens or deletes a stream that is filled from elsewhere in a running cluster: by a restore, a move or a live copy. Until it opens, its
/// <see cref="StreamPhase"/> keeps everything else out. Every call names the stream's group, since the name may pass to another stream meanwhile.
/// An <see cref="InvalidDataException"/> says, as the end of a sentence, why the stream cannot be loaded.
/// </summary>
/// <param name="target">Creates, opens and deletes the stream.</param>
/// <param name="grains">Finds the stream's leader.</param>
/// <param name="time">Times the retries.</param>
/// <param name="settings">The settings that the stream is to have in the end.</param>
public sealed class StreamLoader(ILoadTarget target, IGrainFactory grains, TimeProvider time, StreamSettings settings)
{
    private readonly LoaderMark _mark = new();
    private StreamSettings _stream = settings;

    /// <summary>Whether the stream is a copy, which outlasts its loaders and so has no mark.</summary>
    private bool _isCopy;

    /// <summary>Whether the stream is this loader's alone, so that deleting it loses nothing that a client was promised.</summary>
    private bool _mayDelete;

    /// <summary>0 if an older server has created the stream, and has not named its group.</summary>
    public ulong Group { get; private set; }

    private IStreamGrain Leader => grains.GetStream(_stream.Channel);

    /// <summary>Takes up the copy of a move or live migration, which another server or an earlier version may have begun.</summary>
    public static StreamLoader Resume(ILoadTarget target, IGrainFactory grains, TimeProvider time, StreamSettings copy, ulong group) =>
        new(target, grains, time, copy) { Group = group, _isCopy = true, _mayDelete = group != 0 };

    /// <summary>The same for a caller that does not know the group; null if the copy has been opened or deleted.</summary>
    public static async Task<StreamLoader?> TryResumeAsync(ILoadTarget target, IGrainFactory grains, TimeProvider time, StreamSettings copy)
    {
        var found = await LeaderCalls.RetryAsync(time, () => grains.GetGrain<IStreamsGrain>(0).FindAsync(target.KeyOf(copy.Name), withGroup: true));
        return IsSameCopy(found, copy) ? Resume(target, grains, time, copy, found!.Group) : null;
    }

    /// <summary>Says whether the stream's name, its subjects or a limit of its account stand in the way, and changes nothing.</summary>
    /// <param name="bytes">The bytes that its messages count.</param>
    /// <param name="room">The room for them.</param>
    public async Task<StreamChange> CheckAsync(long bytes, long room)
    {
        if (_stream.IsCapturing && await target.CheckNewAsync(_stream) is { Outcome: not StreamOutcome.Done } refused)
        {
            return refused;
        }

        return bytes <= room
            ? new StreamChange(StreamOutcome.Done)
            : throw new InvalidDataException($"its messages take {bytes} bytes, and its account has room for {room}");
    }

    /// <summary>Creates the closed copy of a move or live migration, unless <see cref="CheckAsync"/> refuses. Its leader fills it.</summary>
    public async Task<StreamChange> BeginCopyAsync(StreamSettings copy, long bytes, long room) =>
        await CheckAsync(bytes, room) is { Outcome: not StreamOutcome.Done } refused ? refused : await target.CreateAsync(copy);

    /// <summary>Creates the closed stream of a restore, unless <see cref="CheckAsync"/> refuses.</summary>
    public async Task<StreamChange> BeginRestoreAsync(long bytes, long room)
    {
        if (await CheckAsync(bytes, room) is { Outcome: not StreamOutcome.Done } refused)
        {
            return refused;
        }

        // A call that was repeated finds its own stream, and one that succeeds may have lost a race for the name.
        var created = await target.CreateAsync(_mark.PutOn(_stream.ForRestore()));
        var isOwn = _stream.IsCapturing ? _mark.IsOn(created.Stream) : created is { Outcome: StreamOutcome.Done, Stream: not null };
        if (!isOwn)
        {
            return created.Outcome == StreamOutcome.Done ? created with { Outcome = StreamOutcome.Exists } : created;
        }

        // A channel has no phase. Until its leader has closed it, clients may publish to it, and it must not be deleted.
        (_stream, Group, _mayDelete) = (_stream with { Channel = created.Stream!.Channel }, created.Group, _stream.IsCapturing);
        try
        {
            await StoreAsync([], []);
        }
        catch (LeaderMovedException exception) when (!_stream.IsCapturing)
        {
            throw new InvalidDataException("it has no leader, or a client has published to it. Stop its publishers, and delete it", exception);
        }

        _mayDelete = true;
        return created with { Outcome = StreamOutcome.Done };
    }

    /// <summary>Stores messages of a restore under their sequences, with their times.</summary>
    public async Task StoreAsync(StoredMessage[] messages, NextFiring[] schedules)
    {
        if (await CallAsync(leader => leader.RestoreAsync(messages, schedules, Group)) == false)
        {
            _mayDelete = false;
            throw new InvalidDataException("another restore has completed it");
        }
    }

    public Task PurgeAsync(string subject) => CallAsync(leader => leader.PurgeAsync(new StreamPurge(subject), Group));

    public Task PutSourcesAsync(SourceOffset[] sources) => CallAsync(async leader =>
    {
        await RequireClosedAsync();
        return await leader.RestoreSourcesAsync(sources, Group);
    });

    /// <summary>Creates a consumer. All have to be there before the stream opens, or its retention would drop what they have yet to read.</summary>
    public Task PutConsumerAsync(ConsumerSettings consumer) =>
        ChangeConsumerAsync(consumer, leader => leader.PutConsumerAsync(consumer, ConsumerIntent.Create, Group));

    /// <summary>
    /// Creates a consumer of a copy, or moves on the one that another loader has made. That one is never deleted: the other loader may open the stream at any
    /// moment, and a stream of interest drops the messages of a consumer that goes. Only a new consumer takes a saved progress, and only on a current leader.
    /// </summary>
    public async Task CarryConsumerOverAsync(ConsumerSettings consumer)
    {
        var found = await CallAsync(leader => leader.InspectConsumersAsync(consumer.Name));

        // Asked after the figures, so that they are those of the closed stream.
        await RequireClosedAsync();
        var known = found!.FirstOrDefault();
        if (known is not null && known.Settings.Created != consumer.Created)
        {
            throw new InvalidDataException($"the copy has another consumer {consumer.Name} than the old server; delete it here");
        }

        var intent = known is null ? ConsumerIntent.Create : ConsumerIntent.CreateOrUpdate;
        var change = await ChangeConsumerAsync(consumer, leader => leader.PutConsumerAsync(consumer, intent, Group));
        if (consumer.StartProgress is not null && !change.HasProgress)
        {
            await RequireClosedAsync();
            throw new InvalidDataException($"consumer {consumer.Name} has not got its pending messages: " + (known is null
                ? "complete any upgrade here, or let it acknowledge them on the old server"
                : "delete it here, since it is of an earlier try"));
        }

        if (consumer is { Start: ConsumerStart.Sequence, StartProgress: null } && known?.LastDelivered < consumer.StartAfter)
        {
            await ChangeConsumerAsync(consumer, async leader =>
            {
                await RequireClosedAsync();
                return await leader.ResetConsumerAsync(consumer.Name, consumer.StartAfter + 1);
            });
        }
    }

    public async Task<StreamStats> InspectAsync(StreamQuestion question)
    {
        var stats = await CallAsync(leader => leader.InspectAsync(question));

        // This call names no group, so the figures count only if the stream is still the same.
        await RequireOwnAsync();
        return stats!;
    }

    /// <summary>Ends a restore in the stream's own log, which opens a channel. The log of a mirror stays a copy.</summary>
    public async Task EndLogAsync(LoadEnd end)
    {
        _mayDelete &= _stream.IsCapturing;
        if (_stream.Mirror is null)
        {
            // The oldest leaders know only the call without durables.
            await CallAsync(leader => end.Durables.Length == 0
                ? leader.EndRestoreAsync(end.LastSequence, end.LastTimestamp, Group)
                : leader.EndChannelRestoreAsync(end.LastSequence, end.LastTimestamp, end.Durables, Group));
        }
    }

    /// <summary>Gives the stream other settings under which it stays closed.</summary>
    public Task<StreamChange> ChangeAsync(StreamSettings closed) => UpdateAsync(async () =>
    {
        await RequireClosedAsync();
        return await target.UpdateAsync(_isCopy ? closed : _mark.PutOn(closed), Group);
    });

    /// <summary>Gives the stream its own settings. The caller has compared it with its origin, by a <see cref="LoadCount"/>.</summary>
    public async Task<StreamChange> OpenAsync(StreamSettings open)
    {
        // If the answer is lost or unclear, the stream may be open and have new messages.
        var couldDelete = _mayDelete;
        _mayDelete = false;
        var opened = await UpdateAsync(() => target.UpdateAsync(open, Group));
        _mayDelete = couldDelete && opened.Outcome is not (StreamOutcome.Done or StreamOutcome.Unavailable);
        return opened;
    }

    /// <summary>Deletes the unfinished stream; false if this loader has none, if that is gone, or if it may be open.</summary>
    public async Task<bool> AbortAsync()
    {
        if (!_mayDelete)
        {
            return false;
        }

        // Another restore of the same channel may have opened it, which its leader knows.
        _mayDelete = false;
        var isClosed = _stream.IsCapturing
            ? IsOwnAndClosed(await target.FindAsync(_stream.Name))
            : await LeaderCalls.RetryAsync(time, async () => await IsOwnAsync() && await Leader.RestoreAsync([], group: Group) == true);
        return isClosed && (await target.DeleteAsync(_stream, Group)).Outcome == StreamOutcome.Done;
    }

    /// <summary>Makes sure that the name still belongs to this stream. An older server ignores the group in a change of settings.</summary>
    public async Task RequireOwnAsync()
    {
        if (!await LeaderCalls.RetryAsync(time, IsOwnAsync))
        {
            throw Deleted();
        }
    }

    /// <summary>Makes sure that a copy is still closed. Another loader may open it at any time, and its group stays the same.</summary>
    public async Task RequireClosedAsync()
    {
        if (_isCopy && !IsSameCopy(await target.FindAsync(_stream.Name), _stream))
        {
            throw new InvalidDataException("its copy was deleted or finished meanwhile");
        }
    }

    private static bool IsSameCopy(StreamSettings? found, StreamSettings copy) => found is { Phase: StreamPhase.Migrating or StreamPhase.Arriving }
        && (found.Phase, found.Created, found.Move?.Id) == (copy.Phase, copy.Created, copy.Move?.Id);

    private InvalidDataException Deleted() => new($"it was deleted while it was {(_isCopy ? "copied" : "restored")}");

    private bool IsOwnAndClosed(StreamSettings? found) => _isCopy ? IsSameCopy(found, _stream) : _mark.IsOn(found);

    private async Task<ConsumerChange> ChangeConsumerAsync(ConsumerSettings consumer, Func<IStreamGrain, Task<ConsumerChange?>> call)
    {
        var change = await CallAsync(call);
        if (change!.Outcome != ConsumerOutcome.Done)
        {
            var reason = change.Outcome == ConsumerOutcome.TooMany ? "maximum consumers limit reached" : change.Reason;
            throw new InvalidDataException($"consumer {consumer.Name} cannot be created: {(string.IsNullOrEmpty(reason) ? "the stream refuses it" : reason)}");
        }

        return change;
    }

    private async Task<StreamChange> UpdateAsync(Func<Task<StreamChange>> update)
    {
        var change = await LeaderCalls.RetryAsync(time, update);
        return change.Outcome == StreamOutcome.NotFound ? throw Deleted() : change;
    }

    /// <summary>Calls the leader, and never returns null. A leader of an older version ignores the group in a call, so it is asked for that first.</summary>
    private Task<T> CallAsync<T>(Func<IStreamGrain, Task<T>> call) =>
        LeaderCalls.RetryAsync(time, async () => await IsOwnAsync() && await call(Leader) is { } answer ? answer : throw Deleted());

    private async Task<bool> IsOwnAsync()
    {
        if (Group == 0)
        {
            return await target.FindAsync(_stream.Name) is { } found && (!_stream.IsCapturing || IsOwnAndClosed(found));
        }

        // No message is below 0, so this removes nothing. Leaders of all versions answer it only for their own group.
        return (await grains.GetChannel(_stream.Channel).PurgeAsync(Group, before: 0)).Outcome != ChannelChangeOutcome.Gone;
    }
}

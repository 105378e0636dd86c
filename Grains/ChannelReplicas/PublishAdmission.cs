using System.Runtime.InteropServices;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;
using Bayou.Replication;
using Google.Protobuf;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>The leader's checks of published batches: puts each gateway's batches in order, and refuses those that cannot be stored. On the worker.</summary>
internal sealed class PublishAdmission(ChannelReplica channel, ReplicaServices services)
{
    /// <summary>Gateways that have been silent for <see cref="ProducerSilence"/> are forgotten only when more than this many gateways are remembered.</summary>
    private const int MaxSilentProducers = 64;

    /// <summary>An ordinary session of MQTT takes less than this.</summary>
    private const int SessionBytes = 1024;

    /// <summary>No gateway repeats a batch after such a time.</summary>
    private static readonly TimeSpan ProducerSilence = TimeSpan.FromMinutes(10);

    /// <summary>A limit is rarely met to the byte, so only refusals show that it is reached. They are reported for this long.</summary>
    private static readonly TimeSpan RefusalMemory = TimeSpan.FromMinutes(1);

    private readonly Dictionary<ulong, PublishOrder> _orders = [];
    private long _serverFullUntil;
    private long _accountFullUntil;
    private volatile Refusal? _streamFull;

    /// <summary>Whether a batch was refused in the last minute for the limit of a server. Any thread.</summary>
    public bool FoundServerFull => services.Now < Volatile.Read(ref _serverFullUntil);

    /// <summary>The same for the limit of the account.</summary>
    public bool FoundAccountFull => services.Now < Volatile.Read(ref _accountFullUntil);

    /// <summary>The same for one limit of a stream that discards new messages, unless that limit has been changed since.</summary>
    public bool FoundStreamFull(PublishRefusal reason) =>
        _streamFull is { } last && last.Reason == reason && last.Limit == LimitOf(reason) && services.Now < last.Until;

    /// <summary>As the leader: notes the verdicts on a batch. A subject that is full is left out, since programs use that limit as a lock.</summary>
    public void OnJudged(PublishVerdict[] verdicts)
    {
        foreach (var verdict in verdicts)
        {
            if (LimitOf(verdict.Reason) is > 0 and var limit)
            {
                _streamFull = new Refusal(verdict.Reason, limit, services.Now + RefusalMemory.Ticks);
                return;
            }
        }
    }

    /// <summary>As the leader: adds to <c>due</c> the batches that may be proposed now, each gateway's in the order in which they were sent.</summary>
    public void Sequence(PublishProposal batch, List<Proposal> due)
    {
        if (channel.Machine.IsEnded)
        {
            batch.Fail(ReplicaUnavailableException.Ended(channel.Name.Described));
            return;
        }

        if (channel.Waiting.Defers(batch))
        {
            return;
        }

        if (batch.Header.ProducerId == 0)
        {
            due.Add(batch);
            return;
        }

        ref var order = ref CollectionsMarshal.GetValueRefOrAddDefault(_orders, batch.Header.ProducerId, out _);
        order ??= new PublishOrder(channel.Machine, batch.Header.ProducerId);
        if (order.Take(batch, due))
        {
            services.Observer.OnDeduplicated(channel.Group);
        }
    }

    /// <summary>As the leader: why a client's batch is refused now; null if it is accepted.</summary>
    public ReplicaUnavailability? Refuse(PublishProposal proposal)
    {
        var reason = channel.Tail!.IsMirror ? ReplicaUnavailability.Mirror
            : CannotDelay(proposal.Header) ? ReplicaUnavailability.NoDelays
            : TakeRoom(proposal.Header);
        if (reason is { } refusal)
        {
            channel.Tail.RefusedRuns?.Add(proposal.Header, Refusals.Read(proposal.ErrorOf(refusal)), channel.NowNanoseconds);
            OnDecided(proposal.Header);
        }

        if (reason is ReplicaUnavailability.ServerFull or ReplicaUnavailability.AccountFull)
        {
            Volatile.Write(ref reason == ReplicaUnavailability.ServerFull ? ref _serverFullUntil : ref _accountFullUntil, services.Now + RefusalMemory.Ticks);
        }

        return reason;
    }

    /// <summary>Gives <see cref="PublishResult.NeverFitting"/> for a batch that is refused as a whole.</summary>
    public int[]? FindNeverFitting(in RecordBatch batch, ReplicaUnavailability refusal)
    {
        if (refusal is not (ReplicaUnavailability.ServerFull or ReplicaUnavailability.AccountFull))
        {
            return null;
        }

        var (place, found, isAlone, quota) = (0, default(List<int>), batch.Count == 1, channel.Quota?.Quota);
        foreach (var record in batch)
        {
            var (onServer, inAccount) = CountCopies(record, quota);
            if (FillsWhole(record, onServer, channel.Room.Limit, isAlone) || FillsWhole(record, inAccount, quota?.MaxBytes, isAlone))
            {
                (found ??= []).Add(place);
            }

            place++;
        }

        return found?.ToArray();
    }

    /// <summary>The same for a batch whose records were judged one by one. A limit of 0 is no size.</summary>
    public int[]? FindNeverFitting(in RecordBatch batch, PublishVerdict[] verdicts)
    {
        if (channel.Stream is not { DiscardsNew: true } settings || !Array.Exists(verdicts, IsForLimit))
        {
            return null;
        }

        var (place, found, readBytes) = (0, default(List<int>), 0L);
        var rest = verdicts.AsSpan();
        foreach (var record in batch)
        {
            if (rest is [var verdict, ..] && verdict.Place == place)
            {
                rest = rest[1..];
                if (IsForLimit(verdict)
                    && ((settings.MaxBytes > 0 && Accounting.SizeOf(record, channelNameBytes: 0) > settings.MaxBytes)
                        || (verdict.Reason == PublishRefusal.TooManyOfSubject && NeverGetsSubject(record, ref readBytes))))
                {
                    (found ??= []).Add(place);
                }
            }

            place++;
        }

        return found?.ToArray();
    }

    /// <summary>
    /// Only batches with a producer skip the sync. Copies and the dead letters of consumers have none: they are removed elsewhere once they are stored here.
    /// </summary>
    public int? UnsyncedMessagesOf(in RecordBatch batch) => channel.MaySkipSync && batch.ProducerId != 0 ? batch.Count : null;

    /// <summary>Notes that a batch is applied or refused, so that its gateway's next one may follow.</summary>
    public void OnDecided(in RecordBatch batch)
    {
        if (_orders.TryGetValue(batch.ProducerId, out var order))
        {
            order.OnDecided(batch.BatchNumber);
        }
    }

    /// <summary>From time to time: proposes to forget the gateways that have been silent for long.</summary>
    public void ForgetSilentProducers()
    {
        if (channel.Machine.Producers.Count > MaxSilentProducers && SilentProducers() is { } forget)
        {
            channel.Replica.ProposeUnlessAway(new ChannelCommand { ForgetOrigins = forget }.ToByteArray());
        }
    }

    public void AbandonOrders()
    {
        foreach (var order in _orders.Values.ToArray())
        {
            order.Abandon();
        }

        _orders.Clear();
    }

    private static bool IsForLimit(PublishVerdict verdict) =>
        verdict.Reason is PublishRefusal.TooManyMessages or PublishRefusal.TooManyBytes or PublishRefusal.TooManyOfSubject;

    /// <summary>
    /// Whether the copies of a message leave too little of a limit for its sender's session. Other sessions may end, so they do not count. One that was
    /// refused among others may still fit alone, unless it exceeds the limit itself.
    /// </summary>
    private static bool FillsWhole(in Record record, long copies, long? limit, bool isAlone) =>
        limit is > 0 and var bytes && copies * (RecordBatch.HeaderLength + record.Length) > bytes - (isAlone ? Math.Min(SessionBytes, bytes / 10) : 0);

    /// <summary>How often a message counts against the limits. A retained value of MQTT is stored first, in files, and stays while this copy waits.</summary>
    private (int OnServer, int InAccount) CountCopies(in Record record, StorageQuota? quota)
    {
        if (!MqttRetainHeader.IsSet(record.Headers) || channel.Stream is not { } stream || stream.IsInMemory()
            || ServerStreams.FindRetainedPrefix(stream) is not null)
        {
            return (1, 1);
        }

        // The streams that a leaf keeps here have other names, and all have the same number of replicas.
        var replicas = (channel.FindRetained() ?? stream).Replicas;
        return (2, quota?.IsOfTier != true ? 1 + replicas : replicas == stream.Replicas ? 2 : 1);
    }

    /// <summary>
    /// Whether a device's message would wait for ever, since its subject is full and nothing leaves it by itself. Only the first of a run counts: the others
    /// may be refused for an earlier one. During an upgrade there are no runs yet, and any message may be a device's.
    /// </summary>
    private bool NeverGetsSubject(in Record record, ref long readBytes) =>
        (record.Run is { } run ? (run & RunMark.Continues) == 0 : services.Level.InForce < FormatLevels.RunMarks)
        && channel.Tail?.Stream is { Settings: { DiscardsNewPerSubject: true, Retention: StreamRetention.Limits } } stream
        && stream.SubjectOf(record) is var subject && stream.IsFull(subject) && !stream.Timers.MayExpire(subject, ref readBytes);

    /// <summary>
    /// Whether a batch is the delayed message of a NATS Streaming client, and would never be delivered here. Where acks remove messages it would be lost,
    /// since subscribers pass over it.
    /// </summary>
    private bool CannotDelay(in RecordBatch batch)
    {
        var offset = 0;
        return batch.TryReadAt(ref offset, 0, out var first) && MessageSchedule.IsDelayed(first) && batch.ProducerId != 0
            && (channel.Stream is not { AllowsSchedules: true } || channel.RemovesAcknowledged);
    }

    /// <summary>Why a batch has no room; null if it is taken.</summary>
    private ReplicaUnavailability? TakeRoom(in RecordBatch batch)
    {
        var lack = FindLackOfRoom(batch);
        if (!channel.Room.Takes(batch, lack, channel.Tail!.Stream))
        {
            return lack;
        }

        if (lack == ReplicaUnavailability.AccountFull)
        {
            // A reserve has taken it. Until its usage is read again, the account would show room for a small batch, and that would begin a new reserve.
            channel.Quota!.Take(batch.Bytes.Length);
        }

        return null;
    }

    private ReplicaUnavailability? FindLackOfRoom(in RecordBatch batch) => services.Store.IsNearlyFull ? ReplicaUnavailability.DiskNearlyFull
        : SequenceGaps.ArePlaceholders(batch) ? null
        : !channel.Room.Fits(batch.Bytes.Length) ? ReplicaUnavailability.ServerFull
        : channel.Quota?.TryTake(batch.Bytes.Length) == false ? ReplicaUnavailability.AccountFull
        : null;

    private ForgetOrigins? SilentProducers()
    {
        var silentSince = channel.NowNanoseconds - (ProducerSilence.Ticks * 100);
        var silent = channel.Machine.Producers
            .Where(producer => producer.Value.LastTimestamp < silentSince && !_orders.ContainsKey(producer.Key))
            .Select(producer => producer.Key)
            .ToArray();
        return silent.Length == 0 ? null : new ForgetOrigins { Origins = { silent } };
    }

    private long LimitOf(PublishRefusal reason) => reason switch
    {
        PublishRefusal.TooManyMessages => channel.Stream?.MaxMessages ?? 0,
        PublishRefusal.TooManyBytes => channel.Stream?.MaxBytes ?? 0,
        _ => 0,
    };

    private sealed record Refusal(PublishRefusal Reason, long Limit, long Until);
}

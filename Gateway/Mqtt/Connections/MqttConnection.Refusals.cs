using Bayou.Gateway.Channels;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;
using Bayou.Records.Retries;

namespace Bayou.Gateway.Mqtt.Connections;

/// <summary>
/// Handles messages that a stream does not store. One that can never pass is acknowledged, in version 5 with a reason. One that may pass later is held
/// back. If a stream fails and may have stored it, the connection ends, so that the client sends the message again. QoS 0 never ends a connection.
/// </summary>
internal sealed partial class MqttConnection : IHeldPublisher
{
    /// <summary>The ticket of a message of QoS 0 that may wait for room. Those of QoS 1 and 2 are the places of their acknowledgements.</summary>
    private const int UnansweredTicket = -2;

    /// <summary>How long a client without a keep alive is not read while too much is held back. Nothing shows meanwhile whether it is still there.</summary>
    private static readonly TimeSpan LongestUnread = TimeSpan.FromMinutes(10);

    /// <summary>After this time without room, the acknowledgements that the client has sent meanwhile are taken for what would make room.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    private readonly RefusalNotes _refusals = new();

    /// <summary>Null until a stream has had no room.</summary>
    private HeldBackPublishes? _heldBack;

    /// <summary>Whether a retained message of this connection may still be on its way, although the connection has stopped waiting for it.</summary>
    private volatile bool _isInDoubt;

    /// <summary>Whether messages of QoS 1 and 2 are passed over, for the client to send them again on its next connection.</summary>
    private bool _isPassingOver;

    /// <summary>Time for the answers of a round to reach the client. Those that miss it are given at once on the next connection.</summary>
    private TimeSpan AnswerTime => CallTimes.Of(Time).StepTimeout / 2;

    /// <summary>
    /// A message for a deleted stream waits until this server knows who has its subject now. A server that cannot reach the streams of MQTT itself may be cut
    /// off, so its clients had better connect to another.
    /// </summary>
    public bool HoldsBack(RefusedPublish refused) => refused is { CanWait: true, IsFinal: false }
        or { Channel.Capture: not null, Verdict.Reason: PublishRefusal.ChannelEnded }
        || (refused is { Channel: not null, Verdict: { Reason: PublishRefusal.LeadershipLost or PublishRefusal.Restoring, IsInDoubt: false } }
            && !_account!.Stores.Log.Stream.HasRefused(refused) && !_account.Stores.Retained.HasRefused(refused));

    public bool IsOutdated(RefusedPublish refused) => refused is { IsOvertaken: true, CanWait: true } && _account!.Stores.Retained.HasRefused(refused);

    public async ValueTask<HeldRecord?> RenewAsync(RefusedPublish refused, HeldSince? since, DateTimeOffset heldAt, RefusalNotes notes) =>
        _account!.Stores.Log.Stream.HasRefused(refused) ? _account.Stores.Log.Renew(refused.Message!, heldAt, notes)
        : since is { } mark && _account.Stores.Retained.HasRefused(refused) ? await _account.Stores.Retained.RenewAsync(refused.Message!, mark)
        : refused.Message;

    public ReasonCode Judge(RefusedPublish refused, bool isAcknowledged)
    {
        if (_account!.Stores.Retained.IsFenced(refused))
        {
            throw new MqttException(ReasonCode.SessionTakenOver, "another connection has had the session meanwhile");
        }

        _isInDoubt |= refused.Verdict.IsInDoubt;
        return refused.IsFinal || !isAcknowledged ? ReasonCode.ImplementationSpecificError
            : throw new MqttException(ReasonCode.QuotaExceeded, $"a stream has not stored a message: {PubAck.ErrorOf(refused.Verdict).Description}");
    }

    RefusedPublish? IHeldPublisher.Redirect(RefusedPublish waiting) => waiting.Channel!.Capture!.Redirect(waiting, Connection);

    void IHeldPublisher.Acknowledge(AckPacket ack)
    {
        if (ack.Kind == PacketKind.PubRec)
        {
            EndReceiving(ack);
        }

        _output!.Flush(_output.Append(ack));
    }

    void IHeldPublisher.OnStored(RefusedPublish refused, HeldSince since)
    {
        if (_account!.Stores.Retained.HasRefused(refused))
        {
            _account.Stores.LateValues.Announce(RetainedMessages.SubjectOf(refused.Message!), since);
        }
    }

    void IHeldPublisher.Fail(Exception exception) => _ = ExplainAndFailAsync(exception);

    /// <summary>A sweeper fences a connection as a takeover does, so only the stored session says which of them has refused a retained message.</summary>
    private async Task ExplainAndFailAsync(Exception exception) =>
        Fail(exception is MqttException { Reason: ReasonCode.SessionTakenOver } && _session is { } session && !Connection.IsClosed
            ? await session.ExplainLossAsync(isOfShare: false)
            : exception);

    /// <summary>Gives the messages that are refused for good their reasons, and adds those that wait for room to a list, which it makes if need be.</summary>
    private void TakeRefusals(ref List<RefusedPublish>? waiting)
    {
        if (_refusals.TakeAll() is not { } all)
        {
            return;
        }

        foreach (var refused in all)
        {
            if (IsOutdated(refused))
            {
                continue;
            }

            if (HoldsBack(refused))
            {
                (waiting ??= []).Add(refused);
            }
            else if (Judge(refused, isAcknowledged: refused.Ticket >= 0) is var reason && refused.Ticket >= 0)
            {
                _acks[refused.Ticket] = _acks[refused.Ticket] with { Reason = reason };
            }
        }
    }

    /// <summary>Notes the present moment if a retained message is among those that wait.</summary>
    private async ValueTask<HeldSince?> MarkRetainedAsync(List<RefusedPublish>? waiting) =>
        waiting?.Exists(_account!.Stores.Retained.HasRefused) == true ? await _account!.Stores.Retained.MarkAsync(Time.GetUtcNow()) : null;

    /// <summary>Sends the acknowledgements of a round, or lets them wait behind messages that are held back; false if too much waited there before.</summary>
    private bool Answer(List<RefusedPublish>? waiting, HeldSince? since)
    {
        if (waiting is not null || _heldBack is { IsBusy: true })
        {
            _heldBack ??= new HeldBackPublishes(this, _refusals, Time);
            return _heldBack.Add(_acks, waiting ?? [], since) || _acks.Count == 0;
        }

        var isFlushOwed = false;
        foreach (var ack in _acks)
        {
            if (ack.Kind == PacketKind.PubRec && _received.Contains(ack.Id))
            {
                EndReceiving(ack);
            }

            isFlushOwed |= _output!.Append(ack);
        }

        _output!.Flush(isFlushOwed);
        return true;
    }

    /// <summary>
    /// Reads no more of the client until less is held back, for no longer than the client may be silent. A lasting session with open deliveries is read on
    /// after a while: its own messages may fill the log, and it would come back to the same state on each connection.
    /// </summary>
    private async Task WaitForRoomAsync()
    {
        CountLimit("mqtt.held_back");
        var room = _heldBack!.WhenRoomAsync();
        Task over = Task.WhenAny(room, Connection.Closing);
        var (step, left) = _keepAlive > TimeSpan.Zero ? (_keepAlive / 2 < Patience ? _keepAlive / 2 : Patience, _keepAlive * 1.5) : (Patience, LongestUnread);
        for (; left > TimeSpan.Zero && !over.IsCompleted; left -= step)
        {
            await over.WaitAsync(step < left ? step : left, Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!over.IsCompleted && _session is { IsPersistent: true, HasOpenDeliveries: true })
            {
                _ = PassOverAsync(WaitedTooLong(), TimeSpan.Zero);
                return;
            }
        }

        if (!room.IsCompleted)
        {
            throw WaitedTooLong();
        }
    }

    /// <summary>Takes no more messages of QoS 1 and 2, and ends the connection after a pause, once none is held back.</summary>
    private async Task PassOverAsync(MqttException reason, TimeSpan pause)
    {
        _isPassingOver = true;
        await Connection.Closing.WaitAsync(pause, Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAny(_heldBack?.WhenAnsweredAsync() ?? Task.CompletedTask, Connection.Closing);
        Fail(reason);
    }

    private static MqttException WaitedTooLong() =>
        new(ReasonCode.QuotaExceeded, $"{HeldBackPublishes.MaxCount} messages or {HeldBackPublishes.MaxBytes} bytes wait for a stream for too long");

    /// <summary>In version 5 a refusal ends the exchange of QoS 2. Otherwise the packet id is taken until its PUBREL.</summary>
    private void EndReceiving(AckPacket ack)
    {
        if (_isVersion5 && ack.Reason >= ReasonCode.UnspecifiedError)
        {
            _session!.Refuse(ack.Id);
        }
        else
        {
            _session!.Confirm(ack.Id);
        }
    }
}

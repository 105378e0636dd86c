using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;

namespace Bayou.Gateway.Channels;

/// <summary>A publish that a channel has not stored.</summary>
/// <param name="Ticket">The <see cref="RefusalNotes.Ticket"/> under which it was published.</param>
/// <param name="Verdict">Why. The reason is <see cref="PublishRefusal.None"/> if it was not sent, because it must not overtake one that is held back.</param>
/// <param name="Channel">The way to its channel; null if it cannot be sent there again.</param>
/// <param name="Message">The message, if it has a <paramref name="Channel"/>.</param>
public sealed record RefusedPublish(int Ticket, PublishVerdict Verdict, IPublishTarget? Channel = null, HeldRecord? Message = null)
{
    /// <summary>The subject by which its stream has captured it, if the stream stores it under another; otherwise empty.</summary>
    public byte[] PublishedOn { get; init; } = [];

    /// <inheritdoc cref="PublishedMessage.IsAnonymous"/>
    public bool IsAnonymous { get; init; }

    /// <summary>The subject that it was published on. Only for one that has a <see cref="Message"/>.</summary>
    public ReadOnlySpan<byte> Subject => PublishedOn.Length > 0 ? PublishedOn : Message!.Message.Subject;

    /// <summary>Whether its stream is deleted by now, or has given up its subject.</summary>
    public bool HasLostItsStream => Channel?.Capture?.Captures(Subject) == false;

    /// <summary>Whether the channel's rules or a limit forbid this very message, so that no later try can succeed.</summary>
    public bool IsFinal { get; init; } = Verdict.NeverFits || Verdict.Reason is PublishRefusal.WrongLastSequence or PublishRefusal.WrongLastMessageId
        or PublishRefusal.RollupNotAllowed or PublishRefusal.Sealed or PublishRefusal.CounterBroken or PublishRefusal.NoSchedule
        or PublishRefusal.DuplicateInBatch or PublishRefusal.ExpectationInBatch or PublishRefusal.RollupInBatch;

    /// <summary>Whether the channel has stored a later message of the sender on the same subject, before this refusal was taken.</summary>
    public bool IsOvertaken { get; init; }

    /// <summary>Whether it is surely not stored, and can be sent again until the channel has room.</summary>
    public bool CanWait => Channel is not null && (Verdict.Reason == PublishRefusal.None || LacksRoom(Verdict));

    /// <summary>The verdict on a message that only waits for its turn. That is no refusal: it is not counted, and is sent again at once.</summary>
    public static PublishVerdict Unsent => new(Place: 0, PublishRefusal.None);

    /// <summary>Whether a server has sent a message back so that it overtakes no earlier one of its run. It then counts as <see cref="Unsent"/>.</summary>
    public static bool IsOutOfTurn(PublishVerdict verdict) => verdict is { Reason: PublishRefusal.Other, Detail: Refusals.OutOfTurn };

    /// <summary>Whether a limit of the channel, its account or its server has refused a message.</summary>
    public static bool LacksRoom(PublishVerdict verdict) => verdict is { Reason: PublishRefusal.Other, Detail: Refusals.ServerFull }
        || verdict.Reason is PublishRefusal.TooManyMessages or PublishRefusal.TooManyBytes or PublishRefusal.TooManyOfSubject or PublishRefusal.AccountFull
            or PublishRefusal.DiskNearlyFull;
}

/// <summary>Collects the refusals of a sender whose protocol has no inbox for each ack, so that each can be traced to its message.</summary>
public sealed class RefusalNotes
{
    /// <summary>The ticket of a message whose refusal is only counted.</summary>
    public const int NoTicket = -1;

    private readonly Lock _gate = new();

    /// <summary>The channels for which a message of this run was not sent, so that no later one may be.</summary>
    private readonly List<IPublishTarget> _stopped = [];

    /// <summary>The streams that have got a message of this run.</summary>
    private readonly List<object> _begun = [];

    /// <summary>Names the messages that the sender publishes before it next waits for their answers. Each further try is a new run.</summary>
    private long _run = Chance.Random.NextInt64() & ~RunMark.Continues;

    private List<RefusedPublish>? _refused;
    private List<RefusedPublish>? _unsent;
    private volatile Held? _held;
    private Held? _heldInRun;

    /// <summary>The number by which the sender knows the message that it is publishing. On the sender's read loop only.</summary>
    public int Ticket { get; set; } = NoTicket;

    /// <summary>The <see cref="PublishedMessage.IsAnonymous"/> with which a stream has just captured that message. A successor must learn no more.</summary>
    public bool IsAnonymous { get; set; }

    /// <summary>Whether the sender acknowledges that message. One that may wait without an acknowledgement has a negative ticket.</summary>
    public bool IsAcknowledged => Ticket >= 0;

    /// <summary>Whether the sender only repeats messages whose refusal has been announced.</summary>
    public bool IsRepeating { get; init; }

    public bool HasAny => Volatile.Read(ref _refused) is not null || Volatile.Read(ref _unsent) is not null;

    /// <summary>Names the messages that the sender holds back. Later runs for their channels are noted as refused, and not sent. Any thread.</summary>
    public void HoldBack(RefusedPublish[] waiting) =>
        _held = waiting is [] ? null : new Held(waiting, [.. waiting.Select(static one => one.Channel!).Distinct()]);

    /// <summary>The held channels stay the same for a whole run, or its last messages would overtake its first. On the sender's read loop only.</summary>
    public void BeginRun()
    {
        (_run, _heldInRun) = (_run + 2, _held);
        _begun.Clear();
        _stopped.Clear();
    }

    /// <summary>The <see cref="RunMark"/> for the next message to a stream. On the sender's read loop only.</summary>
    public long TakeMark(object stream)
    {
        if (_begun.Contains(stream))
        {
            return _run | RunMark.Continues;
        }

        _begun.Add(stream);
        return _run;
    }

    /// <summary>Lets no further message of this run go to a channel. On the sender's read loop only.</summary>
    public void Stop(IPublishTarget channel)
    {
        if (!_stopped.Contains(channel))
        {
            _stopped.Add(channel);
        }
    }

    /// <summary>
    /// Notes that the message which is being published waits behind those that were sent, whose refusals may be yet to come. On the sender's read loop only.
    /// </summary>
    public void AddUnsent(IPublishTarget channel, HeldRecord message, ReadOnlySpan<byte> publishedOn)
    {
        Stop(channel);
        lock (_gate)
        {
            (_unsent ??= []).Add(new(Ticket, RefusedPublish.Unsent, channel, message) { PublishedOn = publishedOn.ToArray(), IsAnonymous = IsAnonymous });
        }
    }

    /// <summary>Any thread.</summary>
    public void Add(RefusedPublish refused)
    {
        if (refused.Ticket != NoTicket)
        {
            lock (_gate)
            {
                (_refused ??= []).Add(refused);
            }
        }
    }

    /// <summary>Takes the refusals since the last call, those of each channel in their order; null for none. Any thread.</summary>
    public List<RefusedPublish>? TakeAll()
    {
        lock (_gate)
        {
            var all = _unsent is null ? _refused : [.. _refused ?? [], .. _unsent];
            (_refused, _unsent) = (null, null);
            return all;
        }
    }

    /// <summary>Marks the refusals that a stored message has overtaken. Any thread.</summary>
    public void NoteStored(IPublishTarget channel, ReadOnlySpan<byte> subject)
    {
        lock (_gate)
        {
            for (var i = 0; _refused is not null && i < _refused.Count; i++)
            {
                if (_refused[i] is { IsOvertaken: false, Message: { } held } one && one.Channel == channel && held.Message.Subject.SequenceEqual(subject))
                {
                    _refused[i] = one with { IsOvertaken = true };
                }
            }
        }
    }

    /// <summary>
    /// Whether the message that is being published must wait behind others for its channel, or behind some that have lost their stream and may be
    /// redirected there. On the sender's read loop only.
    /// </summary>
    public bool IsHeldBack(IPublishTarget channel) => Ticket != NoTicket && (_stopped.Contains(channel) || _heldInRun?.Blocks(channel) == true);

    private sealed record Held(RefusedPublish[] Messages, IPublishTarget[] Channels)
    {
        public bool Blocks(IPublishTarget channel) =>
            Channels.Contains(channel) || (channel.Capture is not null && Array.Exists(Messages, static one => one.HasLostItsStream));
    }
}

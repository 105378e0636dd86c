using System.Runtime.InteropServices;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;

namespace Bayou.Gateway.Channels;

/// <summary>
/// The publishes of senders with <see cref="RefusalNotes"/>, which get no ack. In place of an inbox each has its ticket, and behind that its
/// <see cref="RefusedPublish.PublishedOn"/>.
/// </summary>
public sealed partial class ChannelPublisher
{
    private const int MaxStackBytes = 256;

    /// <summary>A batch may grow to this size to keep a run together.</summary>
    private const int MaxRunBytes = 1 << 20;

    private volatile bool _hasLackedRoom;

    /// <inheritdoc/>
    public ISubjectCapture? Capture { get; set; }

    /// <summary>Whether the stream refuses new messages at a limit of its own. Null if the channel keeps the order of a run itself, or has no runs.</summary>
    public Func<bool>? HasLimit { get; set; }

    /// <summary>
    /// Whether the messages of a run that do not get into the batch of its first one are held back. Otherwise room that appears between two batches lets them
    /// overtake the earlier ones. It costs speed, so a stream that is never full does without.
    /// </summary>
    private bool KeepsRunsTogether => HasLimit is { } hasLimit && (_hasLackedRoom || hasLimit());

    private ulong OpenNumber => _nextNumber + (ulong)_closed.Count;

    /// <summary>As <see cref="TryAdd"/>, for a message that a stream has captured by the subject <paramref name="publishedOn"/>.</summary>
    public bool TryAddCaptured(StreamingConnection sender, in NewRecord message, ReadOnlySpan<byte> ackInbox, ReadOnlySpan<byte> publishedOn) =>
        sender.Refusals is { } notes ? TryAddWithTicket(sender, notes, message, publishedOn.SequenceEqual(message.Subject) ? [] : publishedOn)
        : TryAddToBatch(sender, message, ackInbox);

    /// <summary>A refused message as it was published, in plain text, but with the headers that its stream has added.</summary>
    /// <exception cref="InvalidDataException">The server no longer has the key with which it has encrypted the message.</exception>
    public PublishedMessage Open(RefusedPublish refused)
    {
        var message = refused.Message!.Message;
        return encryption.TryOpenPayload(message.Payload, message.IsEncrypted, out var payload)
            ? new PublishedMessage { Subject = refused.Subject, Headers = encryption.OpenHeaders(message.Headers), Payload = payload }
            : throw new InvalidDataException("A message that waits is encrypted with a key that this server lacks.");
    }

    async Task<bool> IPublishTarget.HasLeaderAsync()
    {
        if (Capture?.IsMoving == true)
        {
            return false;
        }

        try
        {
            await channels.ReadAsync(channel, new MessageQuery(Sequence: long.MaxValue));
            return true;
        }
        catch (Exception exception) when (exception.IsFailedCall())
        {
            return false;
        }
    }

    private bool TryAddWithTicket(StreamingConnection sender, RefusalNotes notes, in NewRecord message, ReadOnlySpan<byte> publishedOn)
    {
        // A message without an acknowledgement waits for no turn: later ones without a ticket would overtake it, and a flood would be dropped.
        var ticket = notes.Ticket;
        var waits = notes.IsAcknowledged ? notes.IsHeldBack(this) || Capture?.IsMoving == true
            : HasLimit is null ? notes.IsHeldBack(this)
            : notes.IsBehindRefused(this);
        if (!waits)
        {
            var length = sizeof(int) + publishedOn.Length;
            var inbox = length <= MaxStackBytes ? stackalloc byte[length] : new byte[length];
            MemoryMarshal.Write(inbox, ticket);
            publishedOn.CopyTo(inbox[sizeof(int)..]);
            if (!notes.IsAcknowledged || !KeepsRunsTogether)
            {
                return TryAddToBatch(sender, message, inbox);
            }

            if (TryAddToRun(sender, notes, message, inbox) is { } isTaken)
            {
                return isTaken;
            }
        }

        notes.AddUnsent(new(ticket, new PublishVerdict(Place: 0, PublishRefusal.None), this, message.Hold()) { PublishedOn = publishedOn.ToArray() });
        sender.OnPublishNotSent(message.Cost);
        return true;
    }

    /// <summary>As <see cref="TryAddToBatch"/>; null if the batch with the earlier messages of the run has left, or is too large.</summary>
    private bool? TryAddToRun(StreamingConnection sender, RefusalNotes notes, in NewRecord message, ReadOnlySpan<byte> inbox)
    {
        lock (_gate)
        {
            if (notes.FindBatch(this) is { } number)
            {
                return number == OpenNumber && Fits(message, MaxRunBytes) ? TryAddToBatch(sender, message, inbox, MaxRunBytes) : null;
            }

            var isTaken = TryAddToBatch(sender, message, inbox);
            notes.NoteBatch(this, OpenNumber);
            return isTaken;
        }
    }

    private void NoteRefusals(
        OpenBatch batch, StreamingConnection sender, RefusalNotes notes, ReadOnlySpan<byte> publishes, PublishVerdict? error, int place,
        ReadOnlySpan<PublishVerdict> verdicts)
    {
        if (error is null && verdicts.IsEmpty && !notes.HasAny)
        {
            return;
        }

        var (first, count) = (default(PublishVerdict), 0);
        for (var messages = batch.ReadSent(place); OpenBatch.TryTakeAck(ref publishes, out var inbox, out _) && messages.MoveNext(); place++)
        {
            PublishVerdict? own = verdicts is [var next, ..] && next.Place == place ? next : null;
            verdicts = own is null ? verdicts : verdicts[1..];
            if ((error ?? own) is not { IsStored: false, Reason: not PublishRefusal.Duplicate } verdict)
            {
                notes.NoteStored(this, messages.Current.Subject);
                continue;
            }

            first = count++ == 0 ? verdict : first;
            if (RefusedPublish.LacksRoom(verdict))
            {
                _hasLackedRoom = true;
            }

            if (error is null && (!notes.IsRepeating || verdict.NeverFits))
            {
                Count(verdict.Reason, isTold: false);
            }

            // A batch with a writer of its own is atomic, so its messages cannot be sent again one by one.
            if (MemoryMarshal.Read<int>(inbox) is not RefusalNotes.NoTicket and var ticket)
            {
                notes.Add(batch.Acks is not null ? new(ticket, verdict)
                    : new(ticket, verdict, this, NewRecord.Of(messages.Current).Hold()) { PublishedOn = inbox[sizeof(int)..].ToArray() });
            }
        }

        if (count > 0 && !notes.IsRepeating)
        {
            acks.OnUnheard(sender, first, count);
        }
    }
}

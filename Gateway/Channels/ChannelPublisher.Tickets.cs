using System.Runtime.InteropServices;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;

namespace Bayou.Gateway.Channels;

/// <summary>
/// The publishes of senders with <see cref="RefusalNotes"/>, which get no ack. In place of an inbox each has its ticket, a byte for
/// <see cref="RefusedPublish.IsAnonymous"/>, and its <see cref="RefusedPublish.PublishedOn"/>.
/// </summary>
public sealed partial class ChannelPublisher
{
    private const int MaxStackBytes = 256;
    private const int AnonymousOffset = sizeof(int);
    private const int SubjectOffset = AnonymousOffset + 1;

    /// <inheritdoc/>
    public ISubjectCapture? Capture { get; set; }

    /// <summary>Whether messages with a ticket get a <see cref="RunMark"/>; null for never.</summary>
    public Func<bool>? MarksRuns { get; set; }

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
        // A stream that moves has to come to rest. Messages without an acknowledgement wait for that with those of NATS clients.
        if (notes.IsHeldBack(this) || (notes.IsAcknowledged && Capture?.IsMoving == true))
        {
            notes.AddUnsent(this, message.Hold(), publishedOn);
            sender.OnPublishNotSent(message.Cost);
            return true;
        }

        var length = SubjectOffset + publishedOn.Length;
        var inbox = length <= MaxStackBytes ? stackalloc byte[length] : new byte[length];
        MemoryMarshal.Write(inbox, notes.Ticket);
        inbox[AnonymousOffset] = Convert.ToByte(notes.IsAnonymous);
        publishedOn.CopyTo(inbox[SubjectOffset..]);
        return notes.Ticket != RefusalNotes.NoTicket && MarksRuns?.Invoke() == true
            ? TryAddToBatch(sender, message.InRun(notes.TakeMark(this), stackalloc byte[RunMark.Bytes]), inbox)
            : TryAddToBatch(sender, message, inbox);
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
            if ((own ?? error) is not { IsStored: false, Reason: not PublishRefusal.Duplicate } verdict)
            {
                notes.NoteStored(this, messages.Current.Subject);
                continue;
            }

            if (RefusedPublish.IsOutOfTurn(verdict))
            {
                verdict = RefusedPublish.Unsent;
            }
            else
            {
                first = count++ == 0 ? verdict : first;
                if (error is null && (!notes.IsRepeating || verdict.NeverFits))
                {
                    Count(verdict, isTold: false);
                }
            }

            // A batch with a writer of its own is atomic, so its messages cannot be sent again one by one.
            if (MemoryMarshal.Read<int>(inbox) is not RefusalNotes.NoTicket and var ticket)
            {
                notes.Add(batch.Acks is not null ? new(ticket, verdict) : new(ticket, verdict, this, NewRecord.Of(messages.Current).Hold())
                {
                    PublishedOn = inbox[SubjectOffset..].ToArray(),
                    IsAnonymous = inbox[AnonymousOffset] != 0,
                });
            }
        }

        if (count > 0 && !notes.IsRepeating)
        {
            acks.OnUnheard(sender, first, count);
        }
    }
}

using System.Runtime.InteropServices;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;

namespace Bayou.Gateway.Channels;

/// <summary>The publishes of senders with <see cref="RefusalNotes"/>. Each has its ticket in place of an inbox, and gets no ack.</summary>
public sealed partial class ChannelPublisher
{
    private volatile int _subjectLosses;

    int IPublishTarget.SubjectLosses => _subjectLosses;

    /// <summary>Counts a loss of subjects once the publishes under way are answered, so that their refusals are from before it too.</summary>
    public async Task LoseSubjectsAsync()
    {
        await WhenClusterMayGoOnAsync();
        lock (_answering)
        {
            _subjectLosses++;
        }
    }

    async Task<bool> IPublishTarget.HasLeaderAsync()
    {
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

    private bool TryAddWithTicket(StreamingConnection sender, RefusalNotes notes, in NewRecord message)
    {
        var ticket = notes.Ticket;
        if (!notes.IsHeldBack(this))
        {
            return TryAddToBatch(sender, message, MemoryMarshal.AsBytes(new ReadOnlySpan<int>(in ticket)));
        }

        notes.Add(new RefusedPublish(ticket, new PublishVerdict(Place: 0, PublishRefusal.None), this, message.Hold()));
        sender.OnPublishNotSent(message.Cost);
        return true;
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
            if (error is null && (!notes.IsRepeating || verdict.NeverFits))
            {
                Count(verdict.Reason, isTold: false);
            }

            // A batch with a writer of its own is atomic, so its messages cannot be sent again one by one.
            if (MemoryMarshal.Read<int>(inbox) is not RefusalNotes.NoTicket and var ticket)
            {
                notes.Add(batch.Acks is null ? new(ticket, verdict, this, NewRecord.Of(messages.Current).Hold()) : new(ticket, verdict));
            }
        }

        if (count > 0 && !notes.IsRepeating)
        {
            acks.OnUnheard(sender, first, count);
        }
    }
}

using System.Runtime.CompilerServices;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;

namespace Bayou.Gateway.Channels;

/// <summary>A stream outside this cluster, which answers each message by itself.</summary>
public interface IRemoteStream : IPublishTarget
{
    /// <summary>Sends a message before it returns. The result is null if it is stored.</summary>
    Task<PublishVerdict?> AskAsync(StreamingConnection sender, HeldRecord message);

    void CountRefused(PublishVerdict verdict);
}

/// <summary>Waits for the answers of an <see cref="IRemoteStream"/> in the place of senders that have no inbox. Any thread.</summary>
public sealed class RemotePublishes
{
    /// <summary>Completes when a sender has been told of its last message. Its refusals must be noted in the order of its messages.</summary>
    private readonly ConditionalWeakTable<RefusalNotes, Task> _answered = [];

    /// <summary>Sends a publish that the sender has counted as issued. On the sender's read loop only.</summary>
    public void Add(IRemoteStream stream, StreamingConnection sender, HeldRecord message)
    {
        if (sender.Refusals is not { } notes)
        {
            _ = AnswerAsync(stream, sender, stream.AskAsync(sender, message), RefusalNotes.NoTicket, message, Task.CompletedTask);
            return;
        }

        if (notes.IsHeldBack(stream))
        {
            notes.AddUnsent(stream, message, publishedOn: []);
            sender.OnPublishesCompleted(1);
            return;
        }

        var storing = stream.AskAsync(sender, message);
        if (notes.Ticket != RefusalNotes.NoTicket && storing is { IsCompletedSuccessfully: true, Result.Reason: PublishRefusal.LeadershipLost })
        {
            // The stream has not seen this message, so it would take the next one if the way opened now.
            notes.Stop(stream);
        }

        var former = _answered.TryGetValue(notes, out var last) ? last : Task.CompletedTask;
        _answered.AddOrUpdate(notes, AnswerAsync(stream, sender, storing, notes.Ticket, message, former));
    }

    private static async Task AnswerAsync(
        IRemoteStream stream, StreamingConnection sender, Task<PublishVerdict?> storing, int ticket, HeldRecord message, Task former)
    {
        // Read before any wait, while it is still that of this message.
        var isAnonymous = sender.Refusals is { IsAnonymous: true };
        await former;
        if (await storing is { } verdict)
        {
            if (RefusedPublish.IsOutOfTurn(verdict))
            {
                verdict = RefusedPublish.Unsent;
            }
            else if (sender.Refusals is not { IsRepeating: true } || verdict.NeverFits)
            {
                stream.CountRefused(verdict);
            }

            sender.Refusals?.Add(new(ticket, verdict, stream, message) { IsAnonymous = isAnonymous });
        }
        else
        {
            sender.Refusals?.NoteStored(stream, message.Message.Subject);
        }

        sender.OnPublishesCompleted(1);
    }
}

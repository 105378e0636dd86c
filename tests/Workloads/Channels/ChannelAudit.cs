using Bayou.Workloads.Clients.Stan;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Channels;

/// <summary>Reads the channels of a site, or of a restored copy, with subscribers that acknowledge everything at once.</summary>
internal sealed class ChannelAudit(Workload workload, Site site, Account account)
{
    private World World => workload.World;

    /// <summary>Subscribes, again in each new session, until a task ends.</summary>
    public async Task FollowAsync(StanSubscription wish, Action<StanMessage> received, Task end, string? clientId = null)
    {
        var application = new Application(workload, site, site, account, clientId ?? workload.NewClientName("auditor"));
        for (var failingSince = World.Now; !end.IsCompleted;)
        {
            var session = await application.OpenAsync();
            var answer = await session.SubscribeAsync(wish, static () => { }, delivery =>
            {
                received(delivery);
                delivery.Acknowledge();
            });
            if (answer.IsSuccess)
            {
                await Task.WhenAny(session.Ended, end);
                failingSince = World.Now;
            }
            else if (World.IsOverdue(failingSince))
            {
                throw new StuckException($"streaming subscription: is never made, {answer}", $"{application.Id} at {site} asks for {wish}");
            }
            else
            {
                await application.EndAsync(isCrash: false);
                await World.WaitAsync(1);
            }
        }

        await application.EndAsync(isCrash: false);
    }

    /// <summary>Reads a channel until it has all that a destination is owed, judges that in the order of the sequences, and returns those.</summary>
    public async Task<List<long>> ReadIntoAsync(Channel channel, Destination stored)
    {
        var (deliveries, found) = (new SortedDictionary<long, StanMessage>(), new HashSet<Message?>());
        var reading = World.EventuallyAsync(() => Task.FromResult(stored.Missing.All(found.Contains)));
        await FollowAsync(new StanSubscription(channel.Name), Take, reading);
        foreach (var delivery in deliveries.Values)
        {
            stored.Receive(channel.Unwrap(delivery.Payload), $"stored at sequence {delivery.Sequence}");
        }

        stored.Close();
        return [.. deliveries.Keys];

        void Take(StanMessage delivery)
        {
            deliveries[delivery.Sequence] = delivery;
            found.Add(channel.See(delivery));
        }
    }

    /// <summary>Resumes a durable in a restored backup. It asks for new messages only, so a durable that is gone gets nothing.</summary>
    public async Task ResumeAsync(RestoredBackup backup, Reader reader, string clientId)
    {
        var (twin, channel) = (reader.InBackup(backup), reader.Channels[0]);

        // A durable that is owed nothing must still have the time to send what it should not.
        var draining = Task.WhenAll(twin.DrainAsync(), World.WaitAsync(2));
        await Task.WhenAll(
            FollowAsync(reader.Wish with { Start = StartPosition.NewOnly }, Take, draining, clientId),
            channel.Rules.MaxDeliveries > 0
                ? FollowAsync(new StanSubscription(channel.Letters), letter => reader.TakeLetter(letter, twin), draining)
                : Task.CompletedTask);

        void Take(StanMessage delivery) => twin.Receive(channel.Unwrap(delivery.Payload), $"{delivery}");
    }
}

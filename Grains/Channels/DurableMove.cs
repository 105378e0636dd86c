using Bayou.Grains.Channels.Log;

namespace Bayou.Grains.Channels;

/// <summary>Plans the log entries that move a durable to another message. Pure.</summary>
internal static class DurableMove
{
    /// <summary>The durable's record after the move: all messages before <c>next</c> are acknowledged, and no later one was sent.</summary>
    public static SubscriptionRecord Of(SubscriptionState durable, ulong next)
    {
        var moved = durable.ToRecord();
        moved.Pending.Clear();
        moved.Failed.Clear();
        moved.LastSent = moved.ReservedTo = next - 1;
        return moved;
    }

    /// <summary>The log entries of the move, in order. After each entry the durable still has at least one record.</summary>
    /// <param name="moved">The durable's record after the move.</param>
    /// <param name="numbers">The numbers of the durable's existing records, its own first.</param>
    /// <param name="spare">An unused number, for the temporary record.</param>
    public static IEnumerable<ChannelCommand> Plan(SubscriptionRecord moved, IReadOnlyList<ulong> numbers, ulong spare)
    {
        var stopgap = new SubscriptionRecord(moved) { Number = spare };
        stopgap.Members.Clear();
        return
        [
            new ChannelCommand { CreateSubscription = stopgap },
            .. numbers.Select(Remove),
            new ChannelCommand { CreateSubscription = moved },
            Remove(spare),
        ];
    }

    /// <summary>Counts the messages that a move delivers again, and the unacknowledged ones that it skips.</summary>
    public static (ulong Again, ulong Skipped) Count(ChannelStateMachine channel, SubscriptionState durable, ulong next)
    {
        var skipped = next > durable.LastSent + 1 ? channel.CountMessages(durable.LastSent + 1, next - 1) : 0;
        foreach (var range in durable.Pending.Ranges.Where(range => range.First < next))
        {
            skipped += channel.CountMessages(range.First, Math.Min(range.Last, next - 1));
        }

        return (channel.CountMessages(next, durable.LastSent), skipped);
    }

    private static ChannelCommand Remove(ulong number) => new() { RemoveSubscription = new RemoveSubscription { Subscription = number } };
}

using Bayou.Gateway.JetStream.ExternalOrigins;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.OtherServers;

/// <summary>
/// Compares a stream with its restored copy on another server, by what clients can read and are still owed. A restore can succeed and count all messages,
/// and yet drop or hide some, or start a consumer behind them. Which ones depends on the version of the server, so nothing is predicted here.
/// </summary>
/// <param name="original">Leads to the server with the stream.</param>
/// <param name="copy">Leads to the server with the copy.</param>
/// <param name="inboxes">The prefix of the subjects for answers.</param>
/// <param name="time">The clock for timeouts.</param>
public sealed class CopyComparison(IRemoteConnection original, IRemoteConnection copy, string inboxes, TimeProvider time) : IAsyncDisposable
{
    /// <summary>nats-server tries again after a growing pause if it does not find an origin.</summary>
    private static readonly TimeSpan MaxAttachTime = TimeSpan.FromMinutes(1);

    private readonly RemoteApi _original = new(original, "$JS.API", inboxes, time);
    private readonly RemoteApi _copy = new(copy, "$JS.API", inboxes, time);

    /// <summary>
    /// Waits until the mirrors and sources on a nats-server have made their consumers. Until then a stream of interest drops what is published for them, and
    /// the first consumer makes it drop what that one does not want. Returns those that concern one of the streams, and are still without.
    /// </summary>
    /// <exception cref="IOException">The streams cannot be listed.</exception>
    public async Task<List<(string Copy, string Origin)>> WaitForOriginsAsync(Func<string, bool> isMeant, CancellationToken end)
    {
        for (var begun = time.GetTimestamp(); ;)
        {
            var unheard = (await new RemoteLists(_copy).ListUnheardAsync(end)).FindAll(pair => isMeant(pair.Copy) || isMeant(pair.Origin));
            if (unheard is [] || time.GetElapsedTime(begun) > MaxAttachTime)
            {
                return unheard;
            }

            await Task.Delay(MessageComparison.Pause, time, end);
        }
    }

    /// <summary>Describes a difference; null if there is none.</summary>
    /// <param name="name">The stream.</param>
    /// <param name="last">Its last sequence when it was copied.</param>
    /// <param name="end">Ends the comparison.</param>
    /// <exception cref="IOException">One of the two cannot be read.</exception>
    public async Task<string?> FindDifferenceAsync(string name, ulong last, CancellationToken end)
    {
        var (stream, copied) = (await FindAsync(_original), await FindAsync(_copy));
        var messages = new MessageComparison(MessageComparison.ReaderOf(_original, stream, end), MessageComparison.ReaderOf(_copy, copied, end), time);
        var difference = copied.State.Last < last ? $"the copy ends at sequence {copied.State.Last}, and not at {last}"
            : await messages.FindDifferenceAsync(after: 0, last, end) ?? await CompareConsumersAsync(stream, copied, end);
        return (await FindAsync(_original)).State.Last != last ? "it got more messages while it was copied" : difference;

        async Task<OldStream> FindAsync(RemoteApi api) => await new RemoteLists(api).FindAsync(name, end) ?? throw new IOException("it was deleted meanwhile");
    }

    public async ValueTask DisposeAsync()
    {
        await _original.DisposeAsync();
        await _copy.DisposeAsync();
    }

    /// <summary>Clients create their ordered consumers and watchers again, and so does a server those of its mirrors and sources.</summary>
    private static bool Lasts(RemoteConsumer consumer) =>
        RemoteApi.Read<ConsumerConfig>(consumer.Config) is { Sourcing: false } and ({ DurableName: not null } or { AckPolicy: not AckPolicy.None });

    private async Task<string?> CompareConsumersAsync(OldStream stream, OldStream copied, CancellationToken end)
    {
        var difference = await FindAsync();
        for (var pauses = 0; difference is not null && pauses < MessageComparison.MaxPauses; pauses++)
        {
            await Task.Delay(MessageComparison.Pause, time, end);
            difference = await FindAsync();
        }

        return difference;

        async Task<string?> FindAsync()
        {
            // The copy first, so that a message which expires in between is owed there and not here.
            var copies = (await new RemoteLists(_copy).ListConsumersAsync(copied, end)).ToLookup(static consumer => consumer.Name, StringComparer.Ordinal);
            foreach (var consumer in (await new RemoteLists(_original).ListConsumersAsync(stream, end)).Where(Lasts))
            {
                if (copies[consumer.Name].FirstOrDefault() is not { } other)
                {
                    return $"the copy lacks consumer {consumer.Name}";
                }

                if (!await IsOwedAllAsync(consumer, other, copied, end))
                {
                    var owed = consumer.PendingCount + consumer.AckPendingCount;
                    return $"consumer {consumer.Name} would pass over messages there: let it finish its {owed} first, or delete it";
                }
            }

            return null;
        }
    }

    /// <summary>
    /// Both select from the same messages, so the one that is owed fewer has passed over some. But nats-server may count messages that are deleted, so the
    /// figures do not matter for two that have made the same deliveries.
    /// </summary>
    private async Task<bool> IsOwedAllAsync(RemoteConsumer consumer, RemoteConsumer other, OldStream copied, CancellationToken end)
    {
        var (owed, delivered) = (consumer.PendingCount + consumer.AckPendingCount, consumer.Delivered);
        if (other.PendingCount + other.AckPendingCount >= owed
            || (delivered.Stream > 0 && (other.Delivered.Stream, other.Delivered.Consumer) == (delivered.Stream, delivered.Consumer)))
        {
            return true;
        }

        // nats-server counts one message of each subject for such a consumer, and delivers all behind a restored position.
        var missing = int.CreateSaturating(owed - other.AckPendingCount);
        return RemoteApi.Read<ConsumerConfig>(other.Config) is { DeliverPolicy: DeliverPolicy.LastPerSubject, MemoryStorage: false, Filters: var filters }
            && await MessageComparison.ReaderOf(_copy, copied, end)(other.Delivered.Stream, copied.State.Last)
                .Where(message => filters is [] || filters.Any(filter => Wildcards.Covers(filter, message.Subject))).Take(missing).CountAsync(end) == missing;
    }
}

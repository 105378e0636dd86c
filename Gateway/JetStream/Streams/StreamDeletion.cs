using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Records.Retries;

namespace Bayou.Gateway.JetStream.Streams;

/// <summary>
/// Deletes the stream that has a name now. A deletion whose answer is lost is repeated, and a client may have created another stream of that name by then, so
/// the deletion names the stream's group.
/// </summary>
internal static class StreamDeletion
{
    public static async Task<StreamChange> DeleteAsync(Func<IStreamsGrain> streams, string name, TimeProvider time)
    {
        if (await LeaderCalls.RetryAsync(time, () => streams().FindAsync(name, withGroup: true)) is not { } stream)
        {
            return new StreamChange(StreamOutcome.NotFound);
        }

        // An older server does not report the group, and deletes by name.
        return stream.Group == 0
            ? await LeaderCalls.AtMostOnceAsync(time, () => streams().DeleteAsync(name, timeLeft: RequestDeadline.Left))
            : await LeaderCalls.RetryAsync(time, () => streams().DeleteAsync(name, stream.Group, RequestDeadline.Left));
    }
}

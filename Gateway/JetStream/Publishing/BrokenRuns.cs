using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.Publishing;

/// <summary>
/// The <see cref="RunMark">runs</see> from other clusters of which this server has sent a message back for another try. No leader has seen that message, so
/// this server has to send back the rest too. A run is named by the <see cref="FarInbox"/> of its messages. Any thread.
/// </summary>
internal sealed class BrokenRuns(TimeProvider time)
{
    private readonly RecentlyUsed<long, bool> _runs = new(time) { Limit = 16_384 };

    /// <summary>The answer to the rest of a run.</summary>
    public static ApiError OutOfTurn { get; } = PubAck.ErrorOf(Refusals.Read(Refusals.OutOfTurn));

    public void Add(ReadOnlySpan<byte> replyTo)
    {
        if (FarInbox.RunOf(replyTo) is { } run)
        {
            _runs.GetOrAdd(run & ~RunMark.Continues, static (_, isBroken) => isBroken, argument: true);
        }
    }

    public bool Contains(ReadOnlySpan<byte> replyTo) => FarInbox.RunOf(replyTo) is { } run && _runs.TryGetValue(run & ~RunMark.Continues, out _);
}

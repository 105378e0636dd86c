using Bayou.Gateway.JetStream.ExternalOrigins;
using Bayou.Gateway.Peers.Leaves;

namespace Bayou.Gateway.JetStream.LeafOutboxes;

/// <summary>
/// Tells a hub whose JetStream is away for now from one that cannot be asked. Both are silent or have no responder, but the first has answered before. It may
/// lack its quorum or its own hub, while its stream stores messages, or does so a moment later. One caller at a time, except for <see cref="IsAway"/>.
/// </summary>
/// <param name="queue">Remembers through restarts whether the hub answers.</param>
/// <param name="subjects">The forwarded subjects.</param>
/// <param name="time">The clock for the absence.</param>
internal sealed class HubAbsence(OutboxQueue queue, IReadOnlyList<string> subjects, TimeProvider time)
{
    /// <summary>A hub that wants the messages and answers no search for this long counts as one that cannot be asked.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(10);

    /// <summary>No more than this is counted from one search to the next, since the leaf may have had no connection.</summary>
    private static readonly TimeSpan LongestStep = TimeSpan.FromSeconds(10);

    private TimeSpan _length;
    private long _lastSearch;

    public bool IsAway(HubConnection hub, HubReceiver receiver) => queue.IsAnswered && hub.LacksResponder($"{receiver.Api}.STREAM.NAMES");

    /// <summary>Finds out whether a hub that is not known to answer has begun to.</summary>
    /// <exception cref="IOException">That cannot be told now.</exception>
    public async Task AskAsync(RemoteApi api, string subject, CancellationToken end)
    {
        bool isAnswered;
        try
        {
            isAnswered = queue.IsAnswered || await new HubMessages(api).ListStreamsAsync(subject, end) is not null;
        }
        catch (UnansweredException)
        {
            // A nats-server is silent if the account has no JetStream, and so is a server that may not pass the request on.
            isAnswered = false;
        }

        await queue.NoteAnsweredAsync(isAnswered, end);
    }

    /// <summary>Counts the time for which searches get no answer; true if they are given up now. Call it after each.</summary>
    public async Task<bool> GivesUpAsync(HubConnection hub, bool isUnanswered, CancellationToken end)
    {
        var step = TimeSpan.FromTicks(Math.Min(time.GetElapsedTime(_lastSearch).Ticks, LongestStep.Ticks));
        _length = !isUnanswered ? TimeSpan.Zero : hub.WantsAny(subjects) ? _length + step : _length;
        _lastSearch = time.GetTimestamp();
        if (_length < Limit)
        {
            return false;
        }

        _length = TimeSpan.Zero;
        await queue.NoteAnsweredAsync(isAnswered: false, end);
        return true;
    }
}

using Bayou.Gateway.Peers.Leaves;

namespace Bayou.Gateway.JetStream.LeafOutboxes;

/// <summary>
/// Tells a hub whose JetStream is away for now from one that cannot be asked. Neither has a responder, but the first has answered before. It may lack its
/// quorum or its own hub, while its stream stores messages, or does so a moment later. One caller at a time, except for <see cref="IsAway"/>.
/// </summary>
/// <param name="queue">Remembers through restarts whether the hub answers.</param>
/// <param name="subjects">The forwarded subjects.</param>
internal sealed class HubAbsence(OutboxQueue queue, IReadOnlyList<string> subjects)
{
    /// <summary>A hub that wants the messages counts as one that cannot be asked after so many tries, which take ten minutes.</summary>
    private const int MaxTries = 2400;

    private int _tryCount;

    public bool IsAway(HubConnection hub, HubReceiver receiver) => queue.IsAnswered && hub.LacksResponder($"{receiver.Api}.STREAM.NAMES");

    /// <summary>Finds out whether the hub has begun or ceased to answer; true if it has begun. Call it before each try while a message is in doubt.</summary>
    public async Task<bool> FollowAsync(HubConnection hub, HubReceiver receiver, HubStreams streams, string subject, CancellationToken end)
    {
        if (!queue.IsAnswered)
        {
            _tryCount = 0;
            await queue.NoteAnsweredAsync(await streams.TakeAnyAsync([subject], end) is not null, end);
            return queue.IsAnswered;
        }

        _tryCount = !IsAway(hub, receiver) ? 0 : _tryCount + (hub.WantsAny(subjects) ? 1 : 0);
        await queue.NoteAnsweredAsync(_tryCount < MaxTries, end);
        return false;
    }
}

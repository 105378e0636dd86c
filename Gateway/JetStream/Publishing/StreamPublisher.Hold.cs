using Bayou.Gateway.Channels;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.Publishing;

/// <summary>Sends a publish to a stream in another cluster; false if that is out of reach.</summary>
internal delegate bool PublishSender(string cluster, in PublishedMessage message);

/// <summary>The publishes of a stream that is handed over to another cluster.</summary>
internal sealed partial class StreamPublisher : IHeldReceiver
{
    private volatile HandoverQueue? _held;

    /// <summary>The move that <see cref="Held"/> belongs to.</summary>
    private string? _moveId;

    /// <summary>The room for held messages, and the way to other clusters; null outside a super-cluster.</summary>
    public (HoldQuota Quota, PublishSender Send)? Handover { get; init; }

    /// <summary>Not null from the beginning of a handover on, unless the stream stays.</summary>
    public HandoverQueue? Held => _held;

    /// <summary>Begins or ends a hold as the stream's settings say; null for a stream that is gone. On the catalog's loop.</summary>
    public void FollowMove(StreamSettings? settings)
    {
        if (_held is { } held && (settings is not { Phase: StreamPhase.Held } || settings.Move!.Id != _moveId))
        {
            // If the stream has vanished during a handover, assume that it has moved: the new home answers either way.
            var (hasLeft, refusals) = (settings?.Allows(StreamUse.Find) != true, _server.RefusalCount);
            var waiting = held.End(hasLeft);
            _ = CompleteAsync(waiting, hasLeft ? Task.CompletedTask : _server.WhenPublishesCompletedAsync(), refusals);
            _held = hasLeft ? held : null;
        }

        if (settings is { Phase: StreamPhase.Held } && _held is null && Handover is var (quota, _))
        {
            (_held, _moveId) = (new HandoverQueue(settings.Move!.Cluster, quota), settings.Move.Id);
        }
    }

    void IHeldReceiver.TakeHere(in PublishedMessage message) => Take(message);

    bool IHeldReceiver.TryPassOn(string cluster, in PublishedMessage message) => TryRefuseOutOfTurn(message) || Handover!.Value.Send(cluster, message);

    void IHeldReceiver.GiveUp(string cluster, in PublishedMessage message)
    {
        BrokenRuns?.Add(message.ReplyTo);
        Refuse(message, ApiErrors.StreamHeld(cluster), isFinal: false);
    }

    /// <summary>Protocols without an inbox for each ack wait for their connections' counts, and must not confirm a message before it is stored.</summary>
    private async Task CompleteAsync(List<StreamingConnection> waiting, Task stored, long refusalsBefore)
    {
        await stored;
        var isRefused = _server.RefusalCount != refusalsBefore;
        foreach (var sender in waiting)
        {
            if (isRefused)
            {
                sender.NoteRefusal();
            }

            sender.OnPublishesCompleted(1);
        }
    }
}

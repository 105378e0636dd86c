using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using Bayou.Grains.Channels.Wire;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Streams;
using Bayou.Links;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Replication.Peers;
using Google.Protobuf;

namespace Bayou.Grains.Channels;

/// <summary>
/// Brings batches of this silo's gateway to the silos that lead their channels, over the links between the replicas. A replica knows
/// first who leads, and a leader that is lost is noticed here at once, so that the batch can go to the next one.
/// </summary>
internal sealed class PublishForwarder(TimeProvider time, PeerDirectory peers)
{
    /// <summary>How long an answer is waited for: a leader whose disk is slow is asked again, and knows the batch.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    private readonly OpenRequests<PublishResult> _underWay = new(time, Patience, peers.Current.FirstRequest, PublishResult.Lost);

    /// <summary>Sends a batch to the channel's leader; false if this silo leads, or no leader is known, or the leader is not alive. Any thread.</summary>
    public bool TryForward(ChannelReplica channel, BatchBytes batch, [NotNullWhen(true)] out Task<PublishResult>? answer)
    {
        answer = null;
        var leader = channel.RemoteLeader;
        if (leader == SiloNumber.None)
        {
            return false;
        }

        (var request, answer) = _underWay.Add(() => channel.RemoteLeader != leader);
        channel.Replica.Post(Sending(channel.Group, leader, request, batch));
        return true;
    }

    /// <summary>Offers a batch to one silo after the other, where this silo has no replica that knows the leader; null if none leads. Any thread.</summary>
    public async Task<PublishResult?> TryForwardAsync(ChannelRegistry channels, GroupId group, ReplicaWorker worker, BatchBytes batch)
    {
        foreach (var silo in channels.RemoteCandidates(group))
        {
            var (request, answer) = _underWay.Add(() => !channels.RemoteCandidates(group).Contains(silo));
            worker.Post(Sending(group, silo, request, batch));
            if (await answer is { Retry: not PublishRetry.Elsewhere } result)
            {
                return result;
            }
        }

        return null;
    }

    /// <summary>Handles the result of a batch. Any thread.</summary>
    public void OnResult(PublishAnswer answer) => _underWay.Answer(answer.Request, Decode(answer));

    /// <summary>Gives up batches whose silo is lost, or does not lead any more, or says nothing: they have to be sent again.</summary>
    public void Tick() => _underWay.Tick();

    /// <summary>Another silo has sent a batch for a channel that it believes to be led here. Any thread.</summary>
    public static void OnPublish(ChannelReplica channel, SiloNumber from, Publish publish) =>
        channel.Replica.Post(new WorkerAction(worker => _ = AnswerAsync(channel, from, publish)));

    /// <summary>The answer to a request, as it is sent.</summary>
    public static PublishAnswer Encode(ulong request, in PublishResult result) => new()
    {
        Request = request,
        FirstSequence = result.FirstSequence,
        Error = result.Error ?? string.Empty,
        Retry = (uint)result.Retry,
        Verdicts = result.Verdicts is { } verdicts ? UnsafeByteOperations.UnsafeWrap(VerdictCodec.Encode(verdicts)) : ByteString.Empty,
    };

    /// <summary>Result of a batch, out of an answer.</summary>
    public static PublishResult Decode(PublishAnswer answer) =>
        new(answer.FirstSequence, answer.Error.Length > 0 ? answer.Error : null, (PublishRetry)answer.Retry)
        {
            Verdicts = VerdictCodec.Decode(answer.Verdicts.Span),
        };

    private static WorkerAction Sending(GroupId group, SiloNumber target, ulong request, BatchBytes batch)
    {
        // A copy: the gateway uses its buffer again when time was up, and the worker may come to it later.
        var content = new Publish { Group = group.Value, Request = request, Batch = ByteString.CopyFrom(batch.Bytes.Span) };
        return new WorkerAction(worker => worker.Outbox.Add(target, PeerLane.Append, ChannelWord.Publish, content));
    }

    private static async Task AnswerAsync(ChannelReplica channel, SiloNumber from, Publish publish)
    {
        var result = PublishResult.Lost;
        if (channel.IsLeading)
        {
            try
            {
                result = await channel.Enqueue(new BatchBytes(MemoryMarshal.AsMemory(publish.Batch.Memory)));
            }
            catch (InvalidDataException)
            {
                // The sender is of another version: its client is told so much that the message is not stored.
                result = PublishResult.Lost with { Retry = PublishRetry.No };
            }
        }

        var answer = Encode(publish.Request, result);
        channel.Replica.Post(new WorkerAction(worker => worker.Outbox.Add(from, PeerLane.Append, ChannelWord.PublishAnswer, answer)));
    }
}

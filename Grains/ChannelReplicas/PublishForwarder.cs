using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Wire;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Streams;
using Bayou.Links;
using Bayou.Records;
using Bayou.Replication;
using Bayou.Replication.Peers;
using Google.Protobuf;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>
/// Forwards the batches of this silo's gateway to the channels' leaders, over the replica links. A replica is the first to learn of a new or lost leader, so a
/// batch can go to the next leader at once.
/// </summary>
internal sealed class PublishForwarder(TimeProvider time, PeerDirectory peers)
{
    /// <summary>How long to wait for an answer. After that the batch is sent again, and a leader with a slow disk recognises the repetition.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private readonly OpenRequests<PublishResult> _underWay = new(time, Timeout, peers.Current.FirstRequest, PublishResult.Lost);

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

    /// <summary>Offers a batch to one silo after the other, where this silo has no replica that knows the leader; null if none is alive. Any thread.</summary>
    public async Task<PublishResult?> TryForwardAsync(ChannelRegistry channels, GroupId group, ReplicaWorker worker, BatchBytes batch)
    {
        PublishResult? result = null;
        foreach (var silo in channels.RemoteCandidates(group))
        {
            var (request, answer) = _underWay.Add(() => !channels.RemoteCandidates(group).Contains(silo));
            worker.Post(Sending(group, silo, request, batch));
            result = (await answer).After(result ?? PublishResult.NotHere);
            if (result is { Retry: not PublishRetry.Elsewhere })
            {
                break;
            }
        }

        return result;
    }

    /// <summary>Handles the result of a batch. Any thread.</summary>
    public void OnResult(PublishAnswer answer) => _underWay.Answer(answer.Request, Decode(answer));

    /// <summary>Fails batches whose target silo is lost, no longer leads or does not answer, so that they are sent again.</summary>
    public void Tick() => _underWay.Tick();

    /// <summary>Appends a batch that another silo forwarded to this one as the presumed leader, and answers it. Any thread.</summary>
    public static void OnPublish(ChannelReplica channel, SiloNumber from, Publish publish) =>
        channel.Replica.Post(new WorkerAction(worker => _ = AnswerAsync(channel, from, publish)));

    /// <summary>Encodes the result of a batch for the wire.</summary>
    public static PublishAnswer Encode(ulong request, in PublishResult result) => new()
    {
        Request = request,
        FirstSequence = result.FirstSequence,
        Error = result.Error ?? string.Empty,
        Retry = (uint)result.Retry,
        IsUntaken = result.IsUntaken,
        Verdicts = result.Verdicts is { } verdicts ? UnsafeByteOperations.UnsafeWrap(VerdictCodec.Encode(verdicts)) : ByteString.Empty,
    };

    /// <summary>Decodes the result of a batch from an answer.</summary>
    public static PublishResult Decode(PublishAnswer answer) =>
        new(answer.FirstSequence, answer.Error.Length > 0 ? answer.Error : null, (PublishRetry)answer.Retry)
        {
            Verdicts = VerdictCodec.Decode(answer.Verdicts.Span),
            IsUntaken = answer.IsUntaken,
        };

    private static WorkerAction Sending(GroupId group, SiloNumber target, ulong request, BatchBytes batch)
    {
        // Copy the batch: the gateway reuses its buffer after a timeout, and the worker may run later than that.
        var content = new Publish { Group = group.Value, Request = request, Batch = ByteString.CopyFrom(batch.Bytes.Span) };
        return new WorkerAction(worker => worker.Outbox.Add(target, PeerLane.Append, ChannelFrames.Publish, content));
    }

    private static async Task AnswerAsync(ChannelReplica channel, SiloNumber from, Publish publish)
    {
        var result = PublishResult.NotHere;
        if (channel.IsLeading)
        {
            try
            {
                result = await channel.Enqueue(new BatchBytes(MemoryMarshal.AsMemory(publish.Batch.Memory)));
            }
            catch (InvalidDataException)
            {
                // The sender runs another version. Its client is only told that the message is not stored.
                result = PublishResult.NotHere with { Retry = PublishRetry.No };
            }
        }

        var answer = Encode(publish.Request, result);
        channel.Replica.Post(new WorkerAction(worker => worker.Outbox.Add(from, PeerLane.Append, ChannelFrames.PublishAnswer, answer)));
    }
}

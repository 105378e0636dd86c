using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Wire;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Streams;
using Bayou.Links;
using Bayou.Records;
using Bayou.Records.Retries;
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
    private readonly OpenRequests<PublishResult> _underWay =
        new(time, CallTimes.Of(time).LinkTimeout, peers.Current.FirstRequest, PublishResult.Lost, isFollowedAtOnce: true);

    /// <summary>
    /// Sends a batch to the channel's leader; false if this silo leads, or no leader is known, or the leader is not alive. The caller gives the bytes away. Any
    /// thread.
    /// </summary>
    public bool TryForward(ChannelReplica channel, BatchBytes batch, [NotNullWhen(true)] out Task<PublishResult>? answer)
    {
        var leader = channel.RemoteLeader;
        answer = leader == SiloNumber.None ? null : ForwardAsync(channel, leader, batch);
        return answer is not null;
    }

    /// <summary>Offers a batch to one silo after the other, where this silo has no replica that knows the leader; null if none is alive. Any thread.</summary>
    public async Task<PublishResult?> TryForwardAsync(ChannelRegistry channels, GroupId group, ReplicaWorker worker, BatchBytes batch)
    {
        PublishResult? result = null;

        // A grain that had the batch before may still stamp it.
        var bytes = batch.Bytes.ToArray();
        foreach (var silo in channels.RemoteCandidates(group))
        {
            var (request, answer) = _underWay.Add(() => !channels.RemoteCandidates(group).Contains(silo));
            worker.Post(Sending(group, silo, request, bytes));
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
        channel.Replica.Post(new WorkerAction(worker => _ = AnswerAsync(channel, from, publish), mayOvertake: true));

    /// <summary>Reads a forwarded batch. A large one stays in its frame: the parser would copy it to where each garbage collection moves it again.</summary>
    public static Publish Read(ReadOnlyMemory<byte> content)
    {
        if (content.Length < PublishProposal.LargeBatchBytes || !MemoryMarshal.TryGetArray(content, out var part))
        {
            return Publish.Parser.ParseFrom(content.Span);
        }

        using var input = new CodedInputStream(part.Array!, part.Offset, part.Count);
        var publish = new Publish();
        while (input.ReadTag() is var tag and not 0)
        {
            switch (WireFormat.GetTagFieldNumber(tag))
            {
                case Publish.GroupFieldNumber:
                    publish.Group = input.ReadUInt64();
                    break;
                case Publish.RequestFieldNumber:
                    publish.Request = input.ReadUInt64();
                    break;
                case Publish.BatchFieldNumber when input.ReadLength() is var length && input.Position + length == part.Offset + part.Count:
                    publish.Batch = UnsafeByteOperations.UnsafeWrap(content[^length..]);
                    return publish;
                default:
                    return Publish.Parser.ParseFrom(content.Span);
            }
        }

        return publish;
    }

    /// <summary>Encodes the result of a batch for the wire.</summary>
    public static PublishAnswer Encode(ulong request, in PublishResult result) => new()
    {
        Request = request,
        FirstSequence = result.FirstSequence,
        Error = result.Error ?? string.Empty,
        Retry = (uint)result.Retry,
        IsUntaken = result.IsUntaken,
        NeverFitting = { result.NeverFitting ?? [] },
        Verdicts = result.Verdicts is { } verdicts ? UnsafeByteOperations.UnsafeWrap(VerdictCodec.Encode(verdicts)) : ByteString.Empty,
    };

    /// <summary>Decodes the result of a batch from an answer.</summary>
    public static PublishResult Decode(PublishAnswer answer) =>
        new(answer.FirstSequence, answer.Error.Length > 0 ? answer.Error : null, (PublishRetry)answer.Retry)
        {
            Verdicts = VerdictCodec.Decode(answer.Verdicts.Span),
            IsUntaken = answer.IsUntaken,
            NeverFitting = answer.NeverFitting.Count > 0 ? [.. answer.NeverFitting] : null,
        };

    private Task<PublishResult> ForwardAsync(ChannelReplica channel, SiloNumber leader, BatchBytes batch)
    {
        var (request, answer) = _underWay.Add(() => channel.RemoteLeader != leader);
        channel.Replica.Post(Sending(channel.Group, leader, request, batch.Bytes));
        return answer;
    }

    private static Sending Sending(GroupId group, SiloNumber target, ulong request, ReadOnlyMemory<byte> batch) => new(
        target, PeerLane.Append, ChannelFrames.Publish, new Publish { Group = group.Value, Request = request, Batch = UnsafeByteOperations.UnsafeWrap(batch) });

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

        channel.Replica.Send(from, PeerLane.Append, ChannelFrames.PublishAnswer, Encode(publish.Request, result));
    }
}

using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Wire;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Metadata;
using Bayou.Links;
using Bayou.Records;
using Bayou.Replication;
using Google.Protobuf;

namespace Bayou.Grains.Replicas;

/// <summary>Answers standalone gateways, much as <see cref="IChannelPorts"/> serves the gateway in this process.</summary>
internal sealed class GatewayRequests(ReplicaHost host)
{
    /// <summary>Handles the request in a frame, and keeps the frame's bytes. Any thread.</summary>
    public void Answer(OutboundFrames answers, ReadOnlyMemory<byte> frame)
    {
        var request = ChannelRequest.Read(frame);
        switch (request.Kind)
        {
            case ChannelRequestKind.Append when host.FindChannel(request.Channel) is { } channel:
                _ = AppendAsync(channel, request, answers);
                break;
            case ChannelRequestKind.Acknowledge:
                _ = AcknowledgeAsync(request, answers);
                break;
            default:
                Say(answers, request.Number, PublishResult.NotHere, LeaderOf(host.Registry.PlacementOf(request.Channel)));
                answers.Flush();
                break;
        }
    }

    private static async Task AppendAsync(ChannelReplica channel, ChannelRequest request, OutboundFrames answers)
    {
        PublishResult result;
        try
        {
            var batch = new BatchBytes(request.Content);
            var appending = channel.Forwarder is { } forwarder && forwarder.TryForward(channel, batch, out var answer) ? answer : channel.Enqueue(batch);
            channel.Run();
            result = await appending;
        }
        catch (InvalidDataException)
        {
            // The gateway is of another version. Refuse for good, so that its client at least learns that the message is not stored.
            result = PublishResult.NotHere with { Retry = PublishRetry.No };
        }

        Say(answers, request.Number, result, channel.IsLeading ? null : channel.LeaderName);

        // Flush on the worker, together with the other answers of the same sync.
        channel.Replica.Post(new WorkerAction(_ => answers.Flush(), mayOvertake: true));
    }

    private async Task AcknowledgeAsync(ChannelRequest request, OutboundFrames answers)
    {
        var acks = Acks.Parser.ParseFrom(request.Content.Span);
        var group = new GroupId(acks.Group);
        var channel = host.FindChannel(group);
        var isTaken = channel is { IsLeading: true } && await host.Subscriptions.TryAcknowledgeAsync(
            new SubscriptionId(group, acks.Subscription), SubscriptionLink.Decode(acks));
        Say(answers, request.Number, isTaken ? default : PublishResult.Lost, isTaken ? null : LeaderOf(host.Registry.PlacementOf(group)));
        answers.Flush();
    }

    private static void Say(OutboundFrames answers, ulong request, in PublishResult result, string? leader)
    {
        var answer = PublishForwarder.Encode(request, result);
        answer.Leader = leader ?? "";

        // If the answer does not fit, the gateway asks again.
        answers.TryAdd(answer.ToByteArray());
    }

    private string? LeaderOf(ChannelPlacement? placement) =>
        placement is { Group: var group } && host.FindChannel(group) is { IsLeading: true }
            ? host.Name
            : host.Registry.LeaderCandidates(placement).FirstOrDefault();
}

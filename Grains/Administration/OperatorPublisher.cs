using System.Text;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Replicas;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;

namespace Bayou.Grains.Administration;

/// <summary>Publishes single messages for an operator.</summary>
public sealed class OperatorPublisher(ReplicaHost host, IPublishPort port, TimeProvider time)
{
    /// <summary>Stores a message in an existing channel; an empty subject stands for the channel's name.</summary>
    public Task<PublishResult> PublishAsync(string channel, string subject, ReadOnlyMemory<byte> headers, ReadOnlyMemory<byte> payload)
    {
        var fault = NewRecord.Check(
            Encoding.UTF8.GetBytes(subject), replyTo: [], messageId: [], headers.Span, payload.Span, isEncrypted: false, out var record);
        if (fault != RecordFault.None)
        {
            return Task.FromResult(new PublishResult(0, $"the message cannot be stored: {fault.Describe()}"));
        }

        // The batch gets a random producer id of its own, so that the channel recognises a retry.
        var builder = new RecordBatchBuilder(host.Registry.Encryption);
        builder.Add(record);
        var batch = builder.Build(producerId: (ulong)host.Services.Random.NextInt64(1, long.MaxValue), batchNumber: 1);
        return LeaderCalls.RetryAsync(time, async () =>
        {
            var answer = await port.PublishAsync(new ChannelName(channel), new BatchBytes(batch.ToArray()));
            return answer.Retry == PublishRetry.No ? answer : throw new LeaderMovedException(answer.Error ?? "");
        });
    }
}

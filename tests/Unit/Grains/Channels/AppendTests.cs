using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Bayou.Storage;
using Bayou.TestKit;
using Bayou.Unit.Grains.Consumers;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Bayou.Unit.Grains.Channels;

public sealed class AppendTests
{
    /// <summary>A caller that went on in the worker's round would wait for itself.</summary>
    [Theory]
    [InlineData("replica")]
    [InlineData("client")]
    [InlineData("start after a loss")]
    public async Task CallerOfAnAppend_DoesNotContinueOnTheWorker(string caller)
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var (channel, builder) = (fixture.Channel, new RecordBatchBuilder(RecordEncryption.None));
        builder.Add(NewRecord.Of("s.1"u8, [], [], [], "message"u8));
        var batch = new BatchBytes(builder.Build(0, 0));
        var recovered = new RecoveredGroup
        {
            Group = channel.Group, HardState = default!, AppliedIndex = 0, AppliedTerm = 0, State = default, Entries = [], LostCount = 3,
        };

        // The worker stands still until the caller waits for the answer.
        var isHeld = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        channel.Replica.Worker.StopAfterRound(isHeld.TrySetResult);
        await isHeld.Task;
        Task appended = caller switch
        {
            "replica" => channel.AppendAsync(batch),
            "client" => new ChannelClient(null!, fixture.Host, TimeProvider.System, NullLogger<ChannelClient>.Instance).AppendAsync(channel.Name, batch),
            _ => new SequenceGaps(channel, fixture.Host.Services, recovered).LeaveOutLostAsync(ConsumerFixture.Cancellation),
        };
        var isWorkerFree = appended.ContinueWith(
            _ => Pass(channel), ConsumerFixture.Cancellation, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        channel.Replica.Worker.Continue();

        Assert.True(await isWorkerFree.ConfigureAwait(ConfigureAwaitOptions.ForceYielding | ConfigureAwaitOptions.ContinueOnCapturedContext));
        Assert.NotEqual(0UL, await channel.Replica.QueryAsync(() => channel.LastSequence));
    }

    private static bool Pass(ChannelReplica channel) => channel.Replica.Worker.PassAsync().Wait(Timeouts.Long / 4);
}

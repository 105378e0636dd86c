using Bayou.Unit.Grains.Consumers;
using Xunit;

namespace Bayou.Unit.Grains.Channels;

public sealed class ChannelLeaseTests
{
    /// <summary>While the worker of the channel is busy, no answer of the others could come.</summary>
    [Fact]
    public async Task LeaderWithALease_ServesPullsAndAcksWithoutAskingTheOthers()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var isBusy = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var end = new ManualResetEventSlim();
        var work = fixture.Channel.QueryAsync(_ =>
        {
            isBusy.SetResult();
            return end.Wait(TimeSpan.FromMinutes(1), ConsumerFixture.Cancellation);
        });
        await isBusy.Task;
        var (serving, managing) = (fixture.Channel.RequireLeadingAsync(underLease: true), fixture.Channel.RequireLeadingAsync());
        var (hasServed, hasManaged) = (serving.IsCompletedSuccessfully, managing.IsCompleted);
        end.Set();
        Assert.True(await work);
        await managing;
        Assert.Equal((true, false), (hasServed, hasManaged));
    }
}

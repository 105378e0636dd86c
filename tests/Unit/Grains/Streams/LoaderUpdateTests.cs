using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Restores;
using Bayou.Unit.Grains.Consumers;
using Xunit;

namespace Bayou.Unit.Grains.Streams;

/// <summary>A loader's change or deletion, while its stream is opened or its name passes to another one.</summary>
public sealed class LoaderUpdateTests
{
    [Fact]
    public async Task UpdateThatADeletionOvertakes_SparesTheNextStream()
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var (host, own) = (fixture.Host, fixture.Channel.Group);
        Assert.Null(await host.RequireLevelAsync(FormatLevels.UpdatesByGroup));
        var stream = new StreamSettings { Name = "S", Channel = "*S", Subjects = ["s.>"], Replicas = 1 };

        // All three wait for the worker. So the update still finds its own stream, and enters the log behind the other two.
        var isHeld = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        host.Workers[0].StopAfterRound(isHeld.TrySetResult);
        await isHeld.Task;
        var updated = host.UpdateStreamAsync(stream with { MaxMessages = 1 }, own.Value);
        var deleted = host.Metadata.DeleteChannelAsync(own);
        var created = host.CreateStreamAsync(stream);
        host.Workers[0].Continue();

        await deleted;
        var next = (await created).Group;
        Assert.Equal(StreamOutcome.NotFound, (await updated).StreamOutcome);
        Assert.Equal(0, await host.Metadata.QueryAsync(machine => machine.Find(next)!.Stream!.MaxMessages));
    }

    [Theory]
    [InlineData(true, StreamOutcome.Changed)]
    [InlineData(false, StreamOutcome.Done)]
    public async Task UpdateThatAnotherLoaderOvertakes_LeavesTheOpenStreamAsItIs(bool closes, StreamOutcome outcome)
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var (host, stream) = (fixture.Host, new StreamSettings { Name = "T", Channel = "*T", Subjects = ["t"], Replicas = 1 });
        var group = (await host.CreateStreamAsync(stream.ForMove())).Group;
        Assert.Equal(StreamOutcome.Done, (await host.UpdateStreamAsync(stream, group.Value)).StreamOutcome);
        Assert.Equal(StreamOutcome.Done, (await host.UpdateStreamAsync(stream with { MaxMessages = 7 })).StreamOutcome);

        Assert.Equal(outcome, (await host.UpdateStreamAsync(closes ? stream.ForMove() : stream, group.Value)).StreamOutcome);
        var found = await host.Metadata.QueryAsync(machine => machine.Find(group)!.Stream!);
        Assert.Equal((StreamPhase.Open, 7), (found.Phase, found.MaxMessages));
    }

    [Theory]
    [InlineData(true, StreamOutcome.Changed)]
    [InlineData(false, StreamOutcome.Done)]
    public async Task DeletionThatAnotherLoaderOvertakes_SparesTheOpenStream(bool isOpened, StreamOutcome outcome)
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        var (host, stream) = (fixture.Host, new StreamSettings { Name = "T", Channel = "*T", Subjects = ["t"], Replicas = 1 });
        var group = (await host.CreateStreamAsync(stream.ForMove())).Group;
        await host.UpdateStreamAsync(isOpened ? stream : stream.ForMove(), group.Value);

        var deleted = await new ClusterStreams(host, grains: null!, TimeProvider.System).DeleteAsync(stream.ForMove(), group.Value);
        Assert.Equal((outcome, isOpened), (deleted.Outcome, await host.Metadata.QueryAsync(machine => machine.Find(group) is not null)));
    }
}

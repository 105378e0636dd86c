using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Unit.Grains.Consumers;
using Xunit;

namespace Bayou.Unit.Grains.Streams;

/// <summary>A loader's change of the settings, while the name of its stream passes to another one.</summary>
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
}

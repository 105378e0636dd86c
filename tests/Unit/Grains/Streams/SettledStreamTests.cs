using Bayou.Replication;
using Bayou.Unit.Grains.Consumers;
using Xunit;

namespace Bayou.Unit.Grains.Streams;

/// <summary>The reading of streams for lists.</summary>
public sealed class SettledStreamTests
{
    [Fact]
    public async Task SleepingStream_IsReadWithoutWakingIt()
    {
        await using var fixture = await ConsumerFixture.StartAsync(options: new ReplicationOptions { HibernateTicks = 3 });
        await fixture.PublishAsync("s.a", "s.b", "s.a");
        await fixture.SleepsAsync();

        var channel = fixture.Channel;
        var found = await channel.Replica.Worker.RunAsync(() => (
            channel.ReadSettled(static (machine, stream) => $"{machine.MessageCount} messages on {stream.Subjects.SubjectCount} subjects"),
            channel.Replica.Asleep is not null));
        Assert.Equal(("3 messages on 2 subjects", true), found);
    }
}

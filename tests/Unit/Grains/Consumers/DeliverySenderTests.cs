using Bayou.Grains.Channels.Wire;
using Bayou.Grains.Consumers;
using Bayou.Grains.Gateways;
using Bayou.Grains.Interfaces.Messages;
using Xunit;

namespace Bayou.Unit.Grains.Consumers;

/// <summary>Messages on their way to clients of NATS Streaming.</summary>
public sealed class DeliverySenderTests
{
    [Theory]
    [InlineData("deleted")]
    [InlineData("trimmed")]
    public async Task MessageThatIsGone_DoesNotGoOutAgain(string how)
    {
        await using var fixture = await ConsumerFixture.StartAsync();
        await fixture.PublishAsync("s.1", "s.2");
        var writer = new GatheringWriter(fixture.Channel.Name, "_INBOX.1", static _ => Task.FromResult(DeliveryOutcome.Delivered));
        using var sender = new DeliverySender(fixture.Channel.OpenScan(), fixture.Channel.IsDeleted, writer);
        Assert.Empty(await SendAsync());
        await fixture.RemoveAsync(1, how);
        Assert.Equal([1UL], await SendAsync());

        async Task<List<ulong>> SendAsync()
        {
            var (order, missing) = (new Relay(), new List<ulong>());
            RelayOrderMessages.Add(order, 1, redeliveryCount: 0);
            RelayOrderMessages.Add(order, 2, redeliveryCount: 0);
            Assert.Equal(DeliveryOutcome.Delivered, await sender.SendAsync(new RelayOrderMessages(order, missing)));
            return missing;
        }
    }
}

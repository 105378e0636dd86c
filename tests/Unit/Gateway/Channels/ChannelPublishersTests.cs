using Bayou.Gateway.Channels;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Stan;
using Bayou.Records;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.Channels;

/// <summary>Channels end without a word to gateways, which must not keep something for each of them.</summary>
public sealed class ChannelPublishersTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly InProcessGateway.SlowChannel _channel = new();
    private readonly StreamingConnection _client = new();
    private readonly ChannelPublishers _publishers;

    public ChannelPublishersTests() => _publishers = new(
        ChannelPublisherTests.ClientOf(_channel, _time), new PublishBacklog(_time, NullLogger.Instance), new InternalPublishers(new SubjectRouter()),
        new StanPubAcks(NullLogger.Instance), NullLogger.Instance);

    /// <summary>A successor could overtake it.</summary>
    [Fact]
    public async Task PublisherThatIsNotUsed_Goes_ButNotBeforeItsAnswers()
    {
        var first = _publishers.Find("foo"u8);
        var publisher = first;
        Add(ref publisher);
        PassMinute();
        Assert.Same(first, _publishers.Find("foo"u8));

        publisher.Send();
        PassMinute();
        Assert.Same(first, _publishers.Find("foo"u8));

        var answered = _client.WhenPublishesCompletedAsync();
        await _channel.AnswerUntilAsync(1);
        await answered;
        PassMinute();
        Assert.True(first.IsForgotten);
        Assert.NotSame(first, _publishers.Find("foo"u8));
    }

    [Fact]
    public void PublisherThatEndsBeforeItGetsAMessage_LeavesItToItsSuccessor()
    {
        var first = _publishers.Find("foo"u8);
        var publisher = first;
        PassMinute();
        Add(ref publisher);
        Assert.NotSame(first, publisher);
        Assert.Same(publisher, _publishers.Find("foo"u8));
    }

    private void Add(ref ChannelPublisher publisher)
    {
        _client.OnPublishIssued(cost: 1);
        Assert.True(_publishers.TryAdd(ref publisher, "foo"u8, _client, NewRecord.Of([], [], [], [], "x"u8), ackInbox: []));
    }

    private void PassMinute()
    {
        for (var i = 0; i < 6; i++)
        {
            _time.Advance(TimeSpan.FromSeconds(10));
        }
    }
}

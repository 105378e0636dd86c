using Bayou.Grains.Channels;
using Bayou.Grains.Channels.Wire;
using Bayou.Grains.Consumers;
using Bayou.Grains.Gateways;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Links;
using Bayou.Records;
using Google.Protobuf;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Bayou.Unit.Grains.Gateways;

/// <summary>A gateway with links to two silos, one of which leads a channel.</summary>
public sealed class LinkedChannelsTests : IAsyncDisposable
{
    private static readonly ChannelName Orders = new("orders");
    private static readonly SubscriptionId Subscription = new(new GroupId(5), 6);
    private static readonly AckBatch Acks = new(7, [new SequenceRange(1, 3), new SequenceRange(5, 5)]);

    private readonly LinkedChannels _channels = new(Options("gateway"), TimeProvider.System, NullLogger<LinkedChannels>.Instance);
    private readonly Silo _first = new("first");
    private readonly Silo _second = new("second");

    public LinkedChannelsTests()
    {
        _first.Leader = _second.Leader = "second";
        _channels.Set("first", new LinkAddress(_first.Links.Endpoint!));
        _channels.Set("second", new LinkAddress(_second.Links.Endpoint!));
    }

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        await _channels.DisposeAsync();
        await _first.Links.DisposeAsync();
        await _second.Links.DisposeAsync();
    }

    [Fact]
    public async Task Batch_GoesToTheSiloThatLeads()
    {
        var orders = await FindAsync(Orders);
        Assert.Equal(new PublishResult(1, Error: null), await AppendAsync(orders, [1, 2, 3]));
        Assert.Equal([1, 2, 3], Assert.Single(_second.Batches));
        Assert.Empty(_first.Batches);
    }

    [Fact]
    public async Task LeaderThatMoved_IsFollowed()
    {
        var orders = await FindAsync(Orders);
        _first.Leader = _second.Leader = "first";

        // The silo that led has passed it on, and says to whom.
        Assert.Null((await AppendAsync(orders, [1])).Error);
        Assert.Null((await AppendAsync(orders, [2])).Error);
        Assert.Equal([2], Assert.Single(_first.Batches));
    }

    [Fact]
    public async Task BatchOfABrokenLink_IsToBeRetriedElsewhere()
    {
        var orders = await FindAsync(Orders);
        _second.IsMute = true;
        var appending = AppendAsync(orders, [1]);
        await _second.Links.DisposeAsync();
        Assert.Equal(PublishRetry.Elsewhere, (await appending).Retry);
        Assert.Null(_channels.Find(Orders));
    }

    [Fact]
    public async Task ChannelWithoutALeader_IsLeftToItsGrain()
    {
        _first.Leader = _second.Leader = "";
        while (!_first.IsAsked && !_second.IsAsked)
        {
            Assert.Null(_channels.Find(Orders));
            await Task.Delay(1, Cancellation);
        }

        Assert.Null(_channels.Find(Orders));
    }

    [Fact]
    public async Task Acks_GoToTheSiloThatLeads()
    {
        await FindAsync(Orders);

        // The first acks go to any silo, which names the leader. The next ones go straight there, and no longer to the silos by turns.
        await _channels.TryAcknowledgeAsync(Subscription, Acks);
        Assert.True(await _channels.TryAcknowledgeAsync(Subscription, Acks));
        Assert.True(await _channels.TryAcknowledgeAsync(Subscription, Acks));
        Assert.Equal((Subscription.Number, Acks.Secret), (_second.Acks!.Subscription, _second.Acks.Secret));
        Assert.Equal(Acks.Ranges, SubscriptionLink.Decode(_second.Acks).Ranges);
    }

    private static LinkOptions Options(string name) => new() { ClusterId = "test", Name = name };

    private static Task<PublishResult> AppendAsync(IChannelPort channel, byte[] batch)
    {
        var appending = channel.Enqueue(new BatchBytes(batch));
        channel.Run();
        return appending;
    }

    /// <summary>Asks until the links stand.</summary>
    private async Task<IChannelPort> FindAsync(ChannelName channel)
    {
        while (true)
        {
            if (_channels.Find(channel) is { } found && _channels.FindSilo("first") is not null)
            {
                return found;
            }

            await Task.Delay(1, Cancellation);
        }
    }

    /// <summary>Answers as a silo does. One that does not lead passes batches on.</summary>
    private sealed class Silo : ILinkReceiver
    {
        private readonly string _name;

        public Silo(string name)
        {
            _name = name;
            Links = new PeerLinks(Options(name), TimeProvider.System, NullLogger<PeerLinks>.Instance);
            Links.Start(this);
        }

        public PeerLinks Links { get; }

        public string Leader { get; set; } = "";

        public bool IsMute { get; set; }

        public List<byte[]> Batches { get; } = [];

        public Acks? Acks { get; private set; }

        public bool IsAsked { get; private set; }

        public void OnRequest(OutboundFrames answers, ReadOnlyMemory<byte> frame)
        {
            var request = ChannelRequest.Read(frame);
            var answer = new PublishAnswer { Request = request.Number, Leader = request.Kind == ChannelRequestKind.Locate || Leader != _name ? Leader : "" };
            if (request.Kind == ChannelRequestKind.Append)
            {
                Assert.Equal(Orders, request.Channel);
                Batches.Add(request.Content.ToArray());
                answer.FirstSequence = (ulong)Batches.Count;
            }
            else if (request.Kind == ChannelRequestKind.Acknowledge && Leader == _name)
            {
                Acks = Bayou.Grains.Channels.Wire.Acks.Parser.ParseFrom(request.Content.Span);
            }
            else if (request.Kind == ChannelRequestKind.Acknowledge)
            {
                answer.Retry = (uint)PublishRetry.Elsewhere;
            }

            if (!IsMute)
            {
                answers.TryAdd(answer.ToByteArray());
                answers.Flush();
            }

            IsAsked = true;
        }

        public void Receive(string peer, ReadOnlyMemory<byte> frame) => throw new NotSupportedException();

        public void OnPeerFound(string peer) => throw new NotSupportedException();

        public void OnLinkDown(string peer) => throw new NotSupportedException();
    }
}

using Bayou.Gateway.Channels;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Publishing;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Bayou.Unit.Gateway.Channels;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

/// <summary>A device in another region sends a run to a stream that is being handed over.</summary>
public sealed class BrokenRunsTests : IInternalSubscriber, IAsyncDisposable
{
    private const int HoldBytes = 2000;
    private const long Run = 6;

    private static readonly StreamSettings Open = new() { Name = "FAR", Channel = "*FAR", Subjects = ["far"] };

    private readonly InProcessGateway _gateway = new();
    private readonly FakeTimeProvider _time = new();
    private readonly FarInbox _inbox = new();
    private readonly List<long> _outOfTurn = [];
    private readonly List<long> _passedOn = [];
    private readonly StreamPublisher _stream;

    public BrokenRunsTests()
    {
        _stream = _gateway.Listen(Open, new BrokenRuns(_time), (new HoldQuota(HoldBytes, _time), PassOn));
        _gateway.Router.Subscribe(_inbox.Pattern, this);
        _stream.FollowMove(Open with { Move = new StreamMove { Id = "move", Cluster = "north", Stage = MoveStage.Held } });
    }

    [Theory, InlineData(true), InlineData(false)]
    public void MessageThatFindsNoRoomInTheHold_IsOvertakenByNoneOfItsRun(bool hasLeft)
    {
        Publish(1, Run, HoldBytes + 1);
        Publish(2, Run | RunMark.Continues);
        Publish(3, Run + 2);
        _stream.FollowMove(hasLeft ? null : Open);
        Publish(4, Run | RunMark.Continues);
        Assert.Equal([2, 4], _outOfTurn);
        Assert.Equal(hasLeft ? [3] : [], _passedOn);
    }

    [Fact]
    public void MessageThatHasWaitedTooLong_IsOvertakenByNoneOfItsRun()
    {
        Publish(1, Run);
        _time.Advance(HandoverQueue.Limit / 2);
        Publish(2, Run | RunMark.Continues);
        _time.Advance(HandoverQueue.Limit / 2);
        _stream.FollowMove(settings: null);
        Assert.Equal([2], _outOfTurn);
        Assert.Empty(_passedOn);
    }

    [Fact]
    public void MessageThatFindsTheBacklogFull_IsOvertakenByNoneOfItsRun()
    {
        _stream.FollowMove(Open);
        for (var number = 0; _gateway.Backlog.RefusedCount == 0; number++)
        {
            Publish(number, Run | RunMark.Continues, bytes: 100_000);
        }

        Publish(-1, Run | RunMark.Continues);
        Assert.Equal([-1], _outOfTurn);
    }

    public ValueTask DisposeAsync() => _gateway.DisposeAsync();

    void IInternalSubscriber.OnMessage(in PublishedMessage message)
    {
        if (PubAck.VerdictOf(message.Payload) is { } verdict && RefusedPublish.IsOutOfTurn(verdict))
        {
            _outOfTurn.Add(_inbox.NumberOf(message.Subject)!.Value);
        }
    }

    void IInternalSubscriber.OnReadCompleted(IPublisher publisher)
    {
        // Each answer is taken on arrival.
    }

    private bool PassOn(string cluster, in PublishedMessage message)
    {
        _passedOn.Add(_inbox.NumberOf(message.ReplyTo)!.Value);
        return true;
    }

    private void Publish(long number, long mark, int bytes = 1) =>
        _stream.OnMessage(new PublishedMessage { Subject = "far"u8, ReplyTo = _inbox.SubjectOf(number, mark), Payload = new byte[bytes] });
}

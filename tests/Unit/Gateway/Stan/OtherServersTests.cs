using System.Reflection;
using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Stan;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Bayou.Unit.Gateway.Peers.Routes;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.Stan;

/// <summary>The interest that the streaming side announces to other servers, and the requests that it takes from them.</summary>
public sealed class OtherServersTests
{
    private readonly FakeTimeProvider _time = new();

    /// <summary>Any client that knows the inbox can ack, and a standby tells its leaves what it hears.</summary>
    [Fact]
    public void ServerWithStandbys_AnnouncesNoAckInbox()
    {
        var interest = new LocalInterest();
        var router = new SubjectRouter(interest);
        var options = new StreamingOptions { FaultToleranceGroup = "pair" };
        var grains = DispatchProxy.Create<IGrainFactory, StreamingSide.GrainFactory>();
        using var standby = new FakeRoute(router).As("N1");
        using var gateway = new StanGateway(
            options, new StreamingService(router, options, _time), new AccountTable(router, _time), grains,
            new ChannelClient(grains, StreamingSide.NoChannels, _time, NullLogger<ChannelClient>.Instance), new StreamingTraffic(),
            new PublishBacklog(_time, NullLogger.Instance), clients: null!, _time, NullLogger<StanGateway>.Instance);
        ((ILocalGateway)gateway).ExpectAcks(new ChannelName("foo"), new AckInbox(new SubscriptionId(new GroupId(5), 6), 7));

        interest.Join(standby.Route);
        Assert.DoesNotContain(standby.TakeLines(), static line => line.Contains("_INBOX.bayou-", StringComparison.Ordinal));
    }

    [Theory, InlineData("_STAN.close.c"), InlineData("find.c")]
    public async Task RequestThatNoClientSent_IsIgnoredByTheNextServer(string subject)
    {
        var router = new SubjectRouter();
        var handled = new TaskCompletionSource<byte[]>(TaskCreationOptions.RunContinuationsAsynchronously);
        var requests = new RequestSubscriber(
            new StreamingService(router, new StreamingOptions(), _time), new InternalPublishers(router),
            request => Task.FromResult(handled.TrySetResult(request.Payload)), refusal: null, afterPublishes: false, NullLogger.Instance);
        using var other = new FakeRoute(router).As("N1");

        other.Route.PassedUser = PassOnWithoutPublisher(subject);
        requests.OnMessage(new PublishedMessage { Publisher = other.Route, Payload = [0] });
        other.Route.PassedUser = null;
        requests.OnMessage(new PublishedMessage { Publisher = other.Route, Payload = [1] });
        Assert.Equal([1], await handled.Task.WaitAsync(TestContext.Current.CancellationToken));
    }

    [Fact]
    public void PublishThatNoClientSent_IsIgnoredByTheNextServer()
    {
        using var side = new StreamingSide(payloadBytes: 1);
        side.Connection.PassedUser = PassOnWithoutPublisher("_STAN.pub.c.foo");
        side.Publish(1);
        side.Run();
        Assert.Equal((0, 0), (side.BatchBytesTaken, side.ReceivedCount));
    }

    /// <summary>Sends a message as a stream republishes it, over a route and then another, and returns the user that the last server reads.</summary>
    private static PassedUser? PassOnWithoutPublisher(string subject)
    {
        var router = new SubjectRouter();
        using var next = new FakeRoute(router).As("N2");
        next.Route.DiscoverPrefix = PassedUsers.PrefixOf("find");
        next.Want(subject);
        router.CreatePublisher().Publish(Encoding.ASCII.GetBytes(subject), replyTo: [], "hi"u8);
        if (next.TakeLines()[0].Split(' ') is not [.., "|", var group, _])
        {
            return null;
        }

        var users = new PassedUsers();
        next.Route.PassedUser = users.Read(Encoding.ASCII.GetBytes(group));
        return users.Read(users.Write(next.Route, queueGroups: default));
    }
}

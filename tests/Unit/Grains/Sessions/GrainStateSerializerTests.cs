using System.Text.Json;
using Bayou.Grains.Encryption;
using Bayou.Grains.GrainState;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Sessions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Storage;
using Xunit;

namespace Bayou.Unit.Grains.Sessions;

/// <summary>During an upgrade and after a rollback, this version and a released one read each other's rows.</summary>
public sealed class GrainStateSerializerTests
{
    [Theory, InlineData(0), InlineData(ulong.MaxValue)]
    public void Session_IsReadAsItWasWritten(ulong number)
    {
        var least = new SubscribeRequest
        {
            Client = new ClientId("me"),
            Session = new SessionEpoch(number),
            Inbox = "2027-01-01T00:00:00Z",
            MaxInFlight = (int)number,
            AckWait = TimeSpan.FromTicks((long)(number / 2)),
            AckSecret = number,
        };
        var most = least with
        {
            QueueGroup = "g",
            DurableName = "d",
            StartPosition = StartPosition.TimeDeltaStart,
            StartSequence = number,
            StartTimeDelta = TimeSpan.FromDays(-400.001),
        };
        AssertReadByBoth(new SessionState
        {
            Epoch = number,
            IsOpen = true,
            HeartbeatInbox = "_INBOX.\"<ü>\\😀",
            ConnIdHex = "0aff",
            Protocol = 1,
            PingInterval = 5,
            PingMaxOut = 88,
            Channels = ["orders", "$type"],
            AckInboxes = { ["_STAN.ack.a"] = "b" },
            User = "ada",
            Wildcards =
            {
                [number] = new() { Pattern = "orders.*", Request = least },
                [8] = new() { Pattern = "*", Request = most with { AckSecret = 8 }, Leaving = WildcardLeaving.Closes },
                [7] = new() { Pattern = ">", Request = most, BegunAt = number, JoinedTo = number, MetTo = number, Met = 3 },
            },
            Leftovers = { ["orders"] = number },
            Cluster = Guid.AllBitsSet,
        });
    }

    [Fact]
    public void OtherStates_AreReadAsTheyWereWritten()
    {
        AssertReadByBoth(new SessionState());
        AssertReadByBoth(new ConnIdState { Client = "me" });
        AssertReadByBoth(new EncryptionState());
        AssertReadByBoth(new EncryptionState { Fingerprint = [251, 255], Former = [[1], [], [2, 3]], Awaited = [4] });
    }

    /// <summary>The names are written out, since a renamed property would pass the tests that write their own rows.</summary>
    [Fact]
    public void RowsWithTheNamesOfVersion040_AreReadWhole()
    {
        var session = Read<SessionState>("""
            {"$id":"1","$type":"Bayou.Grains.Sessions.SessionState, Bayou.Grains","Epoch":1,"IsOpen":true,"HeartbeatInbox":"hb","ConnIdHex":"0a",
            "Protocol":2,"PingInterval":3,"PingMaxOut":4,"Channels":{"$values":["orders"]},"AckInboxes":{"$id":"2","old":"new"},"User":"ada",
            "Wildcards":{"$id":"3","5":{"$id":"4","Pattern":"a.*","BegunAt":6,"JoinedTo":7,"Request":{"$id":"5","Client":{"Value":"me"},"Session":{"Value":1},
            "Inbox":"in","QueueGroup":"g","DurableName":"d","MaxInFlight":8,"AckWait":"00:00:09","StartPosition":1,"StartSequence":10,
            "StartTimeDelta":"00:00:11","AckSecret":5}}}}
            """);
        var request = new SubscribeRequest
        {
            Client = new ClientId("me"),
            Session = new SessionEpoch(1),
            Inbox = "in",
            QueueGroup = "g",
            DurableName = "d",
            MaxInFlight = 8,
            AckWait = TimeSpan.FromSeconds(9),
            StartPosition = (StartPosition)1,
            StartSequence = 10,
            StartTimeDelta = TimeSpan.FromSeconds(11),
            AckSecret = 5,
        };
        Assert.Equal((1ul, true, "hb", "0a", "ada"), (session.Epoch, session.IsOpen, session.HeartbeatInbox, session.ConnIdHex, session.User));
        Assert.Equal((2, 3, 4), (session.Protocol, session.PingInterval, session.PingMaxOut));
        Assert.Equal(("orders", "new"), (Assert.Single(session.Channels), session.AckInboxes["old"]));
        Assert.Equivalent(new WildcardSubscription { Pattern = "a.*", Request = request, BegunAt = 6, JoinedTo = 7 }, session.Wildcards[5], strict: true);
        Assert.Equal("me", Read<ConnIdState>("""{"$id":"1","Client":"me"}""").Client);
        Assert.Equivalent(
            new EncryptionState { Fingerprint = [1], Former = [[2]], Awaited = [3] },
            Read<EncryptionState>("""{"$id":"1","Fingerprint":{"$value":"AQ=="},"Former":{"$values":[{"$value":"Ag=="}]},"Awaited":{"$value":"Aw=="}}"""),
            strict: true);
    }

    [Fact]
    public void RowThatRefersToItself_IsRefused() => Assert.Throws<JsonException>(
        static () => Read<SessionState>("""{"$id":"1","Wildcards":{"1":{"$id":"2","Pattern":">"},"2":{"$ref":"2"}}}"""));

    [Fact]
    public void EachStateOfAGrain_HasGeneratedCode()
    {
        var states = typeof(ClientGrain).Assembly.GetTypes().SelectMany(static type => type.GetConstructors()).SelectMany(static one => one.GetParameters())
            .Where(static one => one.IsDefined(typeof(PersistentStateAttribute), inherit: false))
            .Select(static one => one.ParameterType.GenericTypeArguments[0].Name);
        Assert.Equal([nameof(ConnIdState), nameof(EncryptionState), nameof(SessionState)], states.Order(StringComparer.Ordinal));
    }

    private static T Read<T>(string row) => new GrainStateSerializer().Deserialize<T>(BinaryData.FromString(row));

    private static void AssertReadByBoth<T>(T state)
    {
        using var host = new HostBuilder().UseOrleans(static silo => silo.UseLocalhostClustering()).Build();
        IGrainStorageSerializer[] both = [host.Services.GetRequiredService<IGrainStorageSerializer>(), new GrainStateSerializer()];
        foreach (var row in both.Select(writer => writer.Serialize(state)))
        {
            Assert.All(both, reader => Assert.Equal(JsonSerializer.Serialize(state), JsonSerializer.Serialize(reader.Deserialize<T>(row))));
        }
    }
}

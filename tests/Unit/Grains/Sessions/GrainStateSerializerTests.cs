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
                [7] = new() { Pattern = ">", Request = most, BegunAt = number, JoinedTo = number },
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

    [Fact]
    public void EachStateOfAGrain_HasGeneratedCode()
    {
        var states = typeof(ClientGrain).Assembly.GetTypes().SelectMany(static type => type.GetConstructors()).SelectMany(static one => one.GetParameters())
            .Where(static one => one.IsDefined(typeof(PersistentStateAttribute), inherit: false))
            .Select(static one => one.ParameterType.GenericTypeArguments[0].Name);
        Assert.Equal([nameof(ConnIdState), nameof(EncryptionState), nameof(SessionState)], states.Order(StringComparer.Ordinal));
    }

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

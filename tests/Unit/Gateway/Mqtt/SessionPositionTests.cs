using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Sessions;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Calls;
using Bayou.Records;
using Bayou.TestKit;
using Bayou.Unit.Gateway.Channels;
using Bayou.Unit.Gateway.Routing;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;
using Fake = Bayou.Unit.Grains.Streams.RepeatedDeletionTests.Fake;

namespace Bayou.Unit.Gateway.Mqtt;

/// <summary>A session whose streams answer at once, except for its second read.</summary>
public sealed class SessionPositionTests
{
    private readonly StoredMessage[] _log =
        [new(1, 0, "new", MqttHeaders.Plain(1), "first"u8.ToArray()), new(2, 0, "new", MqttHeaders.Plain(1), "second"u8.ToArray())];

    private readonly TaskCompletionSource<StoredMessage> _secondRead = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _readCount;

    /// <summary>The log is read before the retained messages, and with the old filters alone.</summary>
    [Fact]
    public async Task RetainedReadDuringASubscribe_SkipsNoMessageOfTheNewFilter()
    {
        using var client = new FakeClient(new SubjectRouter());
        using var session = Open(client);
        var table = new SubscriptionTable();
        Subscribe("old", since: 0);
        session.Pause();
        session.Resume(session.Subscriptions, until: 1, logEnd: 1);

        session.Pause();
        var position = session.HoldPosition();
        session.Start();
        Assert.Equal(2, _readCount);
        Subscribe("new", position);
        session.Resume([], until: 0, logEnd: 0);
        _secondRead.SetResult(StoredMessage.None);

        await Eventually.HoldsAsync(() => Task.FromResult(session.HasOpenDeliveries));
        await session.StopAsync();
        Assert.EndsWith("first", client.Transport.Written, StringComparison.Ordinal);

        void Subscribe(string filter, ulong since)
        {
            table.Set(new SessionSubscription(new SubscriptionRecord { Filter = filter, Qos = 1, Since = since }, TopicFilter.Parse(filter)!));
            session.Subscribe(table, since);
        }
    }

    /// <summary>The scenario has an instance of its own, since that of the test would keep the failure alive.</summary>
    [Fact]
    public Task ReadThatFailsAfterTheStop_IsNoLostFailure() =>
        LostFailures.AssertNoneAsync(static failure => new SessionPositionTests().StopDuringAReadAsync(failure));

    private async Task StopDuringAReadAsync(Exception failure)
    {
        using var client = new FakeClient(new SubjectRouter());
        using var session = Open(client);
        var table = new SubscriptionTable();
        table.Set(new SessionSubscription(new SubscriptionRecord { Filter = "old", Qos = 1 }, TopicFilter.Parse("old")!));
        session.Subscribe(table, 0);
        session.Pause();
        session.Resume(session.Subscriptions, until: 1, logEnd: 1);
        session.Start();
        Assert.Equal(2, _readCount);
        await session.StopAsync();
        _secondRead.SetException(failure);
    }

    private Session Open(FakeClient client)
    {
        var grains = Fake.Of<IGrainFactory>((_, _) => Fake.Of<IStreamGrain>((_, arguments) => Answer(arguments[0])));
        var channels = new ChannelClient(grains, new InProcessGateway.SlowChannel(), client.Time, NullLogger<ChannelClient>.Instance);
        var services = new StreamServices(grains, channels, Backlog: null!, RecordEncryption.None, client.Time, NullLogger.Instance);
        var settings = new StreamSettings { Name = "S", Channel = "*S" };
        var stores = new AccountStores(client.Connection.Account, new(settings, settings, settings), services, hub: null, "S") { Formats = new(null, null) };
        var output = new ClientOutput(client.Connection, new ConnectPacket { ClientId = "a" }, isVersion5: false, maxPendingBytes: 1 << 20);
        var stored = new StoredSession("key", 1, new SessionRecord { ClientId = "a" });
        return new Session(stored, stores, writer: null!, output, window: 1, static _ => { }) { WithheldDropped = static () => { } };
    }

    private object Answer(object? request) => request switch
    {
        MessageQuery when Interlocked.Increment(ref _readCount) == 2 => _secondRead.Task,
        MessageQuery query => Task.FromResult(Array.Find(_log, one => one.Sequence >= query.Sequence && one.Subject == query.Subject) ?? StoredMessage.None),
        MessageScan scan => Task.FromResult(new ScanPage(Array.FindAll(_log, one => one.Sequence >= scan.From), PendingCount: 0)),
        _ => new TaskCompletionSource<StreamExcerpt>(TaskCreationOptions.RunContinuationsAsynchronously).Task,
    };
}

using Bayou.Gateway.Channels;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Sessions;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;
using Bayou.TestKit;
using Bayou.Unit.Gateway.Channels;
using Bayou.Unit.Gateway.Routing;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Bayou.Unit.Gateway.Mqtt;

/// <summary>A session that is saved in a stream whose answers are given.</summary>
public sealed class SessionSaveTests
{
    private static readonly StreamSettings Any = new() { Name = "S", Subjects = [], Created = 0 };

    /// <summary>Such a save may have had the new filters of a SUBSCRIBE, which are taken back before the next.</summary>
    [Theory, InlineData("refused stored", false), InlineData("refused stored refused stored", false), InlineData("refused refused", true)]
    public void SaveWithoutRoom_EndsTheConnection_OnlyTheSecondTimeInARow(string answers, bool isEnded)
    {
        using var client = new FakeClient(new SubjectRouter());
        var (stream, failures) = (new AnsweringStream(new(answers.Split(' '))), new List<Exception>());
        using var session = Open(client, stream, failures.Add);

        // Each change gets its save and one more try. The stream answers at once, so both are over when the clock returns.
        for (ushort id = 1; id <= answers.Split(' ').Length / 2; id++)
        {
            session.Receive(id, checksum: 0, isDuplicate: false);
            session.Confirm(id);
            client.Time.Advance(TimeSpan.FromSeconds(2));
            client.Time.Advance(TimeSpan.FromSeconds(2));
        }

        Assert.Equal((0, isEnded ? 1 : 0), (stream.Answers.Count, failures.Count));
    }

    /// <summary>A session is saved before it sends a PUBREL.</summary>
    [Fact]
    public Task SaveThatFailsAfterTheStop_IsNoLostFailure() => LostFailures.AssertNoneAsync(static async failure =>
    {
        using var client = new FakeClient(new SubjectRouter());
        var stream = new AnsweringStream(new(["late"]));
        using var session = Open(client, stream, static _ => { });
        session.Acknowledge(new AckPacket(PacketKind.PubRec, 1));
        session.Start();
        await Eventually.HoldsAsync(() => Task.FromResult(stream.Answers.Count == 0));
        await session.StopAsync();
        stream.Late.SetException(failure);
    });

    private static Session Open(FakeClient client, AnsweringStream stream, Action<Exception> fail)
    {
        var channels = ChannelPublisherTests.ClientOf(new InProcessGateway.SlowChannel(), client.Time);
        var services = new StreamServices(Grains: null!, channels, Backlog: null!, RecordEncryption.None, client.Time, NullLogger.Instance);
        var stores = new AccountStores(client.Connection.Account, new(Any, Any, Any), services, hub: null, "S") { Formats = new(null, null) };
        var writer = new SessionWriter(new(stream, stream, stream, client.Time, NullLogger.Instance), "key", static () => Task.FromResult(false));
        var output = new ClientOutput(client.Connection, new ConnectPacket { ClientId = "a" }, isVersion5: true, maxPendingBytes: 1 << 20);
        var stored = new StoredSession("key", 1, new SessionRecord { ClientId = "a", Expiry = 60 });
        return new Session(stored, stores, writer, output, window: 1, fail) { WithheldDropped = static () => { } };
    }

    private sealed class AnsweringStream(Queue<string> answers) : MqttStream(Any)
    {
        public Queue<string> Answers => answers;

        public TaskCompletionSource<(ulong, PublishVerdict?)> Late { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override bool HasRefused(RefusedPublish refused) => throw new NotSupportedException();

        public override void Add(StreamingConnection sender, in NewRecord message, bool leavesSoon = false) => throw new NotSupportedException();

        public override ValueTask<StoredMessage?> ReadAsync(MessageQuery query) => throw new NotSupportedException();

        public override Task<ScanPage> ScanAsync(string[] filters, ulong after, long count) => throw new NotSupportedException();

        public override Task<StreamExcerpt> FollowAsync(ulong after) => throw new NotSupportedException();

        public override Task<StreamStats> InspectAsync(StreamQuestion question) => throw new NotSupportedException();

        public override Task PurgeAsync(StreamPurge purge) => throw new NotSupportedException();

        protected override Task<(ulong Sequence, PublishVerdict? Verdict)> StoreAsync(byte[] subject, byte[] headers, byte[] payload, byte[]? id) =>
            answers.Dequeue() switch
            {
                "late" => Late.Task,
                "stored" => Task.FromResult<(ulong, PublishVerdict?)>((2, null)),
                _ => Task.FromResult<(ulong, PublishVerdict?)>((0, new(Place: 0, PublishRefusal.TooManyBytes))),
            };
    }
}

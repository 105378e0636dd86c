using System.Buffers.Text;
using System.Text;
using System.Text.Json.Nodes;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Channels;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.Mqtt;

/// <summary>A stream at a hub whose answers the test gives.</summary>
public sealed class HubStreamTests : IDisposable
{
    private const string Prefix = "$MQTT.at.shop.log.";

    private readonly FakeTimeProvider _time = new();
    private readonly SubjectRouter _router = new();
    private readonly HubApi _hub;
    private readonly HubStream _stream;

    public HubStreamTests()
    {
        _hub = new HubApi(new Account("A", _router, _time), "hub", "$MQTT.at.shop.", _time);
        var services = new StreamServices(Grains: null!, Channels: null!, Backlog: null!, Encryption: null!, _time, Logger: null!);
        _stream = new HubStream(new StreamSettings { Name = "LOG", Subjects = [Prefix + ">"], Created = 0 }, _hub, 1 << 20, services);
    }

    /// <summary>The sweeper would cut the messages of a subject that is missing.</summary>
    [Theory, InlineData(0), InlineData(1), InlineData(15)]
    public async Task Subjects_AreListedWholeOrNotAtAll_IfSomeGoBetweenTwoPages(int removedCount)
    {
        var subjects = Enumerable.Range(100, 50).Select(static number => $"s{number}").ToList();
        Answer("$JS.hub.API.>", request =>
        {
            var offset = (int)JsonNode.Parse(request)!["offset"]!;
            var (page, total) = (string.Join(',', subjects.Skip(offset).Take(20).Select(static name => $"\"{Prefix}{name}\":1")), subjects.Count);
            subjects.RemoveRange(0, offset == 0 ? removedCount : 0);
            return $$"""
                { "total": {{total}}, "created": "1970-01-01T00:00:00Z",
                  "state": { "messages": 1, "bytes": 1, "first_seq": 1, "last_seq": 1, "subjects": { {{page}} } } }
                """;
        });

        var listing = _stream.InspectAsync(new StreamQuestion(">"));
        if (removedCount > 1)
        {
            await Assert.ThrowsAsync<MqttException>(() => listing);
        }
        else
        {
            Assert.Empty(subjects.Except((await listing).Subjects.Keys));
        }
    }

    [Theory, InlineData(Refusals.AccountFull), InlineData(Refusals.ServerFull), InlineData(Refusals.DiskNearlyFull)]
    public async Task EachLackOfRoom_IsKnownAsSuch(string refusal)
    {
        Answer(Prefix + ">", _ => Encoding.UTF8.GetString(new PubAck("LOG", "hub").Refuse(PubAck.ErrorOf(Refusals.Read(refusal)))));
        Assert.True((await Assert.ThrowsAsync<MqttException>(() => _stream.WriteAsync("a"u8.ToArray(), [], []))).LacksRoom);
    }

    [Fact]
    public async Task MessageThatIsOutOfItsTurn_CountsAsNotSent()
    {
        Answer(Prefix + ">", _ => Encoding.UTF8.GetString(new PubAck("LOG", "hub").Refuse(PubAck.ErrorOf(Refusals.Read(Refusals.OutOfTurn)))));
        var sender = new StreamingConnection { Refusals = new RefusalNotes { Ticket = 0 } };
        _stream.Add(sender, NewRecord.Of("a"u8, replyTo: [], messageId: [], headers: [], []));
        await sender.WhenPublishesCompletedAsync().WaitAsync(TimeSpan.FromMinutes(1), TestContext.Current.CancellationToken);
        Assert.Equal(RefusedPublish.Unsent, Assert.Single(sender.Refusals.TakeAll()!).Verdict);
    }

    /// <summary>The sizes are large (L), small (s), or beyond the limit (X). A hub would refuse the rest of a run that has no beginning.</summary>
    [Theory, InlineData("sss", "0 1 1"), InlineData("Lss", "0 1 1"), InlineData("sLs", "0 1 1"), InlineData("LL", "0 1"), InlineData("Xss", "0 1")]
    public void MessageWithoutRoomForItsMark_IsPartOfItsRun(string sizes, string marks)
    {
        var (hub, notes, plain) = (Answer(Prefix + ">", static _ => null), new RefusalNotes { Ticket = 0 }, MqttHeaders.Plain(1));
        var sender = new StreamingConnection { Refusals = notes };
        foreach (var size in sizes)
        {
            var headers = MqttRunHeader.Add(plain, notes.TakeMark(this), new byte[plain.Length + MqttRunHeader.Bytes]);
            var payload = new byte[size == 's' ? 1 : _stream.MaxMessageBytes - (size == 'L' ? plain.Length : 0)];
            _stream.Add(sender, NewRecord.Of("a"u8, replyTo: [], messageId: [], headers, payload));
        }

        var sent = hub.Headers.Select(static one => MqttRunHeader.Read(Encoding.ASCII.GetBytes(one)) is { } mark ? $"{mark & RunMark.Continues}" : "bare");
        Assert.Equal(marks, string.Join(' ', sent));
    }

    /// <summary>The connection of a leaf marks and removes other headers, and would not see them there.</summary>
    [Theory]
    [InlineData(Prefix + "a", "Nats-TTL: 1\r\nNats-Rollup: all\r\nNats-Msg-Id: a\nNats-Rollup: all\r\n", "Nats-TTL: 1\r\nNats-Msg-Id: a Nats-Rollup: all\r\n")]
    [InlineData(Prefix + "a", "Nats-TTL: 1\r\n\r\nNats-Msg-Id: a\r\n", "Nats-TTL: 1\r\n")]
    [InlineData("$MQTT.rmsgs.a", "Nats-TTL: 1\r\n", "")]
    public void ReplySubject_CarriesOnlyTheHeadersOfALeaf_AndOnlyOnItsSubjects(string subject, string carried, string restored)
    {
        var replyTo = Encoding.ASCII.GetBytes($"inbox.1~{Base64Url.EncodeToString(Encoding.ASCII.GetBytes(carried))}");
        var message = new PublishedMessage { Subject = Encoding.ASCII.GetBytes(subject), ReplyTo = replyTo, Headers = MqttHeaders.Plain(1) };
        var twice = CarriedHeaders.Restore(CarriedHeaders.Restore(message));
        Assert.Equal($"NATS/1.0\r\nNmqtt-Pub:1\r\n{restored}\r\n", Encoding.ASCII.GetString(twice.Headers));
    }

    [Fact]
    public void SubscriberOfEverything_IsNotTakenForTheHub()
    {
        Answer(">", static _ => null);
        Assert.True(_stream.WriteAsync("a"u8.ToArray(), [], []).IsFaulted);
    }

    [Fact]
    public async Task HubThatCannotServeNow_IsNotTakenForAnOldOne()
    {
        Answer("$JS.hub.API.>", static _ => "", "NATS/1.0 503\r\n\r\n");
        Assert.DoesNotContain("0.5.0", (await Assert.ThrowsAsync<MqttException>(() => _stream.ScanAsync([], 0, 1))).Message, StringComparison.Ordinal);
    }

    /// <summary>A failure would end the connection, also for a message of QoS 0.</summary>
    [Fact]
    public async Task RetainedMessageThatWaits_IsLeftToTheRulesForRefusals_IfTheHubIsAway()
    {
        var (retained, held) = (new RetainedMessages(_stream, _time), NewRecord.Of("a"u8, replyTo: [], messageId: [], headers: [], "on"u8).Hold());
        Assert.Null(await retained.MarkAsync(DateTimeOffset.UnixEpoch));
        Assert.NotNull(await retained.RenewAsync(held, new HeldSince(End: 0, DateTimeOffset.UnixEpoch)));
    }

    /// <summary>A value that is stored while a silent server is waited for would pass for an older one, and be replaced.</summary>
    [Fact]
    public async Task RetainedMessageThatWaits_NotesTheEnd_WithoutWaitingForOtherServers()
    {
        var last = 1;
        Answer("$JS.hub.API.>", _ => $$"""
            { "created": "1970-01-01T00:00:00Z", "state": { "messages": 1, "bytes": 1, "first_seq": 1, "last_seq": {{last}} } }
            """);
        var retained = new RetainedMessages(_stream, _time, storedElsewhere: () => Task.FromResult(++last));

        Assert.Equal(1UL, (await retained.MarkAsync(DateTimeOffset.UnixEpoch))?.End);
        Assert.Equal(2UL, await retained.ReadEndAsync());
    }

    /// <summary>The other value is stored at once, or has waited too. At the size limit it has no room for a further header.</summary>
    [Theory, InlineData(null, false), InlineData(1, false), InlineData(-1, true)]
    public async Task RetainedMessageThatWaits_IsGivenUpOnlyForALaterValue_AlsoOneAtTheSizeLimit(int? otherTicks, bool isKept)
    {
        var headers = "NATS/1.0\r\nNmqtt-Pub:2\r\nNmqtt-Retain: 1\r\n\r\n"u8.ToArray();
        var (retained, since) = (new RetainedMessages(_stream, _time), new HeldSince(End: 0, DateTimeOffset.UnixEpoch));
        var other = NewRecord.Of("a"u8, replyTo: [], messageId: [], headers, new byte[(1 << 20) - headers.Length]).Hold();
        other = otherTicks is { } ticks ? (await retained.RenewAsync(other, since with { Time = since.Time.AddTicks(ticks) }))! : other;
        var hub = Answer(Prefix + ">", static _ => """{ "stream": "LOG", "seq": 1 }""");
        _stream.Add(_stream.Server, other.Message);
        var added = $"Nats-Subject: {Prefix}a\r\nNats-Sequence: 1\r\nNats-Time-Stamp: 1970-01-01T00:00:00Z\r\n\r\n";
        Answer("$JS.hub.API.>", _ => new string('x', other.Message.Payload.Length), hub.Headers[^1][..^2] + added);

        var held = NewRecord.Of("a"u8, replyTo: [], messageId: [], headers, "on"u8).Hold();
        Assert.Equal(isKept, await retained.RenewAsync(held, since) is not null);
        Assert.Equal(2, MqttHeaders.ReadQos((await _stream.ReadAsync(new MessageQuery(1)))!.Headers));
    }

    [Fact]
    public void End_BeginsNoSubscription()
    {
        var before = _router.Tree.Generation;
        _hub.Dispose();
        _hub.Listen();
        Assert.Equal((before + 1, false), (_router.Tree.Generation, _hub.HasListener));
    }

    public void Dispose() => _hub.Dispose();

    private Responder Answer(string subject, Func<string, string?> answer, string headers = "")
    {
        var responder = new Responder(new InternalPublishers(_router), answer, headers);
        _router.Subscribe(Encoding.ASCII.GetBytes(subject), responder);
        return responder;
    }

    private sealed class Responder(InternalPublishers publishers, Func<string, string?> answer, string headers) : IInternalSubscriber
    {
        public bool IsReceiver => true;

        public List<string> Headers { get; } = [];

        public void OnMessage(in PublishedMessage message)
        {
            Headers.Add(Encoding.ASCII.GetString(CarriedHeaders.Restore(message).Headers));
            if (answer(Encoding.UTF8.GetString(message.Payload)) is { } text)
            {
                publishers.SendWithHeaders(message.ReplyTo, Encoding.ASCII.GetBytes(headers), Encoding.UTF8.GetBytes(text));
            }
        }

        public void OnReadCompleted(IPublisher publisher)
        {
            // Each answer has left already.
        }
    }
}

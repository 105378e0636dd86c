using System.Text;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Mqtt.Connections;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;
using Bayou.Records.Retries;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.Mqtt;

/// <summary>Messages that wait for a stream which the test plays. Each call to that stream takes a minute of the clock, and there are no pauses.</summary>
public sealed class HeldBackPublishesTests
{
    private readonly Surroundings _around = new();
    private readonly HeldBackPublishes _held;

    public HeldBackPublishesTests() => _held = new(_around, new RefusalNotes(), new CallTimes { JobPause = TimeSpan.Zero }.AttachTo(_around.Time));

    [Theory, InlineData(PublishRefusal.LeadershipLost), InlineData(PublishRefusal.TooManyBytes)]
    public async Task Message_IsNotSentToAServerThatIsStillStarting(PublishRefusal first)
    {
        var absent = new PublishVerdict(Place: 0, PublishRefusal.LeadershipLost);
        _around.VerdictAt = minute => minute < 3 ? absent : minute < 6 ? absent with { IsInDoubt = true } : null;
        Add(first, "waits");
        await _around.Acknowledged.Task;
        Assert.Equal(["waits"], _around.Stored);
    }

    /// <summary>Adds a round whose last message has an acknowledgement.</summary>
    private void Add(PublishRefusal reason, params string[] subjects) => _held.TryAdd(
        [new AckPacket(PacketKind.PubAck, 1)],
        [.. subjects.Select((subject, place) => new RefusedPublish(place == subjects.Length - 1 ? 0 : -2, new(Place: 0, reason), _around, Hold(subject)))],
        since: null);

    private static HeldRecord Hold(string subject) => NewRecord.Of(Encoding.ASCII.GetBytes(subject), replyTo: [], messageId: [], headers: [], []).Hold();

    /// <summary>The connection and the stream.</summary>
    private sealed class Surroundings : IHeldPublisher, IPublishTarget
    {
        private int _minute;

        public FakeTimeProvider Time { get; } = new();

        public Func<int, PublishVerdict?> VerdictAt { get; set; } = static _ => null;

        public List<string> Stored { get; } = [];

        public TaskCompletionSource Acknowledged { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool TryAdd(StreamingConnection sender, in NewRecord message, ReadOnlySpan<byte> ackInbox)
        {
            if (Call() is { } verdict)
            {
                sender.Refusals!.Add(new(sender.Refusals.Ticket, verdict, this, message.Hold()));
            }
            else
            {
                Stored.Add(Encoding.ASCII.GetString(message.Subject));
            }

            sender.OnPublishesCompleted(1);
            return true;
        }

        public void SendSoon()
        {
            // Each message is answered as it is added.
        }

        public Task<bool> HasLeaderAsync() => Task.FromResult(Call() is not { Reason: PublishRefusal.LeadershipLost });

        public bool HoldsBack(RefusedPublish refused) => !refused.Verdict.IsInDoubt;

        public bool IsOutdated(RefusedPublish refused) => false;

        public ValueTask<HeldRecord?> RenewAsync(RefusedPublish refused, HeldSince? since) => new(refused.Message);

        public ReasonCode Judge(RefusedPublish refused, bool isAcknowledged) => throw new MqttException(ReasonCode.QuotaExceeded, "a message is in doubt");

        public void Acknowledge(AckPacket ack) => Acknowledged.TrySetResult();

        public void Fail(Exception exception) => Acknowledged.TrySetException(exception);

        private PublishVerdict? Call()
        {
            Time.Advance(TimeSpan.FromMinutes(1));
            return VerdictAt(++_minute);
        }
    }
}

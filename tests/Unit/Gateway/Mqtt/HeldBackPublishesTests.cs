using System.Text;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Mqtt.Connections;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;
using Bayou.Records.Retries;
using Bayou.TestKit;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.Mqtt;

/// <summary>Messages that wait for a stream which the test plays. Each call to that stream takes a minute of the clock, and there are no pauses.</summary>
public sealed class HeldBackPublishesTests
{
    private const ushort LastId = 9;

    private readonly Surroundings _around = new();
    private readonly HeldBackPublishes _held;

    public HeldBackPublishesTests() => _held = new(_around, new RefusalNotes(), new CallTimes { JobPause = TimeSpan.Zero }.AttachTo(_around.Time));

    [Theory, InlineData(PublishRefusal.LeadershipLost), InlineData(PublishRefusal.TooManyBytes)]
    public async Task Message_IsNotSentToAServerThatIsStillStarting(PublishRefusal first)
    {
        var absent = new PublishVerdict(Place: 0, PublishRefusal.LeadershipLost);
        _around.VerdictAt = minute => minute < 3 ? absent : minute < 6 ? absent with { IsInDoubt = true } : null;
        Add(first, LastId, "waits");
        Assert.Equal(["waits"], await _around.RunAsync());
    }

    /// <summary>The mark of a cleared topic lasts ten minutes, and only the first message is tried while there is no room.</summary>
    [Theory, InlineData(1), InlineData(HeldBackPublishes.MaxCount)]
    public async Task RetainedMessageBehindOthers_IsGivenUp_WhileItsTopicShowsThatItWasCleared(int otherCount)
    {
        _around.VerdictAt = static minute => minute < 30 ? new(Place: 0, PublishRefusal.TooManyBytes) : null;
        _around.IsCleared = static (subject, minute) => subject == "cleared" && minute is >= 5 and < 15;
        Add(PublishRefusal.TooManyBytes, id: 1, [.. Enumerable.Repeat("other", otherCount)]);
        Add(PublishRefusal.None, LastId, "cleared", "last");
        Assert.Equal(["other", "last"], (await _around.RunAsync()).Distinct());
    }

    [Fact]
    public void MessagesOfOneRound_AllWait_IfTheEarlierOnesAreStoredMeanwhile()
    {
        var notes = new RefusalNotes { Ticket = 0 };
        notes.HoldBack([new RefusedPublish(Ticket: 0, default, _around, Hold("waits"))]);
        notes.BeginRun();
        notes.HoldBack([]);
        Assert.True(notes.IsHeldBack(_around));
        notes.BeginRun();
        Assert.False(notes.IsHeldBack(_around));
    }

    [Fact]
    public async Task MessagesOfALostStream_KeepTheirOrder_IfTheSuccessorAppearsWhileTheyAreLookedAt()
    {
        var lost = new LostStream(successor: _around);
        string[] subjects = ["first", "second", "third"];
        AddWithPauses(lost, PublishRefusal.TooManyMessages, subjects);
        Assert.Equal(subjects, await _around.RunAsync());
    }

    [Fact]
    public async Task SuccessorHasItsWholeTime_IfTheStreamHadGotItsSubjectBack()
    {
        AddWithPauses(new LostStream(successor: _around) { GetsSubjectBack = true }, PublishRefusal.TooManyMessages, "waits");
        Assert.Equal(["waits"], await _around.RunAsync());
    }

    [Fact]
    public async Task MessageThatHasMerelyMetTheDeletion_WaitsForNoSuccessor()
    {
        AddWithPauses(new LostStream(successor: _around), PublishRefusal.ChannelEnded, "passes");
        Assert.Empty(await _around.RunAsync());
    }

    /// <summary>Real pauses let the tries for one stream pass those for another. The test's clock still says how long a message has waited.</summary>
    private void AddWithPauses(LostStream lost, PublishRefusal reason, params string[] subjects) =>
        new HeldBackPublishes(_around, new RefusalNotes(), new RealPauses(_around.Time)).Add(
            [new AckPacket(PacketKind.PubAck, LastId)],
            [.. subjects.Select(one => new RefusedPublish(Ticket: 0, new(Place: 0, reason), lost, Hold(one)))],
            since: null);

    /// <summary>Adds a round whose last message has an acknowledgement.</summary>
    private void Add(PublishRefusal reason, ushort id, params string[] subjects) => _held.Add(
        [new AckPacket(PacketKind.PubAck, id)],
        [.. subjects.Select((subject, place) => new RefusedPublish(place == subjects.Length - 1 ? 0 : -2, new(Place: 0, reason), _around, Hold(subject)))],
        new HeldSince(End: 0, DateTimeOffset.UnixEpoch));

    private static HeldRecord Hold(string subject) => NewRecord.Of(Encoding.ASCII.GetBytes(subject), replyTo: [], messageId: [], headers: [], []).Hold();

    /// <summary>A deleted stream whose successor is there from the second look on.</summary>
    private sealed class LostStream(Surroundings successor) : IPublishTarget, ISubjectCapture
    {
        private int _looks;
        private bool _isBack;

        /// <summary>Whether it first has its subject again for a minute, and is full then.</summary>
        public bool GetsSubjectBack { get; init; }

        public ISubjectCapture Capture => this;

        public bool Captures(ReadOnlySpan<byte> subject) => _isBack;

        public RefusedPublish? Redirect(RefusedPublish waiting, IPublisher publisher)
        {
            _isBack = ++_looks == 1 && GetsSubjectBack;
            return _looks <= (GetsSubjectBack ? 2 : 1) ? waiting : waiting with { Channel = successor };
        }

        public bool TryAdd(StreamingConnection sender, in NewRecord message, ReadOnlySpan<byte> ackInbox)
        {
            successor.Time.Advance(TimeSpan.FromMinutes(1));
            _isBack = false;
            sender.Refusals!.Add(new(sender.Refusals.Ticket, new(Place: 0, PublishRefusal.TooManyMessages), this, message.Hold()));
            sender.OnPublishesCompleted(1);
            return true;
        }

        public void SendSoon()
        {
            // Each message is answered as it is added.
        }

        public Task<bool> HasLeaderAsync() => Task.FromResult(true);
    }

    private sealed class RealPauses(TimeProvider clock) : TimeProvider
    {
        public override long TimestampFrequency => clock.TimestampFrequency;

        public override long GetTimestamp() => clock.GetTimestamp();
    }

    /// <summary>The connection and the stream.</summary>
    private sealed class Surroundings : IHeldPublisher, IPublishTarget
    {
        private readonly TaskCompletionSource _begun = new();
        private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly List<string> _stored = [];
        private int _minute;

        public FakeTimeProvider Time { get; } = new();

        public Func<int, PublishVerdict?> VerdictAt { get; set; } = static _ => null;

        public Func<string, int, bool> IsCleared { get; set; } = static (_, _) => false;

        /// <summary>Lets the tries begin, and returns the stored subjects once the last acknowledgement is sent.</summary>
        public async Task<List<string>> RunAsync()
        {
            _begun.SetResult();
            await _ended.Task.WaitAsync(Timeouts.Long);
            return _stored;
        }

        public bool TryAdd(StreamingConnection sender, in NewRecord message, ReadOnlySpan<byte> ackInbox)
        {
            if (Call() is { } verdict)
            {
                sender.Refusals!.Add(new(sender.Refusals.Ticket, verdict, this, message.Hold()));
            }
            else
            {
                _stored.Add(Encoding.ASCII.GetString(message.Subject));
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

        public async ValueTask<HeldRecord?> RenewAsync(RefusedPublish refused, HeldSince? since, DateTimeOffset heldAt, RefusalNotes notes)
        {
            await _begun.Task;
            return IsCleared(Encoding.ASCII.GetString(refused.Message!.Message.Subject), _minute) ? null : refused.Message;
        }

        public RefusedPublish? Redirect(RefusedPublish waiting) => waiting.Channel!.Capture!.Redirect(waiting, publisher: null!);

        public void OnStored(RefusedPublish refused, HeldSince since)
        {
            // No client subscribes here.
        }

        public ReasonCode Judge(RefusedPublish refused, bool isAcknowledged) => throw new MqttException(ReasonCode.QuotaExceeded, "a message is in doubt");

        public void Acknowledge(AckPacket ack)
        {
            if (ack.Id == LastId)
            {
                _ended.SetResult();
            }
        }

        public void Fail(Exception exception) => _ended.TrySetException(exception);

        private PublishVerdict? Call()
        {
            Time.Advance(TimeSpan.FromMinutes(1));
            return VerdictAt(++_minute);
        }
    }
}

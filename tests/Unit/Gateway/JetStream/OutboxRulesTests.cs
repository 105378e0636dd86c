using Bayou.Gateway.JetStream.LeafOutboxes;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.Peers.Leaves;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces.Streams;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Bayou.Unit.Gateway.JetStream;

/// <summary>The decisions of an outbox that depend on time, or on the order of answers.</summary>
public sealed class OutboxRulesTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private readonly FakeTimeProvider _time = new();

    [Fact]
    public void UnnamedStream_CountsAfterOneWait_AndThenAtOnce()
    {
        var rivals = new RivalStreams(_time);
        Assert.False(Send(rivals, 1, "HUB"));
        rivals.Conclude(1);
        Assert.True(rivals.HaveStored(1));
        Assert.True(Send(rivals, 2, "HUB"));
    }

    [Fact]
    public void UnnamedStream_WaitsForARivalThatHasAnsweredLate_ButOnlyForAMinuteOfSilence()
    {
        var rivals = new RivalStreams(_time);
        Send(rivals, 1, "DEPOT");
        rivals.Conclude(1);
        rivals.Note(1, new RemotePubAck { Stream = "HUB", Seq = 1 }, mayBeOfHub: true);

        Assert.False(Send(rivals, 2, "DEPOT"));
        rivals.Note(2, new RemotePubAck { Stream = "HUB", Error = ApiErrors.StreamStopped }, mayBeOfHub: true);
        _time.Advance(2 * Minute);
        rivals.Conclude(2);
        Assert.False(rivals.HaveStored(2));

        Send(rivals, 2, "DEPOT");
        rivals.Conclude(2);
        Assert.False(rivals.HaveStored(2));
        _time.Advance(Minute);
        rivals.Conclude(2);
        Assert.True(rivals.HaveStored(2));
    }

    [Fact]
    public void RefusedMessage_IsInTheWay_OnlyAfterAMinute_AndOnceALaterOneIsStored()
    {
        var refused = new RefusedMessages(_time);
        Assert.False(refused.Judge(Message(1, "full", 100)) || refused.IsProbeDue);
        _time.Advance(Minute);
        Assert.False(refused.Judge(Message(1, "full", 100)));
        Assert.True(refused.IsProbeDue);
        Assert.Equal([false, true, true], new[] { Message(2, "full", 100), Message(3, "full", 99), Message(4, "open", 500) }.Select(refused.MayPass));

        refused.NoteStored(Message(4, "open", 500));

        Assert.Equal([true, true, false], new[] { Message(1, "full", 100), Message(5, "full", 1), Message(6, "open", 500) }.Select(refused.Judge));
        refused.NoteStored(Message(1, "full", 100));
        Assert.False(refused.Judge(Message(7, "full", 100)) || refused.IsProbeDue);
    }

    [Fact]
    public void RefusedMessage_GetsAMinuteOfItsOwn_WhileAnotherIsAside()
    {
        var refused = new RefusedMessages(_time);
        refused.Judge(Message(1, "full", 100));
        _time.Advance(Minute);
        refused.NoteStored(Message(2, "open", 100));
        Assert.True(refused.Judge(Message(1, "full", 100)));

        Assert.False(refused.Judge(Message(3, "open", 100)) || refused.IsProbeDue);
        refused.NoteStored(Message(3, "open", 100));
        _time.Advance(Minute);
        refused.NoteStored(Message(5, "other", 100));
        Assert.False(refused.Judge(Message(4, "open", 100)) || refused.IsProbeDue);
        _time.Advance(Minute);
        Assert.True(refused.Judge(Message(4, "open", 100)));
    }

    [Fact]
    public void RivalThatHasGone_CostsOneMinuteForAllItsSubjects_AndOtherRivalsAreStillAwaited()
    {
        var rivals = new RivalStreams(_time);
        Assert.True(Conclude(1, "a", "HUB", "GONE") && Conclude(2, "b", "HUB", "GONE") && Conclude(3, "c", "HUB", "DEPOT"));
        Assert.False(Conclude(4, "a", "HUB"));
        _time.Advance(Minute);
        Assert.Equal([true, true, false], new[] { Conclude(4, "a", "HUB"), Conclude(5, "b", "HUB"), Conclude(6, "c", "DEPOT") });

        bool Conclude(ulong sequence, string subject, params string[] streams)
        {
            rivals.Expect(sequence, subject);
            Array.ForEach(streams, stream => rivals.Note(sequence, new RemotePubAck { Stream = stream, Seq = sequence }, mayBeOfHub: true));
            rivals.Conclude(sequence);
            return rivals.HaveStored(sequence);
        }
    }

    [Fact]
    public void PayloadLimit_StaysBelowAMessageThatHasEndedAConnection_ForAnHour()
    {
        var limit = new HubPayloadLimit(_time);
        limit.NoteAnnounced(1000);
        limit.NoteEnded("Stale Connection", largestBytes: 10);
        Assert.Equal(1000, limit.Bytes);
        limit.NoteEnded("Maximum Payload Violation", largestBytes: 500);
        limit.NoteAnnounced(1000);
        Assert.Equal(499, limit.Bytes);
        _time.Advance(60 * Minute);
        Assert.Equal(1000, limit.Bytes);
    }

    [Fact]
    public void RenamedForward_KeepsItsStream_AndSharesItWithNoOther()
    {
        ForwardOptions[] forwards = [new() { Name = "a", Subjects = ["x"] }, new() { Name = "b", Subjects = ["y"] }, new() { Subjects = ["z"] }];
        LeafRemote[] remotes = [.. forwards.Select(static forward => new LeafRemote { Account = "A", Forward = forward })];
        var former = new StreamConfig { Name = "$FORWARD", Subjects = ["x", "y"] };
        Assert.Equal(["$FORWARD", "$FORWARD_b"], forwards[..2].Select(forward => new OutboxOwners(remotes[..2], "A").Choose(forward, [former])));

        var kept = former with { Subjects = ["other"], Metadata = new Dictionary<string, string> { [OutboxOwners.OwnerKey] = "$FORWARD_a" } };
        Assert.Equal("$FORWARD", new OutboxOwners(remotes, "A").Choose(forwards[0], [kept]));
        Assert.Equal("$FORWARD_2", new OutboxOwners(remotes, "A").Choose(forwards[2], [kept]));
    }

    /// <summary>A forward is a name and a subject. The outboxes are <c>$FORWARD_x</c> with the subject <c>a</c>, and <c>$FORWARD_y</c> with <c>b</c>.</summary>
    [Theory]
    [InlineData("x:b y:a", "$FORWARD_y $FORWARD_x")]
    [InlineData("y:a z:b", "$FORWARD_x $FORWARD_y")]
    [InlineData("z:a x:c y:b", "$FORWARD_x $FORWARD_x_2 $FORWARD_y")]
    [InlineData("x:c y:*", "$FORWARD_x $FORWARD_y")]
    [InlineData("x:b", "$FORWARD_x")]
    public void WaitingMessages_GoWithTheirSubjects_UnlessTheyWouldStayBehind(string edited, string chosen)
    {
        StreamConfig[] outboxes = [new() { Name = "$FORWARD_x", Subjects = ["a"] }, new() { Name = "$FORWARD_y", Subjects = ["b"] }];
        var forwards = edited.Split(' ').Select(static one => new ForwardOptions { Name = one[..1], Subjects = [one[2..]] }).ToList();
        var owners = new OutboxOwners(forwards.ConvertAll(static forward => new LeafRemote { Account = "A", Forward = forward }), "A");

        Assert.Equal(chosen, string.Join(' ', forwards.Select(forward => owners.Choose(forward, outboxes))));
    }

    private static StoredMessage Message(ulong sequence, string subject, int bytes) => new(sequence, 9, subject, [], new byte[bytes]);

    /// <summary>Sends a message that one stream stores, and returns whether that counts.</summary>
    private static bool Send(RivalStreams rivals, ulong sequence, string stream)
    {
        rivals.Expect(sequence, "trips");
        rivals.Note(sequence, new RemotePubAck { Stream = stream, Seq = sequence }, mayBeOfHub: true);
        return rivals.HaveStored(sequence);
    }
}

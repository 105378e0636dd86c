using System.Collections.Concurrent;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Stan.Wire;
using Bayou.Grains.Interfaces;
using Bayou.Records;
using Google.Protobuf;

namespace Bayou.Gateway.Stan.Partitioning;

/// <summary>
/// Detects whether another server with the same cluster id owns one of this server's channels. Servers ask each other with NATS Streaming's messages, at their
/// start and whenever a route is established.
/// </summary>
public sealed class PartitionCheck : IInternalSubscriber
{
    /// <summary>Room for what a message holds besides the list.</summary>
    private const int HeaderBytes = 256;

    /// <summary>
    /// Pause before the question is repeated. A server that has just connected may miss the question, because subscriptions are exchanged only after the route
    /// is established.
    /// </summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    private const int Questions = 4;

    private readonly Partition _partition;
    private readonly SubjectRouter _router;
    private readonly InternalPublishers _replies;
    private readonly TimeProvider _time;
    private readonly string _serverId;
    private readonly byte[] _subject;
    private readonly List<byte[]> _questions;
    private volatile bool _isServing;

    public PartitionCheck(
        Partition partition, StreamingOptions options, GatewayOptions gateway, ServerIdentity identity, SubjectRouter router, TimeProvider time)
    {
        _partition = partition;
        _router = router;
        _replies = new InternalPublishers(router);
        _time = time;
        _serverId = identity.Id;
        _subject = Encoding.UTF8.GetBytes($"_STAN.part.{options.ClusterId}");
        _questions = [.. ChannelList.Encode(partition.Channels, gateway.MaxPayloadBytes - HeaderBytes).Select(Message)];
        router.Subscribe(_subject, this, scope: InterestScope.Cluster);
    }

    /// <summary>Asks all servers for one second, and returns the conflicts that they report.</summary>
    public async Task<IReadOnlyList<PartitionConflict>> FindConflictsAsync(CancellationToken cancellation = default)
    {
        // An answer can end this server, so it does not come under _INBOX, where every streaming client may publish, and counts for one check only.
        byte[] inbox = [.. _subject, (byte)'.', .. Encoding.ASCII.GetBytes(Chance.SecretHex(32))];
        var answers = new Answers(this);
        var subscription = _router.Subscribe(inbox, answers, scope: InterestScope.Cluster);
        try
        {
            for (var i = 0; i < Questions; i++)
            {
                foreach (var question in _questions)
                {
                    _replies.Send(_subject, inbox, question);
                }

                await Task.Delay(Pause, _time, cancellation);
            }
        }
        finally
        {
            _router.Unsubscribe(subscription);
        }

        return [.. answers.Conflicts.Distinct()];
    }

    /// <summary>Whether this server must stop when it shares a channel with the given server. Both reach the same result, so the other goes on.</summary>
    public bool MustYieldTo(string serverId) => string.CompareOrdinal(_serverId, serverId) > 0;

    /// <summary>
    /// Starts to object to other servers that claim this server's channels. Before this call the server keeps silent, so that of two servers the one already
    /// serving stays.
    /// </summary>
    public void Serve() => _isServing = true;

    void IInternalSubscriber.OnMessage(in PublishedMessage message)
    {
        if (_isServing && !message.ReplyTo.IsEmpty && TryRead(message.Payload, out var control) && ChannelList.TryDecode(control.Data.Span, out var others))
        {
            _replies.Send(message.ReplyTo, replyTo: [], Message(Encoding.UTF8.GetBytes(_partition.FindConflict(others) ?? string.Empty)));
        }
    }

    void IInternalSubscriber.OnReadCompleted(IPublisher publisher)
    {
        // Nothing to flush: each message is handled on arrival.
    }

    private byte[] Message(byte[] data) => new CtrlMsg
    {
        MsgType = CtrlMsg.Types.Type.Partitioning,
        ServerID = _serverId,
        Data = ByteString.CopyFrom(data),
    }.ToByteArray();

    /// <summary>Reads a question or an answer of another server.</summary>
    private bool TryRead(ReadOnlySpan<byte> payload, out CtrlMsg control)
    {
        try
        {
            control = CtrlMsg.Parser.ParseFrom(payload);
            return control.MsgType == CtrlMsg.Types.Type.Partitioning && control.ServerID != _serverId;
        }
        catch (InvalidProtocolBufferException)
        {
            control = new CtrlMsg();
            return false;
        }
    }

    /// <summary>Collects the answers to one check.</summary>
    private sealed class Answers(PartitionCheck check) : IInternalSubscriber
    {
        public ConcurrentQueue<PartitionConflict> Conflicts { get; } = new();

        public void OnMessage(in PublishedMessage message)
        {
            if (check.TryRead(message.Payload, out var answer) && !answer.Data.IsEmpty)
            {
                Conflicts.Enqueue(new PartitionConflict(answer.Data.ToStringUtf8(), answer.ServerID));
            }
        }

        public void OnReadCompleted(IPublisher publisher)
        {
            // Nothing to flush: each answer is taken on arrival.
        }
    }
}

/// <summary>A channel or pattern that both this server and another claim. The text is NATS Streaming's.</summary>
public sealed record PartitionConflict(string Channel, string ServerId)
{
    public override string ToString() => $"channel \"{Channel}\" causes conflict with channels on server \"{ServerId}\"";
}

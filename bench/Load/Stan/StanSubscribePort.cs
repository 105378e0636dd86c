using System.Text;
using Bayou.Load.Logs;
using Bayou.Load.Nats;
using Bayou.Load.Protocol;

namespace Bayou.Load.Stan;

/// <summary>
/// Receives from a STAN channel and acknowledges each message, as the common clients do when left alone.
/// The channel's sequence numbers must follow each other without a gap, unless the port has the members of a queue group.
/// </summary>
public sealed class StanSubscribePort : ISubscribePort
{
    private readonly StanSession _session;
    private readonly byte[] _channel;

    /// <summary>The beginning of an ack for each subscription; their sids follow each other.</summary>
    private readonly byte[][] _ackStarts;
    private readonly int _firstSid;
    private ulong _lastSequence;

    /// <summary>With <paramref name="members"/> it is a new queue group of so many; with 0 a plain subscription.</summary>
    public StanSubscribePort(StanSession session, string channel, int maxInFlight, LogStart start, int members = 0)
    {
        _session = session;
        _channel = new ProtobufWriter().Field(1, channel).ToArray();
        _ackStarts = new byte[Math.Max(1, members)][];
        IsOrdered = members == 0;
        var (group, position) = (IsOrdered ? "" : UniqueName.Subject(), start == LogStart.First ? StartPosition.First : StartPosition.NewOnly);
        for (var i = 0; i < _ackStarts.Length; i++)
        {
            var inbox = UniqueName.Inbox();
            _firstSid = session.Connection.Subscribe(inbox) - i;
            _ackStarts[i] = Encoding.UTF8.GetBytes($"PUB {session.Subscribe(channel, inbox, maxInFlight, position, group: group)} ");
        }
    }

    public bool IsOrdered { get; }

    public NatsConnection Connection => _session.Connection;

    public bool TryAccept(in Message message, OutputBuffer acks, out ReadOnlySpan<byte> payload)
    {
        payload = default;
        if ((uint)(message.Sid - _firstSid) >= (uint)_ackStarts.Length)
        {
            return _session.TryAnswerHeartbeat(message) ? false : throw new LoadException("Something else than a message arrived at a subscriber.");
        }

        ulong sequence = 0;
        var fields = new ProtobufReader(message.Payload);
        while (fields.Next())
        {
            switch (fields.Field)
            {
                case 1: sequence = fields.Number; break;
                case 4: payload = fields.Bytes; break;
                case 6: throw new LoadException($"Message {sequence} was redelivered although it was acknowledged in time.");
                default: break;
            }
        }

        CheckSequence(sequence);
        WriteAck(acks, _ackStarts[message.Sid - _firstSid], sequence);
        return true;
    }

    public void Close() => _session.Close();

    private void CheckSequence(ulong sequence)
    {
        if (sequence == 0 || (IsOrdered && _lastSequence != 0 && sequence != _lastSequence + 1))
        {
            throw new LoadException($"Sequence {sequence} followed {_lastSequence}.");
        }

        _lastSequence = sequence;
    }

    // PUB <ack inbox> <bytes>, then Ack { 1: channel, 2: sequence }. The size has two digits or more only for long channel names.
    private void WriteAck(OutputBuffer acks, byte[] ackStart, ulong sequence)
    {
        var size = _channel.Length + 1 + Varint.Size(sequence);
        Span<byte> digits = stackalloc byte[8];
        size.TryFormat(digits, out var digitCount);
        var target = acks.Take(ackStart.Length + digitCount + 2 + size + 2);
        ackStart.CopyTo(target);
        target = target[ackStart.Length..];
        digits[..digitCount].CopyTo(target);
        target = target[digitCount..];
        "\r\n"u8.CopyTo(target);
        target = target[2..];
        _channel.CopyTo(target);
        target = target[_channel.Length..];
        target[0] = 2 << 3;
        var end = 1 + Varint.Write(target[1..], sequence);
        "\r\n"u8.CopyTo(target[end..]);
    }
}

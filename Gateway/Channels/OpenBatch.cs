using System.Buffers.Binary;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Records;

namespace Bayou.Gateway.Channels;

/// <summary>Publishes to one channel that go in one call: the records, and the ack inbox and message id of each. Instances are reused.</summary>
/// <param name="encryption">What the store hides of its messages.</param>
/// <param name="isKept">Whether the records stay in this process.</param>
internal sealed class OpenBatch(RecordEncryption encryption, bool isKept)
{
    /// <summary>
    /// Size of the two lengths that precede each inbox and id. An inbox is never stored, so it may be as long as <c>max_control_line</c> allows.
    /// </summary>
    private const int LengthBytes = sizeof(int) + sizeof(ushort);

    private readonly RecordBatchBuilder _records = new(encryption, isKept);
    private readonly List<Sender> _senders = [];
    private byte[] _acks = new byte[256];
    private ReadOnlyMemory<byte> _sent;
    private int _ackBytes;

    public int Count => _records.Count;

    public int Length => _records.Length;

    /// <summary>Number of publishes in the batch, whether it is open or sent.</summary>
    public int PublishCount => _senders.Sum(static sender => sender.Count);

    /// <summary>Senders in the order of the publishes; a sender may appear more than once.</summary>
    public IReadOnlyList<Sender> Senders => _senders;

    /// <summary>Sum of the <see cref="NewRecord.Cost"/> of its messages.</summary>
    public long Cost { get; private set; }

    /// <summary>Set once the call was answered.</summary>
    public PublishResult? Result { get; set; }

    /// <summary>Writes the acks of this batch in place of the publisher's writer; null for none.</summary>
    public IPubAckWriter? Acks { get; set; }

    /// <inheritdoc cref="RecordBatch.IsSeries"/>
    public bool IsSeries { get; set; }

    public void Add(StreamingConnection sender, in NewRecord message, ReadOnlySpan<byte> ackInbox)
    {
        _records.Add(message);
        AddAck(ackInbox, message.MessageId);
        Cost += message.Cost;
        if (_senders.Count > 0 && _senders[^1] is var last && last.Connection == sender)
        {
            _senders[^1] = new Sender(sender, last.Count + 1, last.Cost + message.Cost);
        }
        else
        {
            _senders.Add(new Sender(sender, 1, message.Cost));
        }
    }

    public Memory<byte> Build(ulong producerId, ulong number, int ahead)
    {
        var batch = _records.Build(producerId, number, (uint)ahead);
        _sent = batch;
        return Mark(batch);
    }

    /// <summary>Copies the batch for a resend, because the receiver of the first call may still be using the original buffer.</summary>
    public Memory<byte> Rebuild(int ahead)
    {
        Memory<byte> copy = _sent.ToArray();
        RecordBatchStamp.SetAhead(copy, (uint)ahead);
        return Mark(copy);
    }

    /// <summary>Reads the messages of a batch that was sent, from a place on.</summary>
    public RecordBatch.Enumerator ReadSent(int place) => RecordBatch.TryRead(_sent, out var batch) == RecordBatchError.None
        ? batch.From(batch.BaseSequence + (ulong)place)
        : throw new InvalidDataException("A batch that was sent cannot be read again.");

    /// <summary>Returns the ack inboxes and message ids of the next <c>count</c> publishes, encoded for <see cref="TryTakeAck"/>.</summary>
    public ReadOnlySpan<byte> TakeAcks(ref int position, int count)
    {
        ReadOnlySpan<byte> rest = _acks.AsSpan(position, _ackBytes - position);
        var all = rest;
        while (count-- > 0)
        {
            TryTakeAck(ref rest, out _, out _);
        }

        position = _ackBytes - rest.Length;
        return all[..^rest.Length];
    }

    /// <summary>Takes a sender's publishes out of this batch's count: a deferred answer will ack them and tell the sender that they are completed.</summary>
    public void LeaveToOthers(int sender) => _senders[sender] = _senders[sender] with { Count = 0 };

    /// <summary>Reads the ack inbox and message id of the next publish, in the order in which the publishes were added.</summary>
    public static bool TryTakeAck(ref ReadOnlySpan<byte> acks, out ReadOnlySpan<byte> ackInbox, out ReadOnlySpan<byte> messageId)
    {
        if (acks.IsEmpty)
        {
            ackInbox = default;
            messageId = default;
            return false;
        }

        var inboxLength = BinaryPrimitives.ReadInt32LittleEndian(acks);
        var idLength = BinaryPrimitives.ReadUInt16LittleEndian(acks[sizeof(int)..]);
        ackInbox = acks.Slice(LengthBytes, inboxLength);
        messageId = acks.Slice(LengthBytes + inboxLength, idLength);
        acks = acks[(LengthBytes + inboxLength + idLength)..];
        return true;
    }

    /// <summary>Tells the connections that their publishes are completed, and empties the batch. Call once every publish is answered.</summary>
    public void Finish()
    {
        foreach (var sender in _senders)
        {
            sender.Connection.OpenPublishes?.Remove(sender.Cost, areRefused: Result?.Error is not null);
            sender.Connection.OnPublishesCompleted(sender.Count);
        }

        _senders.Clear();
        Cost = 0;
        _ackBytes = 0;
        _sent = default;
        Result = null;
        Acks = null;
        IsSeries = false;
    }

    private Memory<byte> Mark(Memory<byte> batch)
    {
        if (IsSeries)
        {
            RecordBatchStamp.MarkSeries(batch);
        }

        return batch;
    }

    private void AddAck(ReadOnlySpan<byte> ackInbox, ReadOnlySpan<byte> messageId)
    {
        var needed = LengthBytes + ackInbox.Length + messageId.Length;
        if (_acks.Length - _ackBytes < needed)
        {
            Array.Resize(ref _acks, Math.Max(_ackBytes + needed, _acks.Length * 2));
        }

        var rest = _acks.AsSpan(_ackBytes);
        BinaryPrimitives.WriteInt32LittleEndian(rest, ackInbox.Length);
        BinaryPrimitives.WriteUInt16LittleEndian(rest[sizeof(int)..], (ushort)messageId.Length);
        ackInbox.CopyTo(rest[LengthBytes..]);
        messageId.CopyTo(rest[(LengthBytes + ackInbox.Length)..]);
        _ackBytes += needed;
    }

    /// <summary>Publishes that follow each other and have the same sender.</summary>
    public readonly record struct Sender(StreamingConnection Connection, int Count, long Cost);
}

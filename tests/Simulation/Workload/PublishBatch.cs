using Bayou.Records;

namespace Bayou.Simulation.Workload;

/// <summary>Messages that a gateway sends together, under one number for all tries.</summary>
internal sealed class PublishBatch
{
    private readonly List<OutgoingMessage> _messages = [];

    public ulong Number { get; set; }

    public int Count => _messages.Count;

    public int Bytes { get; private set; }

    /// <summary>Time at which the gateway gives it up.</summary>
    public TimeSpan Deadline { get; set; }

    /// <summary>Number of the current try, from 1; an answer to an earlier one that settles nothing is ignored.</summary>
    public int Tries { get; set; }

    public IReadOnlyList<OutgoingMessage> Messages => _messages;

    public byte[] FirstPayload => _messages[0].Payload;

    public void Add(OutgoingMessage message)
    {
        _messages.Add(message);
        Bytes += message.Payload.Length;
    }

    /// <summary>
    /// Encodes the batch as a gateway does. Each try needs a fresh copy: the leader stamps it in place, and the batches ahead of it may have changed.
    /// </summary>
    public byte[] Encode(ulong origin, int ahead)
    {
        var builder = new RecordBatchBuilder(RecordEncryption.None);
        foreach (var message in _messages)
        {
            builder.Add(NewRecord.Of(message.Subject, replyTo: [], message.Id, message.Headers, message.Payload));
        }

        return builder.Build(origin, Number, (uint)ahead).ToArray();
    }
}

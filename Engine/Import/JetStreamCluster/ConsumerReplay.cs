using Bayou.Import.Blocks;
using Bayou.Import.JetStream;

namespace Bayou.Import.JetStreamCluster;

/// <summary>Brings the progress of a consumer up to date with its Raft log. Entries that its file has already change nothing.</summary>
internal static class ConsumerReplay
{
    /// <param name="state">The progress in the consumer's file.</param>
    /// <param name="log">Its log.</param>
    /// <param name="consumer">Its settings.</param>
    /// <param name="acknowledged">Takes the sequence of each ack in the log.</param>
    /// <exception cref="InvalidDataException">An entry is malformed, or of an unknown kind.</exception>
    public static ConsumerFile? Apply(ConsumerFile? state, IEnumerable<LogEntry> log, Description consumer, List<ulong> acknowledged)
    {
        var (policy, limit) = (consumer.Config.Text("ack_policy"), (ulong)consumer.Config.Number("max_deliver"));
        foreach (var entry in log)
        {
            if (entry.IsSnapshot)
            {
                state = entry.Data.Length > 0 && ConsumerFile.Read(entry.Data) is { LastSent: > 0 } whole ? whole : state;
                continue;
            }

            var operation = entry.Operation;
            var reader = new FieldReader(entry.Body);
            switch (operation)
            {
                case Operation.Delivered:
                    var (delivery, sequence, count) = (reader.ReadNumber(), reader.ReadNumber(), reader.ReadNumber());
                    Deliver(state ??= new(), delivery, sequence, count, policy != "none", limit);
                    if (state.Pending.Contains(sequence))
                    {
                        state.WaitsBegun[sequence] = reader.ReadSigned() / 1_000_000_000;
                    }

                    break;
                case Operation.Acknowledged:
                    reader.ReadNumber();
                    acknowledged.Add(reader.ReadNumber());
                    Acknowledge(state ??= new(), acknowledged[^1], isOfAll: policy != "explicit");
                    break;
                case Operation.Skip:
                    state ??= new();
                    state.LastSent = Math.Max(state.LastSent, Math.Max(1, reader.ReadUInt64()) - 1);
                    break;
                case Operation.Reset:
                    state = new ConsumerFile { LastSent = Math.Max(1, reader.ReadUInt64()) - 1 };
                    break;
                case Operation.AddRequest or Operation.RemoveRequest:
                    break;
                default:
                    throw entry.Unknown();
            }
        }

        return state;
    }

    private static void Deliver(ConsumerFile state, ulong delivery, ulong sequence, ulong count, bool hasAcks, ulong limit)
    {
        if (hasAcks && sequence > state.LastSent)
        {
            state.Pending.Add(sequence);
        }

        if (count > 1 && state.Pending.Contains(sequence))
        {
            state.Redeliveries[sequence] = Math.Max(count - 1, state.Redeliveries.GetValueOrDefault(sequence));
        }

        // A count beyond the limit says that the message is given up.
        if (limit > 0 && count > limit)
        {
            state.Pending.Remove(sequence);
        }

        (state.Deliveries, state.LastSent) = (Math.Max(state.Deliveries, delivery), Math.Max(state.LastSent, sequence));
    }

    private static void Acknowledge(ConsumerFile state, ulong sequence, bool isOfAll)
    {
        while (isOfAll && state.Pending.Count > 0 && state.Pending.Min is var oldest && oldest < sequence)
        {
            Acknowledge(state, oldest, isOfAll: false);
        }

        state.Pending.Remove(sequence);
        state.WaitsBegun.Remove(sequence);
        state.Redeliveries.Remove(sequence);
    }
}

namespace Bayou.Import.Blocks;

/// <summary>
/// The progress of a consumer as nats-server keeps it in <c>o.dat</c>. After a magic byte and the version come varints: the floor of acks and the last
/// delivery, each as a number of deliveries and a sequence; the pending messages; the counts of redeliveries. Sequences in the lists are relative to the floor.
/// </summary>
public sealed class ConsumerFile
{
    private const byte Magic = 22;

    /// <summary>All deliveries up to this number are acknowledged.</summary>
    public ulong AckedDeliveries { get; set; }

    /// <summary>All messages up to this sequence are acknowledged or given up.</summary>
    public ulong AckedSequence { get; set; }

    public ulong Deliveries { get; set; }

    /// <summary>The consumer goes on after this sequence.</summary>
    public ulong LastSent { get; set; }

    /// <summary>Sequences of the messages that wait for their acks.</summary>
    public SortedSet<ulong> Pending { get; } = [];

    /// <summary>
    /// When the ack wait of each pending message began, in Unix seconds. A delayed nak moves this time so that the wait ends with the delay.
    /// </summary>
    public Dictionary<ulong, long> WaitsBegun { get; } = [];

    /// <summary>Deliveries beyond the first one, by sequence. A message that is counted here and is not pending was given up.</summary>
    public Dictionary<ulong, ulong> Redeliveries { get; } = [];

    /// <summary>Whether some bytes begin like such a file. No protobuf message does.</summary>
    public static bool IsOne(ReadOnlySpan<byte> bytes) => bytes is [Magic, ..];

    /// <exception cref="InvalidDataException">The file is damaged, or of an unknown version.</exception>
    public static ConsumerFile Read(ReadOnlySpan<byte> file)
    {
        if (file is not [Magic, var version, .. var rest])
        {
            throw new InvalidDataException("the position of a consumer is damaged");
        }

        if (version is not (1 or 2))
        {
            throw new InvalidDataException($"the position of a consumer has version {version}, which is not known");
        }

        var reader = new FieldReader(rest);
        var state = new ConsumerFile
        {
            AckedDeliveries = reader.ReadNumber(),
            AckedSequence = reader.ReadNumber(),
            Deliveries = reader.ReadNumber(),
            LastSent = reader.ReadNumber(),
        };
        if (version == 1)
        {
            state.Deliveries += Math.Max(1, state.AckedDeliveries) - 1;
            state.LastSent += Math.Max(1, state.AckedSequence) - 1;
        }

        var pending = reader.ReadNumber();
        var baseTime = pending > 0 ? reader.ReadSigned() : 0;
        for (; pending > 0; pending--)
        {
            var sequence = state.AckedSequence + reader.ReadNumber();
            state.Pending.Add(sequence);

            // Version 2 has the number of the delivery, and counts its time backwards.
            reader.SkipNumbers(version - 1);
            state.WaitsBegun[sequence] = version == 1 ? baseTime + reader.ReadSigned() : baseTime - reader.ReadSigned();
        }

        for (var count = reader.ReadNumber(); count > 0; count--)
        {
            // A sequence below the floor wraps around.
            state.Redeliveries[unchecked(state.AckedSequence + reader.ReadNumber())] = reader.ReadNumber();
        }

        return state;
    }

    /// <summary>Makes a file of version 2. The pending messages count as the deliveries that follow the floor.</summary>
    public byte[] Write()
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        writer.Write([Magic, 2]);
        Add(AckedDeliveries, AckedSequence, Deliveries, LastSent, (ulong)Pending.Count);
        if (Pending.Count > 0)
        {
            // The time from which the others count.
            Add(0);
        }

        foreach (var (place, sequence) in Pending.Index())
        {
            var time = -WaitsBegun.GetValueOrDefault(sequence);
            Add(unchecked(sequence - AckedSequence), (ulong)place + 1, unchecked((ulong)((time << 1) ^ (time >> 63))));
        }

        Add((ulong)Redeliveries.Count);
        foreach (var (sequence, count) in Redeliveries)
        {
            Add(unchecked(sequence - AckedSequence), count);
        }

        return bytes.ToArray();

        void Add(params ReadOnlySpan<ulong> numbers)
        {
            foreach (var number in numbers)
            {
                writer.Write7BitEncodedInt64(unchecked((long)number));
            }
        }
    }
}

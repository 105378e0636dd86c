using System.Buffers;

namespace Bayou.Records;

/// <summary>Collects records of stored batches into a <see cref="PackedBatch"/>. Can be reused after each build.</summary>
public sealed class PackedBatchBuilder
{
    private readonly List<(ulong Sequence, long Timestamp, bool IsCounted)> _table = [];
    private readonly ArrayBufferWriter<byte> _records = new();

    /// <summary>Records added since the last <see cref="Build"/>.</summary>
    public int Count => _table.Count;

    /// <summary>Current size of the packed batch, in bytes.</summary>
    public int Length => PackedBatch.Measure(_table.Count, _records.WrittenCount);

    /// <summary>Adds a record unchanged; records must come in sequence order. An uncounted record never held a message.</summary>
    public void Add(in Record record, bool isCounted)
    {
        _table.Add((record.Sequence, record.Timestamp, isCounted));
        _records.Write(record.Bytes);
    }

    /// <summary>Writes the packed batch, covering the sequences from first to last, into <see cref="Length"/> bytes, and starts a new one.</summary>
    public void Build(Span<byte> target, ulong first, ulong last)
    {
        PackedBatch.Write(target[..Length], first, last, _table, _records.WrittenSpan);
        _table.Clear();
        _records.ResetWrittenCount();
    }
}

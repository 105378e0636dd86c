using Bayou.Records;

namespace Bayou.Storage.Postgres;

/// <summary>A group's row, which holds its state at the last checkpoint.</summary>
internal sealed record GroupRow(
    GroupId Group, StoredHardState HardState, ulong AppliedIndex, ulong AppliedTerm, ReadOnlyMemory<byte> State, MessageRange Messages)
{
    /// <summary>The compactions that entries up to the checkpoint have ordered, and that are still to be done. No start applies those entries again.</summary>
    public IReadOnlyList<CompactionOrder> Orders { get; init; } = [];

    /// <summary>The row stays until the sweeper has removed the group's other rows.</summary>
    public bool IsDeleted { get; init; }

    /// <inheritdoc cref="RecoveredGroup.LostCount"/>
    public ulong LostCount { get; init; }

    public static List<CompactionOrder> DecodeOrders(ReadOnlySpan<byte> bytes)
    {
        var orders = new List<CompactionOrder>();
        for (; !bytes.IsEmpty; bytes = bytes[orders[^1].EncodedBytes..])
        {
            orders.Add(CompactionOrder.Decode(bytes));
        }

        return orders;
    }

    public byte[] EncodeOrders()
    {
        var (bytes, at) = (new byte[Orders.Sum(static order => order.EncodedBytes)], 0);
        foreach (var order in Orders)
        {
            order.Encode(bytes.AsSpan(at));
            at += order.EncodedBytes;
        }

        return bytes;
    }
}

using System.Buffers.Binary;
using Bayou.Grains.Metadata;
using Bayou.Grains.Metadata.Log;
using Bayou.Grains.Replicas;
using Google.Protobuf;
using Microsoft.Extensions.Logging;

namespace Bayou.Grains.Sessions;

/// <summary>
/// Keeps what the channels cannot remember of a durable wildcard subscription: when it began. Channels created since then belong to it from their first message
/// on, even those created while the durable was offline. Each durable is a row of the metadata: <c>u64 newest group then, i64 day of the last use</c>, little
/// endian.
/// </summary>
public sealed partial class WildcardDurables(ReplicaHost host, SessionDirectory sessions, TimeProvider time, ILogger<WildcardDurables> logger)
{
    /// <summary>How many there may be. They outlive their clients, and are read through one by one.</summary>
    private const int MaxCount = 10_000;

    private const string RowPrefix = "wildcard/";

    private long Today => DayOf(time.GetUtcNow());

    /// <summary>The keys of all such durables, for a backup.</summary>
    internal static List<string> KeysIn(MetadataStateMachine metadata) =>
        [.. metadata.Rows.Keys.Where(static key => key.StartsWith(RowPrefix, StringComparison.Ordinal)).Select(static key => key[RowPrefix.Length..])];

    /// <summary>The row of a durable from a backup. Groups have other numbers then; a channel that does not know the durable was created after it.</summary>
    internal static PutRow Restore(string durable, DateTimeOffset takenAt) =>
        new() { Key = RowPrefix + durable, Value = ByteString.CopyFrom(ValueOf(begunAt: 0, DayOf(takenAt))) };

    /// <summary>The newest group when the durable began; null if there is no such durable. The call counts as a use of the durable.</summary>
    public async Task<ulong?> ResumeAsync(string durable)
    {
        if (await host.Metadata.ReadRowAsync(RowPrefix + durable) is not { } row)
        {
            return null;
        }

        var begunAt = BinaryPrimitives.ReadUInt64LittleEndian(row.Value.Span);
        if (UsedOn(row) != Today)
        {
            await host.Metadata.PutRowAsync(RowPrefix + durable, row.Version, ValueOf(begunAt, Today));
        }

        return begunAt;
    }

    /// <summary>A durable begins; false if there are too many that are in use.</summary>
    public async Task<bool> TryBeginAsync(string durable, ulong newest)
    {
        if (!await TryMakeRoomAsync())
        {
            return false;
        }

        // Where another member of its group was faster, the row is there, and says nearly the same.
        await host.Metadata.PutRowAsync(RowPrefix + durable, expectedVersion: 0, ValueOf(newest, Today));
        return true;
    }

    /// <summary>Forgets a durable that was unsubscribed, unless another member of its group is there.</summary>
    public async Task EndAsync(string durable)
    {
        if (await host.Metadata.ReadRowAsync(RowPrefix + durable) is { } row && !(await ListUsedAsync()).Contains(durable))
        {
            await host.Metadata.RemoveRowAsync(RowPrefix + durable, row.Version);
        }
    }

    /// <summary>Where there are too many, the one goes whose clients have been away for the longest time.</summary>
    private async Task<bool> TryMakeRoomAsync()
    {
        var rows = await host.Metadata.ListRowsAsync(RowPrefix);
        if (rows.Count < MaxCount)
        {
            return true;
        }

        var used = await ListUsedAsync();
        var oldest = rows.Where(row => !used.Contains(row.Key[RowPrefix.Length..])).MinBy(static row => UsedOn(row.Value));
        if (oldest.Key is null)
        {
            return false;
        }

        LogForgotten(oldest.Key[RowPrefix.Length..], MaxCount);
        await host.Metadata.RemoveRowAsync(oldest.Key, oldest.Value.Version);
        return true;
    }

    private async Task<HashSet<string>> ListUsedAsync() =>
        [.. (await sessions.ListAsync()).Values.SelectMany(static session => session.Wildcards.Values).Select(static wildcard => wildcard.DurableKey)
            .OfType<string>()];

    private static long DayOf(DateTimeOffset moment) => moment.ToUnixTimeSeconds() / (24 * 60 * 60);

    private static byte[] ValueOf(ulong begunAt, long day)
    {
        var value = new byte[2 * sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(value, begunAt);
        BinaryPrimitives.WriteInt64LittleEndian(value.AsSpan(sizeof(ulong)), day);
        return value;
    }

    private static long UsedOn(MetadataRow row) =>
        row.Value.Length < 2 * sizeof(ulong) ? 0 : BinaryPrimitives.ReadInt64LittleEndian(row.Value.Span[sizeof(ulong)..]);

    [LoggerMessage(2113, LogLevel.Warning,
        "Limit of {Max} wildcard durables exceeded: {Durable}, offline for the longest time, will miss the beginning of new channels")]
    private partial void LogForgotten(string durable, int max);
}

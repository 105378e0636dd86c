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
/// endian. The groups of the channels on which an operator has deleted it follow, as <c>u64</c>; releases that do not know them pass over them.
/// </summary>
public sealed partial class WildcardDurables(ReplicaHost host, SessionDirectory sessions, TimeProvider time, ILogger<WildcardDurables> logger)
{
    /// <summary>Maximum number of wildcard durables. They outlive their clients, and their rows are scanned one by one.</summary>
    private const int MaxCount = 10_000;

    private const string RowPrefix = WildcardRow.Prefix;

    private const int HeadBytes = WildcardRow.HeadBytes;

    private long Today => DayOf(time.GetUtcNow());

    /// <summary>The keys of all such durables, for a backup.</summary>
    internal static List<string> KeysIn(MetadataStateMachine metadata) =>
        [.. metadata.Rows.Keys.Where(static key => key.StartsWith(RowPrefix, StringComparison.Ordinal)).Select(static key => key[RowPrefix.Length..])];

    /// <summary>
    /// The row for a durable restored from a backup. Groups get new numbers in a restore, so the row begins at 0: a channel that does not know the durable was
    /// created after it.
    /// </summary>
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
            byte[] value = [.. ValueOf(begunAt, Today), .. row.Value.Span[Math.Min(row.Value.Length, HeadBytes)..]];
            await host.Metadata.PutRowAsync(RowPrefix + durable, row.Version, value);
        }

        return begunAt;
    }

    /// <summary>Records a new durable. If another member of its queue group was faster, that row stays, and holds nearly the same values.</summary>
    public Task BeginAsync(string durable, ulong newest) => host.Metadata.PutRowAsync(RowPrefix + durable, expectedVersion: 0, ValueOf(newest, Today));

    /// <summary>Forgets the durable of a subscription that is being removed, unless another member of its queue group uses it and is not leaving.</summary>
    public async Task EndAsync(WildcardSubscription leaving)
    {
        if (leaving.DurableKey is { } durable && await host.Metadata.ReadRowAsync(RowPrefix + durable) is { } row
            && !(await ListUsedAsync(except: leaving)).Contains(durable))
        {
            await host.Metadata.RemoveRowAsync(RowPrefix + durable, row.Version);
        }
    }

    /// <summary>At the limit, removes the durable that has been offline longest; false if all are in use.</summary>
    public async Task<bool> TryMakeRoomAsync()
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

    private async Task<HashSet<string>> ListUsedAsync(WildcardSubscription? except = null) =>
    [
        .. (await sessions.ListAsync()).Values.SelectMany(static session => session.Wildcards.Values)
            .Where(wildcard => wildcard.Leaving is null && wildcard.Request.AckSecret != except?.Request.AckSecret)
            .Select(static wildcard => wildcard.DurableKey).OfType<string>(),
    ];

    private static long DayOf(DateTimeOffset moment) => moment.ToUnixTimeSeconds() / (24 * 60 * 60);

    private static byte[] ValueOf(ulong begunAt, long day)
    {
        var value = new byte[HeadBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(value, begunAt);
        BinaryPrimitives.WriteInt64LittleEndian(value.AsSpan(sizeof(ulong)), day);
        return value;
    }

    private static long UsedOn(MetadataRow row) =>
        row.Value.Length < HeadBytes ? 0 : BinaryPrimitives.ReadInt64LittleEndian(row.Value.Span[sizeof(ulong)..]);

    [LoggerMessage(2113, LogLevel.Warning,
        "Limit of {Max} wildcard durables exceeded: {Durable}, offline for the longest time, will miss the beginning of new channels")]
    private partial void LogForgotten(string durable, int max);
}

using Bayou.Records;
using Bayou.Storage.Postgres;
using Bayou.Storage.Segments;
using Bayou.Storage.Subjects;
using Xunit;

namespace Bayou.Unit.Storage;

/// <summary>Pins of a channel in PostgreSQL. Their bookkeeping needs no database.</summary>
public sealed class PostgresPinTests
{
    [Fact]
    public void PinsThatOverlap_HoldUpOnlyWhatCameAfterThem()
    {
        var messages = new MessageRange(First: 1, Last: 100, LastLogIndex: 100, Kept: 1);
        var log = new PostgresChannelLog(new GroupId(2), messages, table: null!, new TailCache(1 << 20), static _ => { });
        var older = log.Pin();
        log.TrimTo(10);
        log.Compact(logIndex: 101, first: 10, last: 100, floor: 10, new SequenceSet(), isErasure: false);
        var newer = log.Pin();
        log.TrimTo(20);
        Assert.Equal((1UL, false), (log.Messages.Kept, log.NextOrder(appliedIndex: 101) is not null));

        older.Dispose();
        Assert.Equal((10UL, true), (log.Messages.Kept, log.NextOrder(appliedIndex: 101) is not null));

        newer.Dispose();
        Assert.Equal(20UL, log.Messages.Kept);
    }
}

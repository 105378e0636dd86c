using Bayou.Records;

namespace Bayou.Storage.Postgres;

/// <summary>An entry of a channel's log that holds messages: a row of its own, which is where they stay.</summary>
internal readonly record struct MessageRow(GroupId Group, ulong LogIndex, ulong Term, RecordBatch Batch);

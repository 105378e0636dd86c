using Bayou.Grains.Importing;
using Bayou.Grains.Shared.Loading;

namespace Bayou.Hosting.Takeover;

/// <summary>Compares what nats-server had of a stream with what the new store has.</summary>
internal static class TakeoverReport
{
    private const int ShownRanges = 10;

    /// <summary>Says how the new stream differs from the messages that were read for it; null if it has them all.</summary>
    public static string? FindLoss(StreamTally tally)
    {
        var last = tally.Stream.Source.Messages?.LastSequence ?? 0;
        return new LoadCount((ulong)tally.Stored, tally.LastSequence).Judge(new LoadCount((ulong)tally.Found, last)) == LoadVerdict.Equal
            ? null
            : $"stream {tally.Stream.Source} cannot be taken over: its files have {tally.Found} messages up to sequence {last}, and the new one would have "
                + $"{tally.Stored} up to {tally.LastSequence}";
    }

    /// <summary>Says what <c>max_bytes</c> would do to the messages as they are stored; null if they fit.</summary>
    public static string? FindOverflow(StreamTally tally) => !tally.HasOutgrownLimit ? null
        : $"stream {tally.Stream.Source} cannot be taken over: its messages take {tally.Size.Bytes} bytes here and {tally.FoundBytes} in nats-server, so it "
            + $"would {(tally.Stream.Settings.DiscardsNew ? "take no publishes" : "drop the oldest")}. Raise its max_bytes to {tally.Size.Bytes} first";

    /// <summary>The line of the report for one stream, with the reason for each difference.</summary>
    public static string Describe(StreamTally tally, bool isDryRun)
    {
        var source = tally.Stream.Source;
        var had = source.Messages is { } messages ? $"had {messages.Count} messages up to sequence {messages.LastSequence}" : "left no file with messages";
        List<string> parts =
        [
            $"Stream {source}: nats-server {had}, consumers: {source.Consumers.Count}",
            $"Bayou {(isDryRun ? "would have" : "has")} {tally.Stored} up to sequence {tally.LastSequence}, consumers: {tally.Stream.Consumers.Count}",
        ];
        if (tally is { HasOutgrownLimit: true, Stream.Settings.DiscardsNew: false })
        {
            parts.Add($"Bytes beyond max_bytes, for which the first start drops the oldest messages: {tally.Size.Bytes - tally.Stream.Settings.MaxBytes}");
        }

        if (tally.Expired > 0)
        {
            parts.Add($"Past max_age: {tally.Expired}");
        }

        // Limits remove whole blocks, and the index learns of that later.
        if (source.Messages?.Count - tally.Found - tally.Expired is > 0 and var uncounted)
        {
            parts.Add($"Counted by nats-server's index, but in no block: {uncounted}");
        }

        if (source.Messages?.Vanished is [_, ..] vanished)
        {
            var ranges = string.Join(", ", vanished.Take(ShownRanges).Select(static range => $"{range.First} to {range.Last}"));
            parts.Add($"Deleted before a kill, or lost with their blocks: {ranges}{(vanished.Count > ShownRanges ? " and more" : "")}");
        }

        if (source.Messages?.DroppedInDoubt is var (first, final))
        {
            parts.Add($"Beyond a limit before a kill, or only now that removed messages are back: {first} to {final}");
        }

        if (source.Consumers.Count - tally.Stream.Consumers.Count is > 0 and var leftOut)
        {
            parts.Add($"Consumers that are temporary, serve a mirror or a source, or are named above: {leftOut}");
        }

        return string.Join(". ", parts);
    }
}

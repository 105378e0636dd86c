using System.Runtime.InteropServices;
using Bayou.Grains.Channels.Log;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Grains.Streams;
using Bayou.Import.JetStream;

namespace Bayou.Grains.Importing;

/// <summary>The last message that one of nats-server's streams has copied from each source, as its headers and its list of sources show it.</summary>
internal sealed class ImportedSources(StreamMessages? messages)
{
    private readonly Dictionary<string, LastCopied> _last = (messages?.Sources.Positions.Where(static saved => !CopyMarks.IsMark(saved.Key)) ?? [])
        .ToDictionary(
            static saved => saved.Key, saved => new LastCopied(saved.Value.Sequence, saved.Value.Identity, messages!.LastTimestamp, Highest: 0),
            StringComparer.Ordinal);

    public IEnumerable<SourcePosition> Positions => _last.Select(static source => new SourcePosition { Source = source.Key, Sequence = source.Value.Sequence });

    /// <summary>The default if nothing shows a position. Streams that nats-server 2.9 wrote know a source by its name alone.</summary>
    public LastCopied Find(StreamSource source) => _last.TryGetValue(source.Key, out var last) ? last : _last.GetValueOrDefault(source.Name);

    /// <summary>Notes the next message of the stream.</summary>
    public void Note(ReadOnlySpan<byte> headers, ulong sequence, long timestamp)
    {
        if (!SourceHeader.TryRead(headers, out var key, out var position))
        {
            return;
        }

        ref var last = ref CollectionsMarshal.GetValueRefOrAddDefault(_last, key, out _);
        if (sequence >= messages!.Sources.Next || !messages.Sources.Positions.ContainsKey(key))
        {
            // The identity is the sixth part, unless a blank in a function has moved the parts.
            var text = HeaderBlock.FindText(headers, "Nats-Stream-Source"u8).AsSpan();
            var hasIdentity = text.Count(' ') == 5 && !key.Contains("{{", StringComparison.Ordinal);
            last = new LastCopied(position, hasIdentity ? text[(text.LastIndexOf(' ') + 1)..].ToString() : null, timestamp, last.Highest);
        }

        last = last with { Highest = Math.Max(last.Highest, position), Shown = timestamp };
    }
}

/// <param name="Sequence">Its sequence in the origin.</param>
/// <param name="Identity">That of the origin; null or empty before nats-server 2.15.</param>
/// <param name="Timestamp">It was not copied later than this.</param>
/// <param name="Highest">The highest position in any header. If that is above the sequence, it is one in an earlier origin.</param>
internal readonly record struct LastCopied(ulong Sequence, string? Identity, long Timestamp, ulong Highest)
{
    /// <summary>The time of the newest message from the source that the files have, and so no later than the last copy; 0 if they have none.</summary>
    public long Shown { get; init; }
}

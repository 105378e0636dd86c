using System.Text;
using System.Text.Json.Nodes;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Grains.Shared.Loading;

/// <summary>
/// Compares a loaded stream with what went into it. Pure. A difference is either refused, by an <see cref="InvalidDataException"/>, or is one that the backup
/// or the stream's own limits bring about, and is noted.
/// </summary>
public sealed class LoadComparison
{
    private readonly List<string> _differences = [];
    private long _givenCount;
    private ulong _givenBytes;

    /// <summary>The messages that the stream held when it was last compared.</summary>
    public long Messages { get; private set; }

    /// <summary>A sentence for each way in which the stream differs from its backup.</summary>
    public IReadOnlyList<string> Differences => _differences;

    /// <summary>Counts a message as the backup has it, before it is encrypted or otherwise changed.</summary>
    public StoredMessage Count(StoredMessage message)
    {
        _givenCount++;
        _givenBytes += Accounting.SizeInStream(message.EncodeSubject(), message.Headers, message.Payload);
        return message;
    }

    public void Note(string difference) => _differences.Add(difference);

    /// <summary>Compares the stream while the only limits in force are those of each subject, or those that the server gives a channel.</summary>
    /// <param name="stream">The settings from the backup.</param>
    /// <param name="end">The state from the backup.</param>
    /// <param name="held">The loaded stream.</param>
    /// <param name="digest">The messages that were read back from it before that; null if they could not be.</param>
    public void CompareLoaded(StreamSettings stream, LoadEnd end, StreamStats held, LoadDigest? digest = null)
    {
        var mayDrop = !stream.IsCapturing || stream.MaxMessagesPerSubject > 0;

        // The sequences after the last message are added when the restore ends.
        var ended = new LoadCount((ulong)held.Messages, Math.Max(held.LastSequence, end.LastSequence));
        var verdict = ended.Judge(new LoadCount((ulong)_givenCount, end.LastSequence));
        if (verdict != LoadVerdict.Equal && !(verdict == LoadVerdict.Fewer && mayDrop))
        {
            throw new InvalidDataException($"it holds {LoadCount.Of(held)}, and its backup has {_givenCount} up to {end.LastSequence}");
        }

        // Where those limits have dropped some messages, the digests cannot be equal.
        if (held.Messages == _givenCount && digest is { IsEqual: false })
        {
            throw new InvalidDataException("the messages that it holds are not those of its backup, since their digest differs");
        }

        if (end.Messages is { } claimed && claimed > _givenCount)
        {
            Note($"The backup has {_givenCount} messages, although the stream had {claimed}.");
        }

        Messages = _givenCount;
        CompareLimited(held);
    }

    /// <summary>Compares the stream once more limits are in force.</summary>
    public void CompareLimited(StreamStats held)
    {
        if (held.Messages < Messages)
        {
            Note($"Its limits have removed {Messages - held.Messages} of {Messages} messages, and the first is now {held.FirstSequence}.");
        }

        Messages = held.Messages;
    }

    /// <summary>Makes sure that <c>max_bytes</c> drops no message because the messages have grown on their way in, as they do under a new key.</summary>
    /// <param name="stream">The settings from the backup.</param>
    /// <param name="held">The loaded stream.</param>
    /// <param name="largestLimit">Up to this value it returns settings with a higher limit, instead of refusing; null for never.</param>
    public StreamSettings MakeRoom(StreamSettings stream, StreamStats held, long? largestLimit)
    {
        if (stream is not { IsCapturing: true, MaxBytes: > 0, DiscardsNew: false } || held.Bytes <= Math.Max((ulong)stream.MaxBytes, _givenBytes))
        {
            return stream;
        }

        var growth = $"messages take {held.Bytes} bytes here and {_givenBytes} in the backup";
        if (held.Bytes > (ulong)(largestLimit ?? 0))
        {
            var advice = largestLimit is null ? "Restore it with" : "Raise the limits of its account, so that they allow";
            throw new InvalidDataException($"its {growth}, so it would drop the oldest. {advice} a max_bytes of {held.Bytes} or more");
        }

        Note($"Its {growth}, so its max_bytes is raised from {stream.MaxBytes} to {held.Bytes}.");
        var config = JsonNode.Parse(stream.Config)!;
        config["max_bytes"] = held.Bytes;
        return stream with { MaxBytes = (long)held.Bytes, Config = Encoding.UTF8.GetBytes(config.ToJsonString()) };
    }
}

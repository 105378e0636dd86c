namespace Bayou.Grains.Interfaces.Administration;

/// <summary>Messages of a channel, oldest first.</summary>
/// <param name="FirstSequence">Sequence of the channel's oldest message; the last sequence plus one if the channel is empty.</param>
/// <param name="LastSequence">Sequence of the channel's newest message.</param>
/// <param name="Messages">The requested messages.</param>
public sealed record MessagePage(ulong FirstSequence, ulong LastSequence, IReadOnlyList<ShownMessage> Messages)
{
    /// <summary>
    /// Where a search stopped because it had read enough for one request: the next <see cref="MessageSelection.From"/> or, going backwards,
    /// <see cref="MessageSelection.Before"/>. Null if it is complete.
    /// </summary>
    public ulong? Next { get; init; }
}

/// <summary>Selects messages of a channel: the newest, unless one of the bounds is set.</summary>
public sealed record MessageSelection
{
    /// <summary>Selects the first messages from this sequence on.</summary>
    public ulong? From { get; init; }

    /// <summary>Selects the last messages below this sequence.</summary>
    public ulong? Before { get; init; }

    /// <summary>Selects the first messages stored at this time or later.</summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>Selects the last messages stored before this time.</summary>
    public DateTimeOffset? Until { get; init; }

    /// <summary>Subjects or patterns, of which a stream's message must match one; empty for all.</summary>
    public string[] Subjects { get; init; } = [];

    /// <summary>Text that the payload or the headers must contain, in any case.</summary>
    public string? Text { get; init; }

    public required int Limit { get; init; }

    /// <summary>Length at which payloads are cut; text is cut at a character boundary.</summary>
    public int MaxPayloadBytes { get; init; } = int.MaxValue;
}

/// <summary>A message as an operator sees it.</summary>
/// <param name="Sequence">The message's sequence in the channel.</param>
/// <param name="Time">When it was stored.</param>
/// <param name="Size">Bytes of the whole payload.</param>
/// <param name="Payload">The payload, or its beginning; null if it was encrypted with a key that this server does not have.</param>
public sealed record ShownMessage(ulong Sequence, DateTimeOffset Time, int Size, ReadOnlyMemory<byte>? Payload)
{
    /// <summary>The subject of a stream's message; null in a channel of NATS Streaming.</summary>
    public string? Subject { get; init; }

    /// <summary>The header block; empty for none.</summary>
    public ReadOnlyMemory<byte> Headers { get; init; }

    /// <summary>The reply field of NATS Streaming, in which a dead letter names its origin; null for none.</summary>
    public string? ReplyTo { get; init; }
}

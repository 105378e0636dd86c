namespace Bayou.Grains.Interfaces.Administration;

/// <summary>Messages of a channel, oldest first.</summary>
/// <param name="FirstSequence">Sequence of the oldest message of the channel; one more than the newest where there is none.</param>
/// <param name="LastSequence">Sequence of its newest message.</param>
/// <param name="Messages">Those that were asked for.</param>
public sealed record MessagePage(ulong FirstSequence, ulong LastSequence, IReadOnlyList<ShownMessage> Messages);

/// <summary>Which messages of a channel are asked for: the newest, unless one of the bounds says otherwise.</summary>
public sealed record MessageSelection
{
    /// <summary>The first ones from this sequence on.</summary>
    public ulong? From { get; init; }

    /// <summary>The last ones below this sequence.</summary>
    public ulong? Before { get; init; }

    /// <summary>The first ones that were stored at this time or later.</summary>
    public DateTimeOffset? Since { get; init; }

    public required int Limit { get; init; }

    /// <summary>Length at which payloads are cut, at a character if they are text.</summary>
    public int MaxPayloadBytes { get; init; } = int.MaxValue;
}

/// <summary>A message as an operator sees it.</summary>
/// <param name="Sequence">Its place in the channel.</param>
/// <param name="Time">When it was stored.</param>
/// <param name="Size">Bytes of the whole payload.</param>
/// <param name="Payload">The payload, or its beginning; null if it was encrypted with a key that this server does not have.</param>
public sealed record ShownMessage(ulong Sequence, DateTimeOffset Time, int Size, ReadOnlyMemory<byte>? Payload);

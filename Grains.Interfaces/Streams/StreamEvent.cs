namespace Bayou.Grains.Interfaces.Streams;

/// <summary>Something that happened in a stream's own work, where no client waits for an answer.</summary>
/// <param name="Stream">The stream's name.</param>
/// <param name="Kind">What happened.</param>
/// <param name="Origin">The other stream that <paramref name="Sequence"/> belongs to; null for this one.</param>
/// <param name="Sequence">The first message that was set aside, 0 if it has none; or the sequence at which copying goes on.</param>
/// <param name="Count">Messages that were set aside.</param>
/// <param name="Reason">Why the first of them cannot be stored or published.</param>
public sealed record StreamEvent(string Stream, StreamEventKind Kind, string? Origin, ulong Sequence, int Count = 0, string? Reason = null)
{
    public static StreamEvent SetAside(string stream, string? origin, ulong sequence, string reason, int count = 1) =>
        new(stream, StreamEventKind.SetAside, origin, sequence, count, reason);
}

public enum StreamEventKind
{
    /// <summary>Messages could not be copied, fired or republished. They stay where they are, and those behind them go on.</summary>
    SetAside,

    /// <summary>The origin of a mirror or source was deleted and created again, or restored to an earlier state.</summary>
    OriginReplaced,
}

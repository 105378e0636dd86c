using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Shared.Limits;

/// <summary>Says which streams take dead letters. The same rule holds when a consumer names a stream, and for each letter.</summary>
public static class LetterStreams
{
    /// <summary>Why a stream takes no letters, whatever its phase and its room; null if it does.</summary>
    public static string? FindObstacle(StreamSettings? stream) => stream switch
    {
        null => "there is no such stream",
        _ when ServerStreams.IsOwn(stream.Name) => "it belongs to the server",
        _ when IsBucket(stream) => "it is a bucket",
        { Mirror: not null } => "it is a mirror",
        { IsCounter: true } => "it holds counters",
        { IsSealed: true } => "it is sealed",
        { Retention: StreamRetention.Interest } => "it has interest retention, and would drop what no consumer wants",
        { DuplicateWindow.Ticks: <= 0 } => "it has no duplicate window",
        _ => null,
    };

    /// <summary>Whether a stream holds keys and values, or objects.</summary>
    public static bool IsBucket(StreamSettings stream) => Array.Exists(
        stream.Subjects, static subject => subject.StartsWith("$KV.", StringComparison.Ordinal) || subject.StartsWith("$O.", StringComparison.Ordinal));
}

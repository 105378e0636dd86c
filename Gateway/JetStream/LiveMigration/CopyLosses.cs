using System.Text;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.LiveMigration;

/// <summary>Finds what would be lost if a copy were opened. It has no limits until then, and its subjects have come as text.</summary>
internal static class CopyLosses
{
    private const int SubjectsPerPage = 20_000;

    /// <summary>Describes a loss; null if there is none.</summary>
    /// <param name="inspect">Asks the copy; null if it is gone.</param>
    /// <param name="config">The settings that it would get.</param>
    /// <param name="oldBytes">The bytes that its messages count on the old server.</param>
    public static async Task<string?> FindAsync(Func<StreamQuestion, Task<StreamStats?>> inspect, StreamConfig config, long oldBytes)
    {
        for (var question = new StreamQuestion(">", Limit: SubjectsPerPage); await inspect(question) is { } held;)
        {
            var loss = FindInSubjects(held, config) ?? FindInTotals(held, config, oldBytes);
            if (loss is not null || held.FoundSubjectCount <= held.Subjects.Count)
            {
                return loss;
            }

            // Pages are in the order of bytes, which is not quite that of strings.
            question = question with { Behind = held.Subjects.Keys.MaxBy(Encoding.UTF8.GetBytes, Comparer<byte[]>.Create(CompareBytes)) };
        }

        return null;

        static int CompareBytes(byte[] one, byte[] other) => one.AsSpan().SequenceCompareTo(other);
    }

    private static string? FindInSubjects(StreamStats held, StreamConfig config) =>
        held.Subjects.Keys.FirstOrDefault(static subject => subject.Contains('\uFFFD', StringComparison.Ordinal)) is { } changed
            ? $"its subject {changed} seems not to be UTF-8, and a live copy changes such subjects: remove those messages, or take its files over"
            : config.MaxMessagesPerSubject > 0 && held.Subjects.FirstOrDefault(one => one.Value > config.MaxMessagesPerSubject) is ({ } full, var count)
            ? $"it has {count} messages of {full}, so it would drop the oldest: raise its max_msgs_per_subject on the other server to {count} or more"
            : null;

    /// <summary>Messages can count more bytes than on the old server: under a key, or in memory.</summary>
    private static string? FindInTotals(StreamStats held, StreamConfig config, long oldBytes) =>
        config.MaxBytes > 0 && held.Bytes > (ulong)Math.Max(config.MaxBytes, config.Discard == DiscardPolicy.New ? oldBytes : 0)
            ? $"its messages take {held.Bytes} bytes here, so it would {(config.Discard == DiscardPolicy.New ? "take no publishes" : "drop the oldest")}: "
                + $"raise its max_bytes on the other server to {held.Bytes} or more"
            : config.MaxMessages > 0 && held.Messages > config.MaxMessages && config.Discard != DiscardPolicy.New
            ? $"it has {held.Messages} messages, so it would drop the oldest: raise its max_msgs on the other server to {held.Messages} or more"
            : null;
}

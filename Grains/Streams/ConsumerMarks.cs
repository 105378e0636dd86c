using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.Streams;

/// <summary>
/// The consumers that a stream may have made at external origins, kept in its log like the <see cref="CopyMarks"/>. Each mark names its owner, so that a stream
/// that is restored under another name or in another domain leaves the consumers of its original alone.
/// </summary>
internal static class ConsumerMarks
{
    private const string Prefix = "\nconsumer";

    /// <summary>Whether each marked consumer may exist; false for one that was deleted.</summary>
    public static Dictionary<OriginConsumer, bool> Read(IReadOnlyDictionary<string, ulong> logged, string owner) =>
        (from mark in logged
         where mark.Key.StartsWith($"{Prefix} {owner} ", StringComparison.Ordinal)
         let parts = mark.Key.Split(' ')
         where parts.Length == 5
         select KeyValuePair.Create(new OriginConsumer(parts[2], parts[3], parts[4]), mark.Value > 0)).ToDictionary();

    public static SourceOffset Write(string owner, OriginConsumer consumer, bool mayExist) =>
        new($"{Prefix} {owner} {consumer.Api} {consumer.Origin} {consumer.Name}", mayExist ? 1UL : 0);
}

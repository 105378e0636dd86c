using System.Globalization;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.JetStream.Protocol;

/// <summary>
/// Reads the metadata keys that order a consumer by key and give it dead letters. An invalid value, which older releases may have stored, means none.
/// </summary>
internal static class ConsumerMetadata
{
    public const string OrderBy = "bayou.order_by";
    public const string MaxHeld = "bayou.max_held";
    public const string DeadLetters = "bayou.dead_letters";
    public const string OnDeadLetter = "bayou.on_dead_letter";

    /// <summary>The value of <see cref="OrderBy"/> that declines the operator's policy; that of <see cref="DeadLetters"/> is empty.</summary>
    public const string Off = "off";

    public static string OrderOf(ConsumerConfig config) => Find(config, OrderBy) is var key && MessageKey.Parse(key) is not null ? key : "";

    public static int MaxHeldOf(ConsumerConfig config) => OrderOf(config).Length > 0 ? ReadCount(Find(config, MaxHeld)) : 0;

    public static string DeadLettersOf(ConsumerConfig config) => Find(config, DeadLetters) is var stream && IsStream(stream) ? stream : "";

    public static bool KeyWaits(ConsumerConfig config) => Find(config, OnDeadLetter) == "wait" && OrderOf(config) != "" && DeadLettersOf(config) != "";

    /// <summary>Parses a positive number; 0 for any other text.</summary>
    public static int ReadCount(string text) => int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var count) ? count : 0;

    public static bool IsStream(string name) =>
        name.Length is > 0 and <= SubjectNames.MaxNameBytes && SubjectNames.IsName(name) && !SubjectNames.HasPathSeparator(name);

    private static string Find(ConsumerConfig config, string key) =>
        (config.AckPolicy == AckPolicy.Explicit ? config.Metadata?.GetValueOrDefault(key) : "") ?? "";
}
